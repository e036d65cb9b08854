/** Which changes of a check end the sessions that are tied to it. A replica looks only after all of them. */
import { expect, it } from "vitest";
import { BrokenTies } from "../../../../../src/replica/timers/broken-ties.ts";
import { instant } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { ConsulGateway } from "../../../../support/gateway/consul.ts";

const host = "/agent/host/v1";

/** The first search of a replica that has just started. @returns the names of the remaining sessions. */
async function search(consul: ConsulGateway): Promise<readonly unknown[]> {
  const now = instant(consul.store.now);
  const ties = new BrokenTies(consul.store.driver.store);
  for (const { operation } of ties.dueCommands({ now, logNow: now, wakeBy: () => undefined }))
    consul.store.do(operation);
  return (await consul.get("/v1/session/list")).map(({ Name }) => Name);
}

const tie = async (consul: ConsulGateway, Name: string) =>
  consul.put(`${host}/session/create`, { Name, Checks: ["up"] });

const byAgent = (owner: object) => async (consul: ConsulGateway, Status: string, Output: string) => {
  await consul.put(`${host}/agent/check/register`, { Name: "up", TTL: "1h", ...owner });
  await consul.put(`${host}/agent/check/update/up`, { Status, Output });
};

const byCatalog = (owner: object) => async (consul: ConsulGateway, Status: string, Output: string) =>
  consul.put("/v1/catalog/register", {
    Node: "host",
    SkipNodeUpdate: true,
    Check: { Name: "up", Status, Output, ...owner },
  });

const kinds = [
  ["ttl check of a service", byAgent({ ServiceID: "db" })],
  ["ttl check of a node", byAgent({})],
  ["catalog check of a service", byCatalog({ ServiceID: "db" })],
  ["catalog check of a node", byCatalog({})],
] as const;

async function withService(): Promise<ConsulGateway> {
  const consul = new ConsulGateway();
  await consul.put(`${host}/agent/service/register`, { Name: "db" });
  return consul;
}

it.each(kinds)("[S14] a failure of a %s that is over ends the sessions that are older", async (_, report) => {
  const consul = await withService();
  await report(consul, "passing", "first");
  await tie(consul, "before");
  await report(consul, "critical", "disk");
  await report(consul, "passing", "again");
  await tie(consul, "after");
  for (let count = 1; count < limits.services.tieVersions; count += 1) await report(consul, "warning", `load ${count}`);
  expect(await search(consul)).toEqual(["after"]);
});

it.each(kinds)("[S14] new results of a %s end no session, although its history is deleted", async (_, report) => {
  const consul = await withService();
  await report(consul, "passing", "first");
  await tie(consul, "kept");
  await report(consul, "warning", "load");
  const { revision } = consul.store.driver.store;
  expect(consul.store.do({ type: "compact", revision }).type).toBe("compacted");
  expect(await search(consul)).toEqual(["kept"]);
});

it("[S14] a registration with other settings ends no session", async () => {
  const consul = await withService();
  await byAgent({ ServiceID: "db" })(consul, "passing", "");
  await tie(consul, "kept");
  const Check = { CheckID: "up", TTL: "2h", Notes: "new" };
  await consul.put(`${host}/agent/service/register`, { Name: "db", Port: 5432, Check });
  expect(await search(consul)).toEqual(["kept"]);
});

it("[S14] one failed check of two ends a session that another agent made, and starts its lock-delay", async () => {
  const consul = await withService();
  await byAgent({})(consul, "passing", "");
  await consul.put(`${host}/agent/check/register`, { Name: "other", TTL: "1h", Status: "passing" });
  await consul.put("/v1/session/create", { Name: "both", Node: "host", Checks: ["other", "up"], LockDelay: "7s" });
  expect(await search(consul)).toEqual(["both"]);
  await byAgent({})(consul, "critical", "");
  expect(await search(consul)).toEqual([]);
  expect(consul.store.driver.store.leases("session", 10)).toMatchObject([{ ttlMs: 7_000 }]);
});

it("a node that gets another name loses its sessions", async () => {
  const consul = new ConsulGateway();
  const node = { ID: "40e4a748-2192-161a-0510-9bf59fe950b5", Address: "10.0.0.1" };
  await consul.put("/v1/catalog/register", { ...node, Node: "host" });
  await consul.put(`${host}/session/create`);
  await consul.put("/v1/catalog/register", { ...node, Node: "renamed" });
  expect(await consul.get("/v1/session/list")).toEqual([]);
});

/** The steps of a deletion when objects do not answer. */
import { expect, it } from "vitest";
import { systemKey } from "../../../../../src/store/shared/key-space.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { deletedMessage } from "../../../../../workers/adapters/port.ts";
import { noteBackup } from "../../../../../workers/features/backup/records.ts";
import { noteTombstone } from "../../../../../workers/replica-client/tombstones.ts";
import { readRecord } from "../../../../../workers/replica-client/system.ts";
import { Deployment, elsewhere, initialized, isOfType, type Call } from "../regions/deployment.ts";
import { deleteNamespace, holdersOf } from "./deletion.ts";

const marker = "tenant-data";

it.each([
  ["an unused region", ({ to }: Call) => to.region === "afr"],
  ["the system namespace", ({ to }: Call) => to.namespace === "_system" && to.region !== "wnam"],
])("[F12] a deletion changes nothing if %s is silent", async (_, isLost) => {
  const { deployment, gateway } = await initialized();
  deployment.fate = (call) => (isLost(call) ? "lost" : 0);
  expect(await (await deleteNamespace(gateway)).json()).toMatchObject({ status: 503, outcome: "not-applied" });
  await gateway.must("PUT /kv/a", "2");
});

it("[F12] a name that was only read is not found, and stays usable", async () => {
  const gateway = new Deployment().gateway("wnam");
  await gateway.send("GET /kv/a");
  expect((await deleteNamespace(gateway)).status).toBe(404);
  await gateway.must("PUT /kv/a", "1");
});

it("[F12] a deletion erases only after all objects are closed, and marks the name last", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.must("PUT /decisions/d", marker);
  await deployment.until(noteBackup(gateway.context, { turnAt: 1 }));
  const attempt = async (isLost: (call: Call) => boolean): Promise<unknown> => {
    deployment.fate = (call) => (isLost(call) ? "lost" : 0);
    const response = await deleteNamespace(gateway);
    return [response.status, await response.json()];
  };
  expect(await attempt(({ to, message }) => to.region === "weur" && message === "close")).toEqual([
    202,
    { waitingFor: ["weur"] },
  ]);
  expect(await attempt(({ to }) => to.region === "weur")).toEqual([202, { waitingFor: ["weur"] }]);
  expect(holdersOf(deployment, marker)).toHaveLength(3);
  expect(await attempt(({ to }) => to.namespace === "_system")).toEqual([202, { waitingFor: ["_system"] }]);
  expect(holdersOf(deployment, marker)).toEqual([]);
  expect(await attempt(() => false)).toEqual([200, { waitingFor: [] }]);
  const record = await deployment.until(readRecord(gateway.context, systemKey("namespace", "n")));
  expect(record?.value).toEqual({ deleted: true });
  expect(await deployment.until(readRecord(gateway.context, systemKey("backup", "n")))).toBeNull();
});

it("[F12] a deletion closes the acceptors of a plan that only votes name", async () => {
  const { deployment, gateway } = await initialized();
  deployment.fate = (call) => (isOfType(call, "choose") && isOfType(call, "accept") ? "reply-lost" : 0);
  await deployment.gateway("sam").send("POST /regions", { regions: elsewhere, epoch: 0 });
  const calls = await deployment.callsOf(async () => deleteNamespace(gateway));
  const erased = calls.filter(({ to, message }) => message === "erase" && to.plan !== undefined);
  expect(new Set(erased.map(({ to }) => to.region))).toEqual(new Set(elsewhere));
  // The first acceptors have the only links to those of the plan, so they are erased later.
  const acceptors = calls.filter(({ port, message }) => message === "erase" && port === "acceptor-deletion");
  expect(acceptors.slice(0, erased.length)).toEqual(erased);
});

it("[F13] a request that waits for a lock ends at the first tombstone", async () => {
  const { deployment, gateway } = await initialized();
  await gateway.must("POST /locks/l", { ttl: 600 });
  let isClosed = false;
  deployment.fate = (call) => {
    // The request reads the wait list only after it has joined it.
    isClosed ||= call.to.namespace === "n" && isOfType(call, "read");
    if (!isClosed) return 0;
    noteTombstone(gateway.context, new Error(deletedMessage));
    return "lost";
  };
  const { status, tookMs } = await gateway.send("POST /locks/l", { ttl: 600, wait: 60 });
  expect(status).toBe(410);
  expect(tookMs).toBeLessThan(30_000);
});

it.each(["GET /decisions/open?wait=60", "GET /decisions/open", "PUT /decisions/open", "GET /decisions"])(
  "[F13] %s does not try again after a tombstone",
  async (line) => {
    const { deployment, gateway } = await initialized();
    await gateway.must("PUT /decisions/d", marker);
    deployment.fate = () => {
      noteTombstone(gateway.context, new Error(deletedMessage));
      return "lost";
    };
    const { status, tookMs } = await gateway.send(line, line.startsWith("PUT") ? "value" : undefined);
    expect(status).toBe(410);
    expect(tookMs).toBeLessThan(limits.log.decisionMs / 2);
  },
);

it.each(["GET", "PUT"])("[F13] a %s of a decision names the deletion also at a new gateway", async (method) => {
  const { deployment } = await initialized();
  const gateway = deployment.gateway("sam");
  deployment.fate = () => {
    noteTombstone(gateway.context, new Error(deletedMessage));
    return "lost";
  };
  const { json } = await gateway.send(`${method} /decisions/d`, method === "PUT" ? "value" : undefined);
  expect(json).toMatchObject({ status: 410, code: "namespace-deleted" });
});

it.each(["GET", "PUT"])("[P11] [F13] a %s gets no cached decision after a tombstone", async (method) => {
  const { deployment, gateway } = await initialized();
  await gateway.must("PUT /decisions/d", marker);
  await deleteNamespace(deployment.gateway("enam"));
  await deployment.pass(limits.decisions.confirmedMs);
  deployment.fate = () => {
    noteTombstone(gateway.context, new Error(deletedMessage));
    return 0;
  };
  const { json } = await gateway.send(`${method} /decisions/d`, method === "PUT" ? "other" : undefined);
  expect(json).toMatchObject({ status: 410, code: "namespace-deleted" });
});

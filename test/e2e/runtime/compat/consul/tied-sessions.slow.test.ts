/** Sessions that end with their node or with a check, through the real objects. */
import { expect, it } from "vitest";
import { freshNamespace, until } from "../../../../runtime/api.ts";
import { consul, consulError, newSession, pairAt, putText } from "./client.ts";

const send = async (url: string, body: object = {}): Promise<void> => {
  expect((await putText(url, JSON.stringify(body))).status).toBe(200);
};
const service = { Name: "db", Check: { TTL: "1h", Status: "passing" } };
const idsIn = async (ns: string): Promise<unknown> =>
  ((await consul("GET", `${ns}/v1/session/list`)) as readonly { ID: string }[]).map(({ ID }) => ID);

it("ends the sessions of a node that is removed, and no others", async () => {
  const ns = freshNamespace();
  const own = await newSession(`${ns}/agent/Host-1`, { LockDelay: "0s" });
  const other = await newSession(`${ns}/agent/host-2`);
  await consul("PUT", `${ns}/v1/kv/l?acquire=${own}`, "x");
  await send(`${ns}/v1/catalog/deregister`, { Node: "host-1" });
  expect(await idsIn(ns)).toEqual([other]);
  expect(await consul("PUT", `${ns}/v1/kv/l?acquire=${other}`, "y")).toBe(true);
});

it.each([
  ["fails", { Checks: ["service:db"] }, "agent/check/fail/service:db", {}],
  ["is removed with its service", { ServiceChecks: [{ ID: "service:db" }] }, "agent/service/deregister/db", {}],
  [
    "expires",
    { NodeChecks: ["serfHealth", "service:db"] },
    "agent/service/register",
    { Name: "db", Check: { TTL: "1s" } },
  ],
])("[S14] ends a session whose check %s, and then its lock-delay", async (_, checks, path, body) => {
  const ns = freshNamespace();
  await send(`${ns}/v1/agent/service/register`, service);
  const [tied, other] = [await newSession(ns, { ...checks, LockDelay: "1s" }), await newSession(ns)];
  await consul("PUT", `${ns}/v1/kv/l?acquire=${tied}`, "x");
  await send(`${ns}/v1/agent/check/warn/service:db`);
  expect(await pairAt(ns, "l")).toMatchObject({ Session: tied });
  await send(`${ns}/v1/${path}`, body);
  const taken = async () => ((await consul("PUT", `${ns}/v1/kv/l?acquire=${other}`, "y")) === true ? true : null);
  await until("the lock is free", taken);
  expect(await idsIn(ns)).toEqual([other]);
});

it("refuses a session whose check is critical", async () => {
  const ns = freshNamespace();
  await send(`${ns}/v1/agent/service/register`, { Name: "db", Check: { TTL: "1h" } });
  const response = await putText(`${ns}/v1/session/create`, JSON.stringify({ Checks: ["service:db"] }));
  expect(await consulError(response)).toEqual([500, "Check 'service:db' is in critical state"]);
});

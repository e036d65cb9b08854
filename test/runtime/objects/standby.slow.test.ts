/**
 * Standby Checkers in the real runtime: the Checker of a region loses its alarm and its memory, as if its region was down,
 * and another region's Checker runs its checks until it is back. The waiting times of a standby are its alarms, which the
 * tests set to now.
 */
import { evictDurableObject, runInDurableObject, runDurableObjectAlarm } from "cloudflare:test";
import { env } from "cloudflare:workers";
import { describe, expect, inject, it } from "vitest";
import { freshNamespace, get, putJson, send, until } from "../api.ts";

const server = inject("checkedServer");
const steer = async (target: string, status: number): Promise<void> => {
  await fetch(`${server}/control/${target}`, { method: "PUT", body: JSON.stringify({ status, body: "" }) });
};
const requestsTo = async (target: string): Promise<number> =>
  ((await (await fetch(`${server}/control/${target}`)).json()) as readonly unknown[]).length;

/** The Checker of `wnam`, and the standby for it in the nearest other region. */
const own = (ns: string): DurableObjectStub =>
  env.CHECKER.get(env.CHECKER.idFromName(`${ns.slice("/ns/".length)}/wnam`));
const standby = (ns: string): DurableObjectStub =>
  env.CHECKER.get(env.CHECKER.idFromName(`${ns.slice("/ns/".length)}/enam/wnam`));

const statusOf = async (ns: string): Promise<string | null> => {
  const response = await get(`${ns}/services/web/i1`);
  return response.status === 200 ? ((await response.json()) as { status: string }).status : null;
};
const untilStatus = async (ns: string, status: string): Promise<unknown> =>
  until(`i1 is ${status}`, async () => ((await statusOf(ns)) === status ? true : null));
const register = async (ns: string, target: string): Promise<Response> => {
  const check = { kind: "http", url: `${server}/${target}`, interval: 1 };
  return putJson(`${ns}/services/web/i1`, { address: "10.0.0.1", port: 80, region: "wnam", checks: [check] });
};
const recordOf = async (ns: string): Promise<number | null | undefined> =>
  runInDurableObject(standby(ns), (_, { storage }) => {
    const { sql } = storage;
    const [made] = sql.exec("SELECT name FROM sqlite_master WHERE name = 'standby'").toArray();
    return made === undefined ? undefined : (sql.exec("SELECT record FROM standby").one()["record"] as number | null);
  });

/** As if its region was down. */
async function stop(checker: DurableObjectStub): Promise<void> {
  await runInDurableObject(checker, async (_, { storage }) => storage.deleteAlarm());
  await evictDurableObject(checker);
  await runInDurableObject(checker, async (_, { storage }) => storage.deleteAlarm());
}

async function takeOver(ns: string): Promise<void> {
  await until("the standby knows of the check", async () => ((await recordOf(ns)) === null ? true : null));
  await stop(own(ns));
  await runDurableObjectAlarm(standby(ns));
  expect(await recordOf(ns)).toEqual(expect.any(Number));
  await runDurableObjectAlarm(standby(ns));
}

describe.concurrent("a standby Checker", () => {
  it("[S10] runs the checks of a silent one, which takes them back", async () => {
    const ns = freshNamespace();
    const target = `standby-${crypto.randomUUID()}`;
    await steer(target, 200);
    await register(ns, target);
    await untilStatus(ns, "passing");
    await takeOver(ns);
    await steer(target, 500);
    await untilStatus(ns, "critical");
    // The standby reports to the region's own Checker, which wakes that Checker.
    await until("the standby waits again", async () => ((await recordOf(ns)) === null ? true : null));
    await steer(target, 200);
    await untilStatus(ns, "passing");
  });

  it("[S10] runs nothing while the Checker in charge objects", async () => {
    const ns = freshNamespace();
    const target = `standby-${crypto.randomUUID()}`;
    await steer(target, 200);
    await register(ns, target);
    await untilStatus(ns, "passing");
    await until("the standby knows of the check", async () => ((await recordOf(ns)) === null ? true : null));
    await runDurableObjectAlarm(standby(ns));
    const record = await recordOf(ns);
    expect(record).toEqual(expect.any(Number));
    await steer(target, 500);
    // Its result is written only once the record is gone.
    await untilStatus(ns, "critical");
    await runDurableObjectAlarm(standby(ns));
    await until("it waits again", async () => ((await recordOf(ns)) === null ? true : null));
  });

  it("leaves nothing behind when no check is left", async () => {
    const ns = freshNamespace();
    const target = `standby-${crypto.randomUUID()}`;
    await steer(target, 200);
    await register(ns, target);
    await until("the standby knows of the check", async () => ((await recordOf(ns)) === null ? true : null));
    await send("DELETE", `${ns}/services/web/i1`);
    await stop(own(ns));
    // The time is over in which an announced check may still arrive.
    await runInDurableObject(
      standby(ns),
      (_, { storage }) => void storage.sql.exec("UPDATE checker SET armed_until = 0"),
    );
    await runDurableObjectAlarm(standby(ns));
    expect(await recordOf(ns)).toBeUndefined();
    const requests = await requestsTo(target);
    expect(await runDurableObjectAlarm(standby(ns))).toBe(false);
    expect(await requestsTo(target)).toBe(requests);
  });
});

/** Leases and schedules in the real runtime, with alarms that are late or given up. No test depends on how fast they end. */
import { afterAll, beforeAll, beforeEach, expect, it } from "vitest";
import { startStrict, type Strict } from "../../support/strict/launcher.ts";
import { allOff } from "../../support/strict/switches.ts";

let strict: Strict;
beforeAll(async () => {
  strict = await startStrict();
});
beforeEach(async () => strict.set({ ...allOff, frozenClock: true }));
afterAll(async () => strict.stop());

async function send(method: string, path: string, body?: object): Promise<Response> {
  const sent =
    body === undefined ? {} : { body: JSON.stringify(body), headers: { "content-type": "application/json" } };
  return fetch(strict.url + path, { method, ...sent });
}
const patiently = { timeout: 60_000, interval: 200 };

it("[E6] a client gets a dead holder's lock although no alarm rings", async () => {
  await strict.set({ alarmLateMs: { replica: 3_600_000 } });
  expect((await send("POST", "/ns/late/locks/deploy", { ttl: 1 })).status).toBe(201);
  expect((await send("POST", "/ns/late/locks/deploy", { ttl: 60, wait: 50 })).status).toBe(201);
});

it("[E6] a request sets an alarm again that was given up, and /status warns of it", async () => {
  await strict.set({ failingAlarms: ["replica lost"], alarmRetryMs: 1 });
  expect((await send("POST", "/ns/lost/leases", { ttl: 1 })).status).toBe(201);
  // The lease ends by the replica's timer. The long one then still needs an alarm.
  expect((await send("POST", "/ns/lost/leases", { ttl: 3_600 })).status).toBe(201);
  const givenUp = async (): Promise<readonly string[]> => (await strict.report()).alarmsGivenUp;
  await expect.poll(givenUp, patiently).toContain("replica wnam lost");
  await strict.evict("replica lost");
  await strict.set({ failingAlarms: [] });
  const warnings = async (): Promise<string> =>
    ((await (await send("GET", "/ns/lost/status")).json()) as { warnings: string[] }).warnings.join();
  await expect.poll(warnings, patiently).toContain("the alarm of the replica in wnam was found lost");
});

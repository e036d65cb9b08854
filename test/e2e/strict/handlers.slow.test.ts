/** Handlers in Synod's own Worker, within the limits of an invocation (SPEC W2) and across restarts. */
import { fileURLToPath } from "node:url";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { startStrict, type Strict } from "../../support/strict/launcher.ts";
import { documented } from "../../support/strict/switches.ts";
import { Client } from "./client.ts";

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
let strict: Strict;

beforeAll(async () => {
  strict = await startStrict({
    switches: { ...documented, delayMs: { enam: 2, weur: 5 }, versions: { "*": "app" } },
    code: { app: pathOf("../../support/strict/worker/with-jobs.ts") },
  });
});
afterEach(async () => expect((await strict.report()).refused).toEqual([]));
afterAll(async () => strict.stop());

const countsOf = async (client: Client, queue: string): Promise<object> =>
  (await client.ask<{ jobs: object }>("GET", `/queues/${queue}`)).jobs;

/** Waits without a request to the namespace, which would begin a new invocation. */
async function untilQuiet(calls: number): Promise<void> {
  await expect.poll(async () => (await strict.report()).workerCalls, { interval: 200 }).toBeGreaterThanOrEqual(calls);
}

it("[W2] handlers that call Synod and add the next job make no long chain", async () => {
  const [client, { workerCalls }] = [new Client(strict, "shop-chain"), await strict.report()];
  await client.write("POST", "/queues/chain/jobs", { data: 19 });
  await untilQuiet(workerCalls + 20);
  await expect.poll(async () => countsOf(client, "chain")).toMatchObject({ done: 20 });
});

it("[W2] more handlers run than one invocation may call", async () => {
  const [client, { workerCalls }] = [new Client(strict, "shop-wide"), await strict.report()];
  await client.write("POST", "/queues/wide/jobs", { jobs: Array.from({ length: 100 }, () => ({})) });
  await untilQuiet(workerCalls + 100);
  await expect.poll(async () => countsOf(client, "wide")).toMatchObject({ done: 100 });
});

it("[J44] a job that waited before the handlers were deployed runs after any request", async () => {
  const client = new Client(strict, "shop-later");
  await strict.set({ versions: { "*": "app", "shop-later": "current" } });
  const { id } = await client.write<{ id: string }>("POST", "/queues/echo/jobs", {});
  expect(await client.job(id)).toMatchObject({ state: "waiting" });
  await strict.set({ versions: { "*": "app" } });
  await strict.evict("shop-later");
  expect(await client.in("weur").ask("GET", `/jobs/${id}?wait=60`)).toMatchObject({ state: "done", attempts: 1 });
});

it("[J44] a delayed job runs by the alarm after its replicas have restarted", async () => {
  const client = new Client(strict, "shop-delayed");
  await client.write("POST", "/queues/flaky/jobs", { delay: 2 });
  await strict.evict("shop-delayed");
  await expect.poll(() => strict.log.some((line) => line.includes("the first attempt fails"))).toBe(true);
  await expect.poll(async () => countsOf(client, "flaky")).toMatchObject({ done: 1 });
});

it("[J63] only the version of the replica in enam decides about the declared schedule", async () => {
  const client = new Client(strict, "shop-versions");
  const found = async (): Promise<number> => (await client.once("GET", "/schedules/rarely")).status;
  const removeJobsFrom = async (...regions: readonly string[]): Promise<void> => {
    await strict.set({
      versions: { "*": "app", ...Object.fromEntries(regions.map((one) => [`replica ${one}`, "current"])) },
    });
    await strict.evict("shop-versions");
    for (const region of ["wnam", "enam", "weur"]) await client.in(region).write("PUT", "/kv/a", region);
  };
  await expect.poll(found).toBe(200);
  await client.write("POST", "/schedules/rarely/start", {});
  await removeJobsFrom("wnam", "weur");
  // A schedule that was deleted and stored again would have lost its count.
  expect(await client.ask("GET", "/schedules/rarely")).toMatchObject({ started: 1 });
  await removeJobsFrom("enam");
  await expect.poll(found).toBe(404);
  await removeJobsFrom();
  await expect.poll(found).toBe(200);
});

/** Deployments of a user's Worker that no visitor follows. Gateways get the new code at once, and awake objects later. */
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { startStrict, type Strict } from "../../support/strict/launcher.ts";
import { documented } from "../../support/strict/switches.ts";
import { useDoctor } from "../doctor/run.ts";
import { Client } from "./client.ts";

const pathOf = (relative: string): string => fileURLToPath(new URL(relative, import.meta.url));
const [minuteMs, hourMs] = [60_000, 3_600_000];
const doctor = useDoctor();
let strict: Strict;

beforeAll(async () => {
  const code = {
    "no handlers": pathOf("../../../workers/package.ts"),
    "other handlers": pathOf("../../support/strict/worker/with-jobs.ts"),
    new: pathOf("../../support/strict/worker/with-new-jobs.ts"),
  };
  strict = await startStrict({ switches: documented, code });
});
afterAll(async () => strict.stop());

const runsOf = (queue: string): number => strict.log.filter((line) => line.includes(`of ${queue} has run`)).length;

async function eventsSoFar(): Promise<number> {
  const { alarms, objectCalls, workerCalls } = await strict.report();
  return alarms + objectCalls + workerCalls;
}

/** Waits until no call and no alarm has come for a second. A skip would end the leases of work in progress. */
async function untilQuiet(): Promise<void> {
  for (let [before, now] = [-1, await eventsSoFar()]; before !== now; [before, now] = [now, await eventsSoFar()])
    await sleep(1000);
}

/** All objects leave the memory, and time passes. @returns the number of calls and alarms since then. */
async function sleepFor(ms: number): Promise<number> {
  const before = await eventsSoFar();
  await strict.evict("*");
  await strict.skip(ms);
  await untilQuiet();
  return (await eventsSoFar()) - before;
}

it.each([
  ["other handlers", "shop-grown"],
  ["no handlers", "shop-first"],
])("[J62] a new queue and a new schedule run without a request, if the objects had %s", async (old, namespace) => {
  const [client, invoices, digests] = [new Client(strict, namespace), runsOf("invoice"), runsOf("digest")];
  await strict.set({ versions: { "*": old } });
  await client.write("PUT", "/kv/a", "awake");

  await strict.set({ versions: { "*": old, gateway: "new" } });
  await client.write("POST", "/queues/invoice/jobs", {});
  await untilQuiet();
  // The alarms that the job itself has set ring while the objects still have the old code.
  await strict.skip(4 * minuteMs);
  await untilQuiet();
  expect([runsOf("invoice"), runsOf("digest")]).toEqual([invoices, digests]);

  await strict.set({ versions: { "*": "new" } });
  await sleepFor(2 * minuteMs);
  await expect.poll(() => runsOf("invoice")).toBeGreaterThan(invoices);
  await expect.poll(async () => sleepFor(hourMs).then(() => runsOf("digest"))).toBeGreaterThan(digests);

  // After the next deployment has removed the schedule, the namespace comes to rest.
  await strict.set({ versions: { "*": "no handlers" } });
  await expect.poll(async () => sleepFor(30 * 24 * hourMs)).toBe(0);
  expect(await client.ask("GET", "/schedules")).toMatchObject({ schedules: [] });
});

it("[J62] a new schedule runs if only local reads in another region have kept the old code awake", async () => {
  const [client, digests] = [new Client(strict, "shop-read", "weur"), runsOf("digest")];
  await strict.set({ versions: { "*": "no handlers" } });
  await client.write("PUT", "/kv/a", "1");
  await expect.poll(async () => sleepFor(hourMs)).toBe(0);
  await client.ask("GET", "/kv/a?consistency=local");

  await strict.set({ versions: { "*": "no handlers", gateway: "new" } });
  await client.ask("GET", "/kv/a?consistency=local");
  await strict.set({ versions: { "*": "no handlers", gateway: "new", "shop-read": "new" } });
  await expect.poll(async () => sleepFor(hourMs).then(() => runsOf("digest"))).toBeGreaterThan(digests);
  await strict.set({ versions: { "*": "no handlers" } });
  await expect.poll(async () => sleepFor(30 * 24 * hourMs)).toBe(0);
});

it("[J62] a new queue and a new schedule run although the first region fails after the last write", async () => {
  const [client, invoices] = [new Client(strict, "shop-outage", "enam"), runsOf("invoice")];
  await strict.set({ versions: { "*": "no handlers", gateway: "new" } });
  await client.write("POST", "/queues/invoice/jobs", {});
  await untilQuiet();

  await strict.set({ versions: { "*": "new" }, hung: ["enam"] });
  await sleepFor(6 * minuteMs);
  await expect.poll(() => runsOf("invoice")).toBeGreaterThan(invoices);
  const digests = runsOf("digest");
  // A replica gives the first region some seconds to answer.
  await sleep(limits.jobs.definitionsWaitMs);
  await expect
    .poll(async () => strict.skip(hourMs).then(() => runsOf("digest")), { interval: 1000 })
    .toBeGreaterThan(digests);
  await strict.set({ hung: [] });
});

it("[J65] synod doctor and /monitor fail for a wrong schedule of the new code", async () => {
  await strict.set({ versions: { "*": "new" } });
  const { child, ended } = doctor.start(["--url", strict.url]);
  // The later checks take seconds.
  child.stdout?.on("data", (bytes: Buffer) => String(bytes).includes("data-centres") && child.kill("SIGKILL"));
  expect((await ended).stdout).toMatch(/^failed +namespaces +in default: Jobs declares schedules\.short, .*cron/im);

  const response = await fetch(`${strict.url}/monitor`);
  expect([response.status, await response.text()]).toEqual([503, expect.stringContaining("schedules.short")]);
});

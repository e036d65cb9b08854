/** Long work within the limits of one invocation: the depth of calls, and the number of subrequests (SPEC W2). */
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { startStrict, type Strict } from "../../support/strict/launcher.ts";
import { documented } from "../../support/strict/switches.ts";
import { Client, startTarget } from "./client.ts";
import { pushAll } from "./workloads.ts";

let strict: Strict;

beforeAll(async () => {
  strict = await startStrict({ switches: { ...documented, delayMs: { enam: 2, weur: 5 } } });
});
afterEach(async () => expect((await strict.report()).refused).toEqual([]));
afterAll(async () => strict.stop());

it("[W2] jobs that are pushed one after the other make no long chain", async () => {
  await pushAll(new Client(strict, "slow"), await startTarget(async () => sleep(100)), 30, 1);
});

it("[W2] more jobs are pushed than one invocation may send", async () => {
  await pushAll(new Client(strict, "many"), await startTarget(), 150, 6);
});

it.each(["wnam", "weur"])("[W2] a pushed Worker that calls Synod in %s makes no long chain", async (region) => {
  const client = new Client(strict, `worker-${region}`);
  const target = await startTarget(async (headers) => {
    const sent = { method: "PUT", body: "x", headers: { ...headers, "strict-region": region } };
    return (await fetch(`${client.url}/kv/progress`, sent)).text();
  });
  await pushAll(client, target, 12, 1);
});

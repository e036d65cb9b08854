/** Healthy programs hold something with a short ttl through the real library, while a region hangs. Time is virtual. */
import { beforeEach, describe, expect, it } from "vitest";
import type { Synod } from "../../../src/client/index.ts";
import { limits } from "../../../src/support/limits.ts";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { useVirtualGlobals } from "../library/globals.ts";
import { Deployment } from "./deployment.ts";
import { startProgram } from "./library.ts";

async function runningJob(synod: Synod): Promise<{ readonly signal: AbortSignal }> {
  await synod.queue("q").put({ lease: limits.jobs.jobLeaseSecondsMin });
  await synod.enqueue("q", 1);
  return new Promise((resolve) => {
    synod.work("q", { sigterm: false }, async ({ signal }) => new Promise(() => resolve({ signal })));
  });
}

beforeEach(digestAtOnce);

describe.each<[string, number, (synod: Synod) => Promise<{ readonly signal: AbortSignal }>]>([
  ["a lock with a ttl of 2 s", 2_000, async (synod) => synod.lock("l", { ttl: 2 })],
  ["a lease with a ttl of 2 s", 2_000, async (synod) => synod.lease({ ttl: 2 })],
  ["a lock with a ttl of 3 s", 3_000, async (synod) => synod.lock("l", { ttl: 3 })],
  ["an attempt with the shortest lease", 1_000 * limits.jobs.jobLeaseSecondsMin, runningJob],
])("[G15] %s", (_, ttlMs, take) => {
  it.for([
    ["the leader's region", "wnam", "weur"],
    ["the leader's region beside its gateway", "wnam", "wnam"],
    ["a follower's region beside its gateway", "weur", "weur"],
  ] as const)("is kept if %s hangs", async ([, hung, region], { onTestFinished }) => {
    // The hang begins at two different points between two renewals.
    for (const shiftMs of [0, ttlMs / 6]) {
      const deployment = await Deployment.ledBy("wnam", "distant");
      const { world } = deployment;
      onTestFinished(useVirtualGlobals((error) => world.fail(error)));
      const events: string[] = [];
      startProgram(deployment, region, async (synod) => {
        const { signal } = await take(synod);
        events.push("held");
        signal.addEventListener("abort", () => events.push(String(signal.reason)));
      });
      await world.run(2_000 + shiftMs);
      expect(events).toEqual(["held"]);
      deployment.hang(hung, true);
      // That is long enough for the gateway to try the hung replica again.
      await world.run(limits.gateway.unreachableMs + ttlMs);
      expect(events.slice(1), "[G15] what the holder has lost").toEqual([]);
    }
  });
});

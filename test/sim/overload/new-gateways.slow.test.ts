/** Fixed rates of proposals, each through a new gateway, which has nothing to combine. Time is virtual. */
import { beforeEach, expect, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { runLoad } from "./load.ts";
import { expectRecovery } from "./recovery.ts";

beforeEach(digestAtOnce);

const proposals = { kind: "proposals", gateways: "new" } as const;

it("[U1] the proposals that fail in a pause have true outcomes", async () => {
  const load = { ...proposals, perSecond: 350, client: "no retries", pauseMs: 5_000, scale: 40 } as const;
  const { failedShare } = await runLoad({ ...load, forMs: 20_000 });
  expect(failedShare).toBeGreaterThan(0.1);
});

it("[P14] 250 proposals a second with fixed retries recover from a pause of 5 s", async () => {
  await expectRecovery({ ...proposals, perSecond: 250, client: "fixed retries", pauseMs: 5_000, forMs: 50_000 });
});

it("[P14] at most 4 % of proposals fail while 20 % of calls stall", async () => {
  const load = { ...proposals, perSecond: 100, client: "no retries", stallShare: 0.2, forMs: 120_000 } as const;
  const { failedShare } = await runLoad(load);
  expect(failedShare, "stalled calls were not repeated").toBeLessThanOrEqual(0.04);
});

it("[G52] 350 proposals a second from the library recover from a pause of 5 s", async () => {
  await expectRecovery({ ...proposals, perSecond: 350, client: "library", pauseMs: 5_000 });
});

/** Fixed rates through gateways that last, and so can combine calls. Time is virtual. */
import { beforeEach, expect, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import type { Load } from "./load.ts";
import { expectRecovery } from "./recovery.ts";

beforeEach(digestAtOnce);

const usual = { gateways: 200, client: "fixed retries", scale: 40, forMs: 50_000 } as const;

it.each<Load>([
  { ...usual, kind: "proposals", perSecond: 1_000, pauseMs: 10_000, forMs: 60_000 },
  { ...usual, kind: "reads of decisions", perSecond: 1_000, pauseMs: 10_000, forMs: 60_000 },
])("[P14] $perSecond $kind a second recover from a pause that makes the gateways doubt their set", async (load) => {
  const { callsForEach } = await expectRecovery(load);
  expect(callsForEach, "requests have not shared their calls").toBeLessThan(4);
});

it.each<Load>([
  { ...usual, kind: "puts", perSecond: 1_000, pauseMs: 5_000, hasToken: true },
  { ...usual, kind: "lookups", perSecond: 3_000, gateways: 400, pauseMs: 5_000 },
])("[G72] $perSecond $kind a second recover from a pause of 5 s", async (load) => {
  await expectRecovery(load);
});

/** The table "Where slow becomes down" of `docs/reference/guarantees-and-limits.md`. Time is virtual. */
import { beforeEach, describe, expect, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { slowCommits } from "../faults/disks.ts";
import { slowRoundTrips } from "../faults/slow-majority.ts";
import { home, type QuietApp } from "../gray/quiet-app.ts";
import { holderCount, observe, type CallKind, type CallRecord, type Conditions } from "./programs.ts";

type Fault = (app: QuietApp) => void;

function commitsOf(ms: number): Fault {
  return ({ objects }) => slowCommits(objects, ms);
}

function roundTripsLongerBy(ms: number): Fault {
  return ({ cluster }) => slowRoundTrips(cluster, cluster.regions, ms);
}

const slowHome: Fault = ({ objects }) => {
  const atHome = objects.filter(({ region }) => region === home);
  slowCommits(atHome, 3_000);
};

const slowWithoutLeaders: Fault = (app) => {
  slowCommits(app.objects, 1_000);
  for (const namespace of [app.cluster, app.system]) namespace.replica(home).setUp(false);
};

const ofKinds = (calls: readonly CallRecord[], ...kinds: readonly CallKind[]): readonly CallRecord[] =>
  calls.filter(({ kind }) => kinds.includes(kind));

const failed = (calls: readonly CallRecord[]): readonly CallRecord[] => calls.filter(({ error }) => error !== null);

function medianMs(calls: readonly CallRecord[]): number | undefined {
  const times = calls.map(({ tookMs }) => tookMs).toSorted((a, b) => a - b);
  return times[times.length >> 1];
}

beforeEach(digestAtOnce);

// With commits of 1 s, one lock times out in about a fifth of the seeds. The manual says so.
describe("[L46] no call fails, and at most one holder in ten loses", () => {
  it.each<[string, Fault, number, Conditions]>([
    ["commits of 3 s in the leaders' region", slowHome, 1_000, {}],
    ["commits of 1 s", commitsOf(1_000), 4_000, { seed: 2 }],
    ["commits of 1 s, and the leaders are gone", slowWithoutLeaders, 4_000, {}],
    ["commits of 1 s, and new gateways", commitsOf(1_000), 5_000, { seed: 2, hasNewGateways: true }],
    ["round trips 1.5 s longer", roundTripsLongerBy(1_500), 4_000, {}],
  ])("%s", async (_, fault, putMs, conditions) => {
    const { calls, losers } = await observe(fault, conditions);

    expect(calls.length).toBeGreaterThan(50);
    expect(failed(calls)).toEqual([]);
    expect(losers.length, `these have lost: ${losers.join(", ")}`).toBeLessThanOrEqual(holderCount / 10);
    expect(medianMs(ofKinds(calls, "put")), "the median put in virtual ms").toBeLessThan(putMs);
  });
});

it("with commits of 1.5 s, proposals succeed, but most locks fail and most holders lose", async () => {
  const { calls, losers } = await observe(commitsOf(1_500));

  const locks = ofKinds(calls, "lock");
  expect(failed(ofKinds(calls, "proposal", "lookup"))).toEqual([]);
  expect(failed(locks).length).toBeGreaterThan(locks.length / 2);
  expect(losers.length).toBeGreaterThan(holderCount / 2);
});

it.each([
  ["commits of 2 s", commitsOf(2_000)],
  ["round trips 2 s longer", roundTripsLongerBy(2_000)],
])("%s are an outage, except for lookups", async (_, fault) => {
  const { calls, losers } = await observe(fault);

  const others = ofKinds(calls, "put", "get", "proposal", "registration", "lock");
  expect(failed(ofKinds(calls, "lookup"))).toEqual([]);
  expect(failed(others).length).toBeGreaterThan(0.8 * others.length);
  expect(losers.length).toBeGreaterThan(holderCount / 2);
});

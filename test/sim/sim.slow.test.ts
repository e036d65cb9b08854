/**
 * The short form of `npm run sim`: whole clusters, simulated from some seeds. Not vacuous: values were chosen, every kind
 * of fault really happened, and every checker had something to judge. The mutants are in `test/sim/mutants`.
 */
import { describe, expect, it, vi } from "vitest";
import { LongTexts } from "../../src/support/storage/long-texts.ts";
import { exercise, runSeed } from "./exercise.ts";
import { lower } from "../support/lower-limits.ts";
import { farRegions, faultFree, type ClockMode, type Swarm } from "./swarm.ts";

/** What must have happened at least once in all runs together. */
const happened = [
  // faults
  "lost",
  "duplicated",
  "blocked",
  "blocked-between-objects",
  "slow-region",
  "lagging-region",
  "slow-majority",
  "slow-commit",
  "region-down",
  "replica-restart",
  "acceptor-restart",
  "gateway-restart",
  "overloaded",
  "acceptor-zombie",
  "replica-zombie",
  "zombie-stopped",
  "tail-lost",
  "zombie-answered",
  "replica-wiped",
  "replica-restored",
  "replica-copied",
  "acceptor-emptied",
  "acceptor-restored",
  "acceptor-copied",
  "clock-freeze",
  "clock-set",
  "clock-drift",
  "clock-set-back",
  "version-refused",
  "alarm-late",
  "disk-failed",
  "alarm-twice",
  "client-retry",
  "client-died",
  // what they led to
  "snapshot-loaded",
  "trimmed",
  "amnesiac-refused",
  "alarm",
  "asked-leader",
  "heir-named",
  "idle-write",
  // what was judged
  "ordered-write",
  "instance-checked",
  "outcome-checked",
  "refusal-checked",
  "decision-checked",
  "digest-compared",
  "order-checked",
  "expiry-checked",
  "lease-held",
  "id-reused",
  "session-read",
  "aged-read",
  "linearizability-steps",
  "read-checked",
  "place-checked",
  "past-checked",
  "compaction-checked",
  "lock-held",
  "lock-holder-died",
  "lock-holder-stalled",
  "guard-held",
  "guard-refused",
  "lease-checked",
  "lease-revoked",
  "watch-checked",
  "watch-shared",
  "watch-feed",
  "watch-delay-checked",
  "watch-revision-compacted",
  "bookmark-checked",
  "beginning-checked",
];

/** What must have happened at least once in the runs with the registry. */
const happenedInRegistry = [
  "registry-changed",
  "registry-instance-elsewhere",
  "registry-instance-not-found",
  "sight-checked",
  "status-checked",
  "lookup-checked",
  "lookup-order-checked",
  "suspect-shown",
  "instance-held",
  "index-checked",
  "wait-checked",
  "wait-over",
  "wait-delay-checked",
  "registry-end-checked",
];

/** Events that few seeds produce, with the fault, its variant and the clocks that cause them. */
const rare: readonly (readonly [kind: string, fault: string, variant: string, clocks: ClockMode])[] = [
  ["acceptor-emptied", "acceptor-amnesia", "empty", "true"],
  ["acceptor-restored", "acceptor-amnesia", "restore", "true"],
  ["acceptor-copied", "acceptor-amnesia", "copy", "true"],
  ["replica-wiped", "replica-amnesia", "empty", "true"],
  ["replica-restored", "replica-amnesia", "restore", "true"],
  ["replica-copied", "replica-amnesia", "copy", "true"],
  ["slow-commit", "slow-majority", "commits", "true"],
  ["clock-freeze", "wild-clock", "freeze", "wild"],
  ["clock-set", "wild-clock", "set", "wild"],
  ["clock-drift", "wild-clock", "drift", "wild"],
  ["clock-set-back", "wild-clock", "set", "set-back"],
];

/** A run that injects only the fault behind a missing event. Random runs would need minutes to produce it. */
function aimedAt(missing: ReadonlySet<string>): { swarm?: Swarm } {
  const cause = rare.find(([kind]) => missing.has(kind));
  if (cause === undefined) return {};
  const [, fault, variant, clocks] = cause;
  const networkConditions = { ...farRegions.networkConditions, jitterMs: 300 };
  return { swarm: { ...faultFree, networkConditions, clients: 3, faults: new Set([fault]), variant, clocks } };
}

describe("simulated clusters", () => {
  it("[C2] [L2] [R1] [R3] [R4] [U1] [X1] [X3] [E2] [F5] [V1] [V2] [V3] [K1] [N1] [N2] [N3] [N4] hold through everything that goes wrong, wild clocks included [T3], and all heals", async () => {
    const seeds = [6, 25, 44, 13];
    const { missing, slots } = await exercise(seeds, happened, (seed, lacking) => {
      if (!seeds.includes(seed)) return aimedAt(lacking);
      // Acceptors lose their rows only where the clocks are right.
      return seed % 2 === 0 ? { clocks: "true" } : {};
    });
    expect(missing).toEqual([]);
    expect(slots).toBeGreaterThan(2_000);
  });

  it("[S1] [S2] [S3] [S4] [S5] [S6] [H1] hold for registry clients that run next to all other clients", async () => {
    const { missing } = await exercise([2, 4], happenedInRegistry, () => ({ registry: true }));
    expect(missing).toEqual([]);
  });

  it("[L2] [L17] hold if votes and batches are stored in pieces, as those of large values are", async () => {
    const restore = lower({ pieceBytes: 200 });
    const pieces = vi.spyOn(LongTexts.prototype, "unpack");
    try {
      await runSeed(25);
      expect(pieces.mock.calls.filter(([, row]) => row["value"] instanceof Uint8Array).length).toBeGreaterThan(0);
    } finally {
      pieces.mockRestore();
      restore();
    }
  });

  it("the same seed gives the same run, to the last message", async () => {
    const first = await runSeed(6);
    expect(await runSeed(6)).toEqual(first);
    expect((await runSeed(26)).traceHash).not.toBe(first.traceHash);
  });
});

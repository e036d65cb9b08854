/** The promises about API tokens hold for any order and delay of replies. The checks use no limit of the product. */
import * as fc from "fast-check";
import { beforeEach, expect, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { endMs, play, type Change, type Played, type Script, type Use } from "./token-checks.ts";
import { sized, withErrorInReport } from "../../support/properties.ts";

beforeEach(digestAtOnce);

/** The promised 10 s, without the 0.6 s that are reserved for clocks. */
const promisedMs = 9_400;
const nearestMs = 200;

/** One check fails, and the next use comes long after it. Random scripts seldom have that. */
const oldOutage: Script = {
  changes: [],
  uses: [0, 9_000, 20_000].map((at) => ({ at, use: "read" })),
  majority: [false, true, false].map((fails) => ({ takesMs: 0, freshness: 1, fails })),
  nearest: [{ takesMs: 0, freshness: 1, fails: false }],
};

const msUpTo = (most: number) => fc.noBias(fc.integer({ min: 0, max: most / 100 })).map((tenths) => tenths * 100);
const replies = (longestMs: number, mayFail: boolean) =>
  fc.array(
    fc.record({
      takesMs: fc.oneof(fc.constant(0), msUpTo(longestMs), fc.constant(longestMs)),
      freshness: fc.constantFrom(0, 0, 0.5, 1),
      fails: mayFail ? fc.constantFrom(false, false, true) : fc.constant(false),
    }),
    { minLength: 1, maxLength: 8 },
  );

/** @param longestMs the longest time that a majority takes. */
const scripts = (changes: readonly Change[], longestMs: number, mayFail: boolean): fc.Arbitrary<Script> =>
  fc.record({
    changes: fc.array(fc.record({ at: msUpTo(15_000), change: fc.constantFrom(...changes) }), { maxLength: 3 }),
    uses: fc.array(fc.record({ at: msUpTo(25_000), use: fc.constantFrom<Use>("read", "write", "renewal", "stream") }), {
      maxLength: 20,
      size: "max",
    }),
    majority: replies(longestMs, mayFail),
    nearest: replies(nearestMs, true),
  });

const check = async (
  arbitrary: fc.Arbitrary<Script>,
  judge: (played: Played) => void,
  examples: [Script][] = [],
): Promise<void> =>
  fc.assert(
    fc.property(arbitrary, async (script) => judge(await play(script))),
    { numRuns: sized(1_500), examples, ...withErrorInReport },
  );

const endOf = ({ states }: Played, version: number): number =>
  states.find((state) => state.version > version)?.from ?? Infinity;
type Grant = Played["grants"][number];
const isLate = (played: Played, { at, version }: Grant): boolean => at > endOf(played, version) + promisedMs;
const lateGrants = (played: Played): readonly Grant[] => played.grants.filter((grant) => isLate(played, grant));

it("[Z11] [Z12] old rules write for at most 10 s, and read longer only after a check has found no majority", async () =>
  check(
    scripts(["rules", "revoke", "other", "restore"], 4_800, true),
    (played) => {
      const checks = played.reads.filter(({ needsMajority }) => needsMajority);
      const confirmed = played.grants.filter(({ isConfirmed }) => isConfirmed);
      const isBacked = ({ at, version }: Grant): boolean =>
        checks.some(({ sentAt, endedAt, shown }) => shown?.version === version && endedAt <= at && at < sentAt + 8_000);
      const late = confirmed.filter((grant) => isLate(played, grant) || !isBacked(grant));
      expect(late, "[Z11] uses of an ended record").toEqual([]);

      // A request may first share a read for 1 s, and a first check may follow a routine one.
      const slow = checks.filter(({ sentAt, endedAt, shown }) => shown === null || endedAt >= sentAt + 500);
      const isExcused = ({ at }: Grant): boolean =>
        slow.some((read) => read.sentAt <= at && at <= read.endedAt + 6_500);
      const unchecked = played.grants.filter((grant) => !grant.isConfirmed && !isExcused(grant));
      expect(unchecked, "[Z12] reads without a check").toEqual([]);
    },
    [[oldOutage]],
  ));

// With the 1 s in which requests share a read, these answers fit into the 2 s of a read's wait.
it("[Z3] [Z11] nothing is read after 10 s, and a stream ends in time, while a majority answers in 0.9 s", async () =>
  check(scripts(["rules", "revoke", "other"], 900, false), (played) => {
    expect(lateGrants(played), "[Z11] late reads").toEqual([]);
    expect(lateStreams(played, 900), "[Z3] late streams").toEqual([]);
  }));

it("[Z3] a stream that was open before a revocation delivers nothing after 10 s, while a majority answers in 2.9 s", async () =>
  check(scripts(["revoke", "other"], 2_900, false), (played) => {
    const revokedAt = endOf(played, 1);
    const late = lateGrants(played).filter(({ use, askedAt }) => use === "stream" && askedAt + 2_900 <= revokedAt);
    expect(late, "[Z3] late events").toEqual([]);
  }));

/** A stream that opens just before its record ends may still wait for its check. */
function lateStreams(played: Played, checkMs: number): Played["refusals"] {
  const revokedAt = played.states.find(({ version, changedIn }) => version > 0 && changedIn === null)?.from ?? endMs;
  return played.refusals.filter(
    ({ use, askedAt, at }) => use === "stream" && at > Math.max(revokedAt + promisedMs, askedAt + checkMs),
  );
}

it("[Z39] a change that has reached the gateway counts, whatever arrives later", async () =>
  check(scripts(["rules", "revoke", "other"], 4_800, true), ({ reads, grants }) => {
    // The nearest replica's "not found" counts only if the gateway knows the secret.
    const knownAt = Math.min(...grants.map(({ at }) => at));
    const seenBy = (at: number): number =>
      Math.max(
        0,
        ...reads.map(({ endedAt, shown }) => (knownAt < endedAt && endedAt < at ? (shown?.version ?? 0) : 0)),
      );
    // A stream first ends its pause, of 5 s or 1 s, and then its wait for a check.
    const undone = grants.filter(
      ({ use, askedAt, at, version, isConfirmed }) =>
        version < seenBy(use === "stream" ? at - (isConfirmed ? 7_300 : 3_300) : askedAt),
    );
    expect(undone, "[Z39] grants after a change was seen").toEqual([]);
  }));

it("[Z36] a new token is never called wrong", async () =>
  check(scripts(["rules", "other"], 4_800, true), ({ refusals }) => {
    expect(
      refusals.filter(({ code }) => code !== "no-quorum"),
      "[Z36] refusals",
    ).toEqual([]);
  }));

it("[Z12] a valid token writes while a majority answers in 3.5 s", async () =>
  check(scripts(["other"], 3_500, false), ({ grants, refusals }) => {
    const readOnly = grants.filter(({ use, isConfirmed }) => (use === "write" || use === "renewal") && !isConfirmed);
    expect([...refusals, ...readOnly], "[Z12] failed writes").toEqual([]);
  }));

it("[Z38] a token writes after a restore, while a majority answers in 0.4 s", async () =>
  check(scripts(["restore", "rules"], 400, false), ({ grants, refusals }) => {
    expect([...refusals, ...grants.filter(({ isConfirmed }) => !isConfirmed)], "[Z38] failed requests").toEqual([]);
  }));

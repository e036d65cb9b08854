/**
 * The scenarios of a fleet: renewals, the death of 50 % or 90 % of the instances, their return, and blocking queries.
 * Each returns counts and virtual times. Used by `npm run bench -- fleet` and `test/sim/bench/fleet.slow.test.ts`.
 */
import { guard, renewEveryMs, ttlMs, type Counts, type Fleet, type LookupResult } from "./fleet.ts";
import { Waiters } from "./waiters.ts";

/** The counts of one period. */
export type Used = Counts & { readonly ms: number };

async function counted<Result>(fleet: Fleet, work: () => Promise<Result>): Promise<readonly [Used, Result]> {
  const [before, from] = [fleet.counts, fleet.at];
  const result = await work();
  const after = fleet.counts;
  const used = {
    renewals: after.renewals - before.renewals,
    requests: after.requests - before.requests,
    slots: after.slots - before.slots,
    rows: after.rows - before.rows,
    votes: after.votes - before.votes,
    ms: fleet.at - from,
  };
  return [used, result];
}

const missingIn = (looks: readonly LookupResult[]): number => looks.reduce((sum, { missing }) => sum + missing, 0);

/** The ms from `from` to the first result that satisfies `has`, or null. */
const since = (from: number, looks: readonly LookupResult[], has: (look: LookupResult) => boolean): number | null => {
  const found = looks.find(has);
  return found === undefined ? null : found.at - from;
};

/** @returns what it cost. */
export async function registered(fleet: Fleet): Promise<Used> {
  // All instances register within one interval, starting after a second.
  const [used] = await counted(fleet, async () => fleet.pass(renewEveryMs + 2_000));
  return used;
}

export interface Renewed extends Used {
  readonly looks: number;
  readonly missing: number;
}

export async function renewed(fleet: Fleet, forMs: number): Promise<Renewed> {
  const [used, looks] = await counted(fleet, async () => fleet.watch(forMs, renewEveryMs));
  return { ...used, looks: looks.length, missing: missingIn(looks) };
}

export interface LostLeader extends Renewed {
  /** Renewals that were not acknowledged while its region was down, and in the minute after. */
  readonly failedMeanwhile: number;
  readonly failedAfter: number;
  readonly moved: boolean;
}

/** Takes the leader's region down for `downMs` while all instances renew. Its gateway stays up. */
export async function lostLeader(fleet: Fleet, downMs: number): Promise<LostLeader> {
  const leader = await fleet.leader();
  const failed = fleet.failed;
  fleet.cluster.setUp(leader, false);
  const [used, looks] = await counted(fleet, async () => fleet.watch(downMs, fleet.lookMs));
  const moved = (await fleet.leader()) !== leader;
  const failedMeanwhile = fleet.failed - failed;
  fleet.cluster.setUp(leader, true);
  const after = await fleet.watch(60_000, 2 * fleet.lookMs);
  const missing = missingIn([...looks, ...after]);
  const failedAfter = fleet.failed - failed - failedMeanwhile;
  return { ...used, looks: looks.length + after.length, missing, failedMeanwhile, failedAfter, moved };
}

export interface ExpiryResult extends Used {
  readonly silenced: number;
  /** The times from the stop of renewals until the first and the last instance are gone from all regions. */
  readonly firstGoneMs: number | null;
  readonly allGoneMs: number | null;
  readonly looks: number;
  readonly missing: number;
  readonly leasesLeft: number;
}

/** Stops `share` of the instances, too few to trigger the guard. */
export async function fewDied(fleet: Fleet, share: number): Promise<ExpiryResult> {
  const from = fleet.at;
  const silenced = fleet.silence(share);
  const [used, looks] = await counted(fleet, async () => fleet.watch(ttlMs + renewEveryMs, fleet.lookMs));
  return {
    ...used,
    silenced,
    firstGoneMs: since(from, looks, ({ silent }) => silent < silenced),
    allGoneMs: since(from, looks, ({ silent }) => silent === 0),
    looks: looks.length,
    missing: missingIn(looks),
    leasesLeft: fleet.leases,
  };
}

export interface Suspected {
  readonly silenced: number;
  /** The times from the stop of renewals until the first and the last instance are suspect. */
  readonly firstSuspectMs: number | null;
  readonly allSuspectMs: number | null;
  readonly looks: number;
  /** Instances that disappeared while they renewed, or before their hold ended. */
  readonly missing: number;
  /** Live instances that were listed as suspect. */
  readonly wronged: number;
  readonly leasesLeft: number;
}

/** The time until all stopped instances have passed their hold and are removed. */
const untilGoneMs = ttlMs + guard.holdTtls * ttlMs + 3 * renewEveryMs;

const suspectedIn = (from: number, silenced: number, looks: readonly LookupResult[]) => ({
  silenced,
  firstSuspectMs: since(from, looks, ({ suspects }) => suspects > 0),
  allSuspectMs: since(from, looks, ({ suspects }) => suspects === silenced),
});

/** Stops `share` of the instances, enough to trigger the guard. */
export async function mostDied(fleet: Fleet, share: number): Promise<Suspected & ExpiryResult> {
  const from = fleet.at;
  const silenced = fleet.silence(share);
  fleet.graceMs = guard.holdTtls * ttlMs;
  const [used, looks] = await counted(fleet, async () => fleet.watch(untilGoneMs, fleet.lookMs));
  return {
    ...used,
    ...suspectedIn(from, silenced, looks),
    firstGoneMs: since(from, looks, ({ silent }) => silent < silenced),
    allGoneMs: since(from, looks, ({ silent }) => silent === 0),
    looks: looks.length,
    missing: missingIn(looks),
    wronged: Math.max(...looks.map((look) => look.wronged)),
    leasesLeft: fleet.leases,
  };
}

export interface Returned extends Suspected {
  /** The time from the return of the instances until none is suspect. */
  readonly clearedMs: number | null;
}

/** Like `mostDied`, but the instances return during their hold. */
export async function mostReturned(fleet: Fleet, share: number): Promise<Returned> {
  const from = fleet.at;
  const silenced = fleet.silence(share);
  fleet.graceMs = guard.holdTtls * ttlMs;
  const silent = await fleet.watch(2 * ttlMs, fleet.lookMs);
  const back = fleet.at;
  fleet.revive();
  const after = await fleet.watch(untilGoneMs - (back - from), fleet.lookMs);
  return {
    ...suspectedIn(from, silenced, silent),
    clearedMs: since(back, after, ({ wronged }) => wronged === 0),
    looks: silent.length + after.length,
    missing: missingIn([...silent, ...after]),
    wronged: after.at(-1)?.wronged ?? 0,
    leasesLeft: fleet.leases,
  };
}

export interface WakeResult {
  readonly waiting: number;
  /** Wake-ups while the fleet only renewed. */
  readonly byRenewals: number;
  /** The woken clients and total wake-ups after one service changes. */
  readonly ofOne: { readonly expected: number; readonly own: number; readonly all: number; readonly times: number };
  /** The time until the last of these clients woke. */
  readonly withinMs: number;
  /** The totals after every other service changes once. */
  readonly ofAll: { readonly waiters: number; readonly times: number };
}

/** Many clients wait at one replica, each for one service. */
export async function woken(fleet: Fleet, waiting: number): Promise<WakeResult> {
  const waiters = new Waiters(fleet, waiting);
  await fleet.pass(60_000);
  const byRenewals = waiters.woken().times;
  const [first, ...others] = fleet.services;
  if (first === undefined) throw new Error("a fleet without services");
  const changedAt = fleet.at;
  fleet.change(first);
  await fleet.pass(5_000);
  const [own, all] = [waiters.woken(first), waiters.woken()];
  const expected = Math.ceil(waiting / fleet.services.length);
  for (const service of others) fleet.change(service);
  await fleet.pass(30_000);
  const { waiters: count, times } = waiters.woken();
  waiters.stop();
  return {
    waiting,
    byRenewals,
    ofOne: { expected, own: own.waiters, all: all.waiters, times: all.times },
    withinMs: own.last - changedAt,
    ofAll: { waiters: count, times },
  };
}

/**
 * The rules of a cached list (SPEC S16, S28, G74), as pure functions of its state and the time. `actionFor` says
 * what a call does, and each function `after…` returns the state after one event. `cached-list.ts` sends the lookups
 * and waits. All times are in ms, on the monotonic clock.
 */
import type { List } from "./list-source.ts";

/** A lookup that takes longer is late. */
export const lateMs = 1_000;
/** A refresh of another request that takes longer may have stopped with that request. This includes a fallback. */
export const abandonedMs: number = 2 * lateMs;
/** How long picks wait for a late lookup if the last list is empty. An instance may have registered since. */
const emptyListWaitMs = 2_000;
/** An early refresh gets the time that it may need, and this time for a call to come and begin it. */
const earlyMs = 100;
/** A routine refresh accepts a state whose age is a quarter of `maxAge`, and at most this. */
const longestAcceptedAgeMs = 1_000;

/** How the latest lookups went. */
type Confirmation =
  /** There is no list, or it comes from the nearest region alone, or the last trouble is long ago. */
  | { readonly type: "unconfirmed" }
  | { readonly type: "confirmed" }
  /** A refresh is late, so a newer list may arrive soon. Further late refreshes do not move `since`. */
  | { readonly type: "late"; readonly since: number }
  /** A refresh has failed, and Synod has been slow since. */
  | { readonly type: "unreachable" };

export interface ListState<Item = unknown> {
  readonly maxAgeMs: number;
  /** True if the caller has named a `consistency` or `maxAge: 0`. The list then never chooses a `local` lookup. */
  readonly isStrict: boolean;
  readonly list: List<Item> | null;
  readonly confirmation: Confirmation;
  /** From then on, a call begins an early refresh. Infinity once a refresh has begun. */
  readonly expiringAt: number;
  /** From then on, the list needs a refresh. */
  readonly dueAt: number;
  /** Until then, Synod counts as slow, so callers do not wait for that refresh. */
  readonly slowUntil: number;
  /** The time of the last lookup that was not routine. A routine one takes that long if it needs a barrier. */
  readonly exactMs: number;
}

export const initialState = <Item>(maxAgeMs: number, hasNamedConsistency: boolean): ListState<Item> => ({
  maxAgeMs,
  isStrict: maxAgeMs === 0 || hasNamedConsistency,
  list: null,
  confirmation: { type: "unconfirmed" },
  expiringAt: Infinity,
  dueAt: -Infinity,
  slowUntil: -Infinity,
  exactMs: 0,
});

type Freshness =
  | "fresh"
  /** `maxAge` ends soon. One refresh now spares later callers a wait. */
  | "expiring"
  /** The list has expired, but Synod is slow. Callers take the list, while a refresh runs. */
  | "tolerated"
  /** Callers wait for a refresh. */
  | "expired";

function freshnessOf({ list, expiringAt, dueAt, slowUntil }: ListState, now: number): Freshness {
  if (list === null) return "expired";
  if (now < dueAt) return now < expiringAt ? "fresh" : "expiring";
  return now < slowUntil ? "tolerated" : "expired";
}

/** A routine refresh accepts a slightly old state, so that the refreshes of many programs share one barrier (S28). */
export type RefreshKind = "exact" | "routine";

/** What the rules need to know of a call, and of its runtime. */
export interface Caller {
  /** True for a call that fails with an empty list. */
  readonly needsInstance: boolean;
  /** The best refresh that this caller can begin while the list is still valid. */
  readonly earlyRefresh: RefreshKind | "none";
}

export interface CallAction {
  /** The refresh that the call begins or joins. */
  readonly refresh: RefreshKind | "none";
  /** Whether the call waits until that refresh has ended or is late. Otherwise it takes the last list. */
  readonly waits: boolean;
}

export function actionFor(state: ListState, caller: Caller, now: number): CallAction {
  switch (freshnessOf(state, now)) {
    case "fresh":
      return { refresh: "none", waits: false };
    case "expiring": {
      const mayBeRoutine = state.confirmation.type === "confirmed" && !state.isStrict;
      const mustBeExact = caller.earlyRefresh === "routine" && !mayBeRoutine;
      return { refresh: mustBeExact ? "exact" : caller.earlyRefresh, waits: false };
    }
    case "tolerated":
      return { refresh: "exact", waits: caller.needsInstance && waitForInstanceMs(state, now) > 0 };
    case "expired":
      return { refresh: "exact", waits: true };
  }
}

/**
 * How long a call that needs an instance waits for the end of a late refresh. All calls share one deadline, so an
 * outage delays only those at its start.
 */
export function waitForInstanceMs({ list, confirmation }: ListState, now: number): number {
  if (list === null || list.items.length > 0 || confirmation.type === "unreachable") return 0;
  const lateSince = confirmation.type === "late" ? confirmation.since : now;
  return Math.max(0, lateSince + emptyListWaitMs - now);
}

/** A refresh of the caller's client that has not ended. */
export interface RunningRefresh {
  readonly kind: RefreshKind;
  /** The time since its request was sent. Null until then. */
  readonly ageMs: number | null;
  /** False if it may belong to another request of a Worker or of Next.js, and may stop with that request (G14). */
  readonly isReliable: boolean;
}

export function mayJoin(state: ListState, running: RunningRefresh, wanted: RefreshKind, now: number): boolean {
  // A call that waits must see what was registered before the refresh, so a routine one is not good enough.
  if (running.kind === "routine" && wanted === "exact") return false;
  if (running.ageMs === null) return true;
  if (!running.isReliable) return false;

  const isSlow = state.list !== null && now < state.slowUntil;
  return isSlow || running.ageMs < state.maxAgeMs;
}

/** Whether a call would wait for a refresh, and could take the result of one that an earlier call has sent. */
export const mayAwaitOther = (state: ListState, now: number): boolean =>
  state.maxAgeMs > 0 && freshnessOf(state, now) === "expired";

/** Whether the nearest region's list is good enough if a lookup is late. */
export const mayFallBack = ({ confirmation, isStrict }: ListState): boolean =>
  confirmation.type !== "confirmed" && !isStrict;

/** The age of a state that a routine refresh accepts. */
export const acceptedAgeMs = ({ maxAgeMs }: ListState): number =>
  Math.floor(Math.min(maxAgeMs / 4, longestAcceptedAgeMs));

/**
 * The time after which a refresh is late. If a Worker has stopped a late refresh with its request, the next one gets
 * more time. Otherwise the list would never change.
 */
export const lateAfterMs = ({ confirmation }: ListState, outlastsRequest: boolean): number =>
  confirmation.type === "confirmed" || outlastsRequest ? lateMs : 2 * lateMs;

export const isBehind = (state: ListState, found: List<unknown>): boolean =>
  found.revision < (state.list?.revision ?? 0);

export function afterBegin<Item>(state: ListState<Item>, now: number): ListState<Item> {
  const begun = { ...state, expiringAt: Infinity };
  switch (freshnessOf(state, now)) {
    case "fresh":
    case "expiring":
      return begun;
    case "tolerated":
      // With a short `maxAge`, each request of a Worker would otherwise leave its own retries behind.
      return { ...begun, dueAt: now + Math.max(state.maxAgeMs, lateMs) };
    case "expired":
      // Synod may have recovered while nobody has asked.
      return state.confirmation.type === "confirmed" ? begun : { ...begun, confirmation: { type: "unconfirmed" } };
  }
}

/** The result of a lookup. */
export interface Finding<Item = unknown> {
  readonly list: List<Item>;
  /** `fallback` is the nearest region's list after a late lookup. `change` has waited until the service has changed. */
  readonly source: RefreshKind | "fallback" | "change";
  readonly tookMs: number;
  /** True if another lookup has replaced the list since this one began. */
  readonly wasOvertaken: boolean;
  /** False for a test's server, whose lists must never be reused. */
  readonly isCacheable: boolean;
}

export function afterFinding<Item>(
  state: ListState<Item>,
  finding: Finding<Item>,
  now: number,
): ListState<Item> & { list: List<Item> } {
  const { source, tookMs, wasOvertaken, isCacheable } = finding;
  const isConfirmed = source !== "fallback" || state.confirmation.type === "confirmed";
  const confirmation: Confirmation = { type: isConfirmed ? "confirmed" : "unconfirmed" };

  // A restore can lower the revision. Only the latest lookup with a majority can tell that from an old state.
  const showsRestore = !wasOvertaken && (source === "exact" || source === "change");
  const isOutdated = isBehind(state, finding.list) && !showsRestore;
  const list = isOutdated && state.list !== null ? state.list : finding.list;

  // A fallback that is behind still renews the known list, because no better one can be had.
  if (isOutdated && source !== "fallback") return { ...state, confirmation, list };

  const { keptMs, refreshMs } = timesOf(state, finding);
  const dueAt = isCacheable ? now + keptMs : -Infinity;
  const expiringAt = dueAt - Math.min(refreshMs + earlyMs, state.maxAgeMs / 2);
  const exactMs = source === "exact" || source === "fallback" ? tookMs : state.exactMs;
  return { ...state, confirmation, list, dueAt, expiringAt, exactMs };
}

/** How long a new list is valid, and how much time its early refresh gets. */
function timesOf(state: ListState, { source, tookMs }: Finding): { keptMs: number; refreshMs: number } {
  if (source !== "routine") return { keptMs: state.maxAgeMs, refreshMs: 2 * tookMs };

  return {
    // The reported age does not count, or all programs that have shared a barrier would return at the same moment.
    keptMs: state.maxAgeMs - acceptedAgeMs(state),
    // The margin is smaller, because the shorter time in the cache already causes more requests.
    refreshMs: Math.max(1.5 * tookMs, state.exactMs),
  };
}

/** @param timeoutMs the longest time that the late refresh can still take. */
export function afterLateness<Item>(state: ListState<Item>, timeoutMs: number, now: number): ListState<Item> {
  const isKnown = state.confirmation.type === "late" || state.confirmation.type === "unreachable";
  const confirmation: Confirmation = isKnown ? state.confirmation : { type: "late", since: now };
  return { ...state, confirmation, slowUntil: now + timeoutMs };
}

/** The end of a refresh that has found a list. */
export const afterSuccess = <Item>(state: ListState<Item>, tookMs: number): ListState<Item> =>
  tookMs >= lateMs ? withSlowSpell(state) : { ...state, slowUntil: -Infinity };

/** @param isLatest false if a later refresh has begun. Synod may have recovered since, so nothing is delayed. */
export function afterOutage<Item>(state: ListState<Item>, isLatest: boolean, now: number): ListState<Item> {
  const dueAt = isLatest ? now + state.maxAgeMs : state.dueAt;
  return withSlowSpell({ ...state, dueAt, confirmation: { type: "unreachable" } });
}

/** The next caller waits for a refresh. That follows a sleep or a freeze, and an error that callers must see. */
export const afterEarlyExpiry = <Item>(state: ListState<Item>): ListState<Item> => ({
  ...state,
  dueAt: -Infinity,
  slowUntil: -Infinity,
});

/** The list is gone, or the client may no longer read it. A later outage must not bring it back. */
export const afterDeletion = <Item>(state: ListState<Item>): ListState<Item> => ({ ...state, list: null });

/** Spares callers the wait for the next refresh. One that comes much later waits again: Synod may have recovered. */
const withSlowSpell = <Item>(state: ListState<Item>): ListState<Item> => ({
  ...state,
  slowUntil: state.dueAt + state.maxAgeMs,
});

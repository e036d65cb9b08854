/**
 * The rule of rate limits: a name lists the permits that were taken, and a call counts those of its last `perMs`
 * (SPEC K11, K12, K17). The rate of queues works alike, but has one fixed period and no reserves. Pure.
 */
import { isList, isTime, isTuple, isWhole } from "../../support/json/json-shape.ts";
import { limits } from "../../support/limits.ts";
import { standingAtZero, type Demand, type Standing } from "../../support/memory/refusal-memory.ts";
import { utf8Length } from "../../support/bytes.ts";

/** `count` permits that were used at the log time `at` or earlier. They are forgotten at `until`. */
export type PermitEntry = readonly [at: number, count: number, until: number];

/** The row of a name. `limit` and `perMs` are those of the last allowed call, and serve only lists. */
export interface RateLimit {
  readonly id: string;
  readonly limit: number;
  readonly perMs: number;
  /** In the order of `at`. Never empty. */
  readonly entries: readonly PermitEntry[];
}

/** The log time from which a name is idle. Its row then counts as absent. */
export const idleAt = ({ entries }: RateLimit): number => Math.max(...entries.map(([, , until]) => until));

export function standingOf(entries: readonly PermitEntry[], { limit, perMs, cost }: Demand, now: number): Standing {
  if (limit === 0) return standingAtZero({ limit, perMs, cost });
  const returns = entries
    .map(([at, count, until]) => ({ inMs: Math.min(at + perMs, until) - now, count }))
    .filter(({ inMs }) => inMs > 0)
    .toSorted((a, b) => b.inMs - a.inMs);
  let [used, retryAfterMs] = [0, 0];
  for (const { inMs, count } of returns) {
    used += count;
    if (retryAfterMs === 0 && cost > 0 && used + cost > limit) retryAfterMs = inMs;
  }
  return { remaining: Math.max(0, limit - used), retryAfterMs, resetAfterMs: returns[0]?.inMs ?? 0 };
}

/** Adds an entry, and drops the forgotten ones. */
export function withEntry(entries: readonly PermitEntry[], added: PermitEntry, now: number): readonly PermitEntry[] {
  const all = [...entries.filter(([, , until]) => until > now), added].toSorted(([a], [b]) => a - b);
  if (all.length <= limits.rateLimits.entries) return all;
  // Two neighbours merge into the later one, so a permit only ever counts for longer. An entry has the permits since the
  // entry before it. The pair for which that span is shortest merges, so repeated merges move no permit far.
  const spans = all.slice(2).map(([at], index) => at - (all[index]?.[0] ?? 0));
  const first = spans.indexOf(Math.min(...spans)) + 1;
  const merged = all.slice(first, first + 2).reduce((a, b) => [b[0], a[1] + b[1], Math.max(a[2], b[2])]);
  return all.toSpliced(first, 2, merged);
}

/** Drops the newest `count` permits. If the oldest went instead, each refund would postpone the return of the others. */
export function withoutNewest(entries: readonly PermitEntry[], count: number, now: number): readonly PermitEntry[] {
  const kept: PermitEntry[] = [];
  let left = count;
  for (const [at, taken, until] of entries.toReversed()) {
    if (until <= now) continue;
    if (taken > left) kept.unshift([at, taken - left, until]);
    left = Math.max(0, left - taken);
  }
  return kept;
}

export const isLimitName = (value: unknown): value is string =>
  typeof value === "string" &&
  value !== "" &&
  value.isWellFormed() &&
  !value.includes("\0") &&
  utf8Length(value) <= limits.rateLimits.nameBytes;

export const isPermits = (value: unknown): value is number => isWhole(value, 1, limits.rateLimits.permits);
export const isPeriod = (value: unknown): value is number => isWhole(value, 1, limits.rateLimits.perSeconds * 1000);

const isEntry = (value: unknown): value is PermitEntry =>
  isTuple(value, 3) && isTime(value[0]) && isWhole(value[1], 1, Number.MAX_SAFE_INTEGER) && isTime(value[2]);

/** The form of a row in snapshots and messages. */
export const packRateLimit = ({ id, limit, perMs, entries }: RateLimit) => [id, limit, perMs, entries] as const;

export function readRateLimit(parts: unknown): RateLimit | null {
  if (!isTuple(parts, 4)) return null;
  const [id, limit, perMs, entries] = parts;
  if (!isLimitName(id) || !isPermits(limit) || !isPeriod(perMs) || !isList(entries)) return null;
  const isValid = entries.length > 0 && entries.length <= limits.rateLimits.entries && entries.every(isEntry);
  return isValid ? { id, limit, perMs, entries } : null;
}

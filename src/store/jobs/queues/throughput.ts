/**
 * A queue's counters of added, done and dead jobs, and of failed attempts (SPEC J61). They are part of the queue's state,
 * which each of these events changes anyway, so they cost no row. Must be deterministic (SPEC L3).
 */
import { limits } from "../../../support/limits.ts";
import type { Counts, Throughput } from "../storage/record.ts";

export const noCounts: Counts = { added: 0, done: 0, dead: 0, failed: 0 };

type Period = Throughput["periods"][number];

const { throughputPeriodMs: periodMs, throughputPeriods } = limits.jobs;

/** The number of the current period. It never goes back, because a gateway's clock may be behind the log's. */
const periodAt = (before: Throughput | null, now: number): number =>
  Math.max(Math.floor(now / periodMs), before?.periods.at(-1)?.[0] ?? 0);

function countsIn(period: Period | undefined): Counts {
  const [, added = 0, done = 0, dead = 0, failed = 0] = period ?? [];
  return { added, done, dead, failed };
}

const sum = (a: Counts, b: Counts): Counts => ({
  added: a.added + b.added,
  done: a.done + b.done,
  dead: a.dead + b.dead,
  failed: a.failed + b.failed,
});

/** Adds the events of one command, at the log time `now`. */
export function withCounts(before: Throughput | null, counts: Counts, now: number): Throughput {
  const { total = noCounts, periods = [] } = before ?? {};
  const current = periodAt(before, now);
  const { added, done, dead, failed } = sum(countsIn(periods.find(([number]) => number === current)), counts);
  const earlier = periods.filter(([number]) => number < current && number > current - throughputPeriods);
  return { total: sum(total, counts), periods: [...earlier, [current, added, done, dead, failed]] };
}

/** The counts of each recent period, oldest first, also of those without events. `at` is its start in ms since 1970. */
export function recentCounts(stored: Throughput | null, now: number): (Counts & { readonly at: number })[] {
  const first = periodAt(stored, now) - throughputPeriods + 1;
  return Array.from({ length: throughputPeriods }, (_, index) => ({
    at: (first + index) * periodMs,
    ...countsIn(stored?.periods.find(([number]) => number === first + index)),
  }));
}

/** Plans: when a clock synchronises. Pure. */

/** Decides when a `SynodClock` polls its sources. */
export type SyncPlan =
  /** One round only. The clock's error bounds then widen until they expire. */
  | { readonly type: "once" }
  /** Repeatedly, as often as the clock needs it. */
  | { readonly type: "periodic" }
  /** At the start, and then every day at this time (UTC, in ms since midnight). */
  | { readonly type: "daily"; readonly atMs: number };

const dayMs = 86_400_000;

/** The time until the next daily round. @param unixMs the current time. @returns above 0, at most a day. */
export function untilDaily(atMs: number, unixMs: number): number {
  const sinceMidnight = unixMs - Math.floor(unixMs / dayMs) * dayMs;
  const wait = (atMs - sinceMidnight) % dayMs;
  return wait > 0 ? wait : wait + dayMs;
}

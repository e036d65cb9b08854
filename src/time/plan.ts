/** Plans: when a clock synchronises. Pure. */

/**
 * Decides when a `SynodClock` polls its sources. One poll of all sources is a round. With every plan, the clock polls
 * again after a failed round. By default, `earliest` and `latest` of `clock.now()` become unknown at most an hour after
 * the last successful round. So with `once` and `daily`, only the `estimate` is available after that hour.
 */
export type SyncPlan =
  /** The clock polls when you start it, and stops after the first successful round. */
  | { readonly type: "once" }
  /**
   * The clock polls repeatedly, by default every 16 to 1,024 seconds. It polls less often if the machine's clock runs
   * at a steady speed.
   */
  | { readonly type: "periodic" }
  /** The clock polls when you start it, and then every day at `atMs` milliseconds after midnight UTC. */
  | { readonly type: "daily"; readonly atMs: number };

const dayMs = 86_400_000;

/** The time until the next daily round. @param unixMs the current time. @returns above 0, at most a day. */
export function untilDaily(atMs: number, unixMs: number): number {
  const sinceMidnight = unixMs - Math.floor(unixMs / dayMs) * dayMs;
  const wait = (atMs - sinceMidnight) % dayMs;
  return wait > 0 ? wait : wait + dayMs;
}

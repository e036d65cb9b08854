/** Waits for the first of several answers, up to a time that may move while the wait lasts. */
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";

/**
 * @param dueAt when the answers are late. It is called again whenever the timer fires.
 * @param until the end of the wait in any case.
 * @returns the first of the answers, or null if none has come in time.
 */
export function firstOf<Answer>(
  context: RequestContext,
  answers: Iterable<Promise<Answer>>,
  dueAt: () => number,
  until: number,
): Promise<Answer | null> {
  return new Promise((resolve, reject) => {
    let cancelTimer = (): void => undefined;

    const leftMsAt = (now: number): number => Math.min(dueAt(), until) - now;

    const sleepUntilDue = (now: number, leftMs: number): void => {
      cancelTimer = context.after(leftMs, () => check(now + leftMs));
    };

    /** @param plannedAt when this check should have run. */
    const check = (plannedAt: number): void => {
      const now = context.now();
      const leftMs = leftMsAt(now);
      if (leftMs > 0) return sleepUntilDue(now, leftMs);

      // A late timer shows a pause of this process, which has held up the answer too. The answer gets that time again.
      const pausedMs = now - plannedAt;
      const extraMs = Math.min(pausedMs, limits.log.slowMs, until - now);
      cancelTimer = context.after(Math.max(0, extraMs), checkAfterExtraTime);
    };

    const checkAfterExtraTime = (): void => {
      const now = context.now();
      const leftMs = leftMsAt(now);
      if (leftMs > 0) return sleepUntilDue(now, leftMs);
      resolve(null);
    };

    check(context.now());
    for (const answer of answers) void answer.then(resolve, reject).then(() => cancelTimer());
  });
}

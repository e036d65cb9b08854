/** When a queue was paused. That time does not count for `startWithinMs` (SPEC J84). Deterministic (SPEC L3). */
import { limits } from "../../../support/limits.ts";
import type { QueueSettings, QueueState } from "../storage/record.ts";

/** Stored settings can also pause a queue with a `concurrency` of 0. */
export const isPaused = ({ paused, concurrency }: QueueSettings): boolean => paused || concurrency === 0;

/** The state of a queue whose pause begins or ends now. */
export function withPause(state: QueueState, begins: boolean, now: number): QueueState {
  if (state.waiting === 0) return { ...state, pausedAt: 0, pauses: [] };
  if (begins) return { ...state, pausedAt: now };
  const pauses = [...state.pauses, [state.pausedAt, now] as const];
  const [first, second] = pauses;
  // Joining the two oldest pauses can only give a job more time.
  if (first && second && pauses.length > limits.jobs.queuePauses) pauses.splice(0, 2, [first[0], second[1]]);
  return { ...state, pausedAt: 0, pauses };
}

export const pausedMsSince = ({ pauses }: QueueState, since: number): number =>
  pauses.reduce((sum, [from, to]) => sum + Math.max(0, to - Math.max(from, since)), 0);

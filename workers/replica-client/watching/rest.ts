/**
 * Computes the two pauses after a reply that many watchers share. Notifying them occupies the gateway's thread, and
 * costs about as much for several revisions as for one. So the next request is delayed, and the events of the writes in
 * between arrive together. The first pause lets the watchers finish, and the second gives writers time. Pure.
 */
import type { StoreEvent } from "../../../src/store/engine/history/events.ts";
import { limits } from "../../../src/support/limits.ts";

export interface Rest {
  readonly answeredAt: number;
  /** The usual time for answering the watchers, in ms. */
  readonly ms: number;
  readonly hasSecondPause: boolean;
  /** How many replies in close succession have each contained only one revision. */
  readonly singles: number;
}

/**
 * Computes the pauses after a reply, or null if few watchers were notified. The second pause is useless if a writer
 * waits for the watchers' reaction. So it is kept while replies contain several revisions, and is otherwise only tried
 * every few replies. It is never used when writes are rare.
 */
export function restAfter(
  before: Rest | null,
  notified: number,
  events: readonly StoreEvent[],
  now: number,
): Rest | null {
  const restMs = Math.min(
    limits.watches.sharedWatchRestMs,
    Math.floor(notified / limits.watches.sharedWatchRepliesPerMs),
  );
  if (restMs === 0) return null;
  const isSeveral = events[0]?.entry.modRevision !== events.at(-1)?.entry.modRevision;
  const isClose = before !== null && now - before.answeredAt < limits.watches.sharedWatchStaleMs;
  const singles = isSeveral ? 0 : (isClose ? before.singles : 0) + 1;
  const hasSecondPause = events.length > 0 && singles % limits.watches.sharedWatchTrialEvery === 0;
  return { answeredAt: now, ms: restMs, hasSecondPause, singles };
}

/**
 * The first pause is the rest of the usual time for answering the watchers: 3 ms if that time is 5 ms, and the reply
 * came 2 ms ago. If answering takes longer, the pause does too, because a timer cannot fire while the thread is busy.
 */
export const firstPauseMs = ({ answeredAt, ms }: Rest, now: number): number => Math.min(ms, answeredAt + ms - now);

/** The second pause leaves the thread to writers for four times as long as notifying the watchers took. */
export function secondPauseMs({ answeredAt, hasSecondPause }: Rest, now: number): number {
  const tookMs = now - answeredAt;
  return hasSecondPause && tookMs < limits.watches.sharedWatchStaleMs
    ? Math.min(4 * tookMs, limits.watches.sharedWatchFreeMs)
    : 0;
}

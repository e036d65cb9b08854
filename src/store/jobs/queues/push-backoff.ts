/**
 * A queue backs off while its push URL refuses requests (SPEC J28): it starts no job until a time, and then one at a
 * time until the URL takes one. Part of the store (SPEC L3).
 */
import { limits } from "../../../support/limits.ts";
import type { OpenQueue } from "../open-queue.ts";

/** @param afterMs the URL's `Retry-After`, or null. */
export function backOff(queue: OpenQueue, now: number, afterMs: number | null, message: string): void {
  // The queue has lost its URL since the request was sent.
  if (queue.settings.push === null) return;
  const { until = 0, pauseMs: lastMs = 0 } = queue.state.pushBackoff ?? {};
  // Requests that were sent before the pause began do not double it.
  const isOpen = until <= now;
  const pauseMs = isOpen ? Math.min(limits.pushPauseMostMs, Math.max(limits.pushPauseFirstMs, 2 * lastMs)) : lastMs;
  const requestedMs = Math.min(afterMs ?? 0, limits.pushRetryAfterMostMs);
  const pushBackoff = { until: Math.max(isOpen ? now + pauseMs : until, now + requestedMs), pauseMs, message };
  queue.state = { ...queue.state, pushBackoff };
}

/** An attempt has ended without a refusal. During a pause it is one that was sent before, which proves nothing. */
export function endBackoff(queue: OpenQueue, now: number): void {
  if ((queue.state.pushBackoff?.until ?? Infinity) <= now) queue.state = { ...queue.state, pushBackoff: null };
}

/**
 * Decides which reads of a pipeline's call are sent again later, instead of being answered (SPEC L45). The size of a
 * value is unknown until it is read, so one call may return 4 MiB. If 50 slow clients got that much, their unread
 * answers would fill the gateway. A read has no effect, so dropping its result is safe. Pure.
 */
import { bytesRead } from "../../../../src/replica/entries.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Part } from "../../../replica-client/batches.ts";

const bytesOf = (part: Part): number =>
  part.type === "answer" && part.reply.type === "result" ? bytesRead(part.reply.result) : 0;

const isTooLarge = (part: Part): boolean => part.type === "problem" && part.problem.code === "too-large";

/** The mean size of the values that a call has read, or 0. */
export function meanBytes(parts: readonly Part[]): number {
  const sizes = parts.map(bytesOf).filter((bytes) => bytes > 0);
  return sizes.reduce((sum, bytes) => sum + bytes, 0) / Math.max(1, sizes.length);
}

/**
 * @param parts the results of a call's reads.
 * @param room the further bytes that the client may leave unread. The result that exceeds them still passes, so a client
 * that reads gets values of any size.
 * @returns the expected bytes of each postponed read, by its position.
 */
export function postponedReads(parts: readonly Part[], room: number): ReadonlyMap<number, number> {
  const sizes = parts.map(bytesOf);
  // A value that did not fit the replica's reply is probably like those that have filled it.
  const estimate = Math.max(0, ...sizes) || limits.requests.valueBytes / 2;

  const postponed = new Map<number, number>();
  let left = room;
  parts.forEach((part, at) => {
    const bytes = sizes[at] ?? 0;
    // The first read always fits a reply, so its failure is final.
    if (at > 0 && isTooLarge(part)) postponed.set(at, estimate);
    else if (bytes > 0 && left < 0) postponed.set(at, bytes);
    else left -= bytes;
  });
  return postponed;
}

/**
 * Counts the bytes that all WebSockets of a replica have not acknowledged, because unread messages occupy the isolate's
 * memory. Any watch may fill the common part. The reserve is for watches whose clients have just answered a probe.
 *
 * A client can freeze right after that answer. So the watches of one query may hold only as much of the reserve as is
 * still free, which leaves room for the watches of other keys.
 */
import { limits } from "../../../../src/support/limits.ts";
import type { MemoryShare } from "../../../../src/support/memory/memory-budget.ts";
import type { Unacked } from "./watch-window.ts";

export class SharedBuffer {
  readonly #memory: MemoryShare;
  #commonBytes = 0;
  #reserveBytes = 0;
  /** The parts of `#reserveBytes`, by the text of the watches' query. */
  readonly #reserveByQuery = new Map<string, number>();

  constructor(memory: MemoryShare) {
    this.#memory = memory;
  }

  /** Whether the common part is full. */
  get isFull(): boolean {
    return this.#commonBytes >= limits.watches.watchAllUnackedBytes || this.#memory.isExceeded("events");
  }

  hasReserveFor(queryText: string): boolean {
    const allowedBytes = this.#memory.isExceeded("events") ? limits.memory.reservedEventBytes : Infinity;
    const freeBytes = Math.min(limits.watches.watchReserveBytes, allowedBytes) - this.#reserveBytes;
    return (this.#reserveByQuery.get(queryText) ?? 0) < freeBytes;
  }

  /** Notes that one watch's unacknowledged messages have changed. */
  replace(queryText: string, before: readonly Unacked[], after: readonly Unacked[]): void {
    if (before === after) return;
    this.#add(queryText, before, -1);
    this.#add(queryText, after, 1);
    this.#memory.hold("events", this.#commonBytes + this.#reserveBytes);
  }

  #add(queryText: string, messages: readonly Unacked[], sign: 1 | -1): void {
    for (const { size, usesReserve } of messages) {
      if (usesReserve === true) this.#addToReserve(queryText, sign * size);
      else this.#commonBytes += sign * size;
    }
  }

  #addToReserve(queryText: string, bytes: number): void {
    this.#reserveBytes += bytes;
    const held = (this.#reserveByQuery.get(queryText) ?? 0) + bytes;
    if (held === 0) this.#reserveByQuery.delete(queryText);
    else this.#reserveByQuery.set(queryText, held);
  }
}

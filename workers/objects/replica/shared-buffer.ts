/**
 * Counts the bytes that all WebSockets of a replica have not acknowledged, because unread messages occupy the isolate's
 * memory. Any watch may fill the common part. The reserve is for watches whose clients have just answered a probe.
 */
import { limits } from "../../../src/support/limits.ts";
import type { MemoryShare } from "../../../src/support/memory/memory-budget.ts";
import type { Unacked } from "./watch-window.ts";

export class SharedBuffer {
  readonly #memory: MemoryShare;
  #commonBytes = 0;
  #reserveBytes = 0;

  constructor(memory: MemoryShare) {
    this.#memory = memory;
  }

  /** Whether the common part is full. */
  get isFull(): boolean {
    return this.#commonBytes >= limits.watches.watchAllUnackedBytes || this.#memory.isExceeded("events");
  }

  get hasReserve(): boolean {
    if (this.#reserveBytes >= limits.watches.watchReserveBytes) return false;
    return this.#reserveBytes < limits.memory.reservedEventBytes || !this.#memory.isExceeded("events");
  }

  /** Notes that one watch's unacknowledged messages have changed. */
  replace(before: readonly Unacked[], after: readonly Unacked[]): void {
    if (before === after) return;
    this.#add(before, -1);
    this.#add(after, 1);
    this.#memory.hold("events", this.#commonBytes + this.#reserveBytes);
  }

  #add(messages: readonly Unacked[], sign: 1 | -1): void {
    for (const { size, usesReserve } of messages) {
      if (usesReserve === true) this.#reserveBytes += sign * size;
      else this.#commonBytes += sign * size;
    }
  }
}

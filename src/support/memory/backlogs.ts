/**
 * Counts the data that long-lived requests hold in one buffer of the isolate's budget (SPEC L45): what a client has not
 * read yet, or what waits to be processed. A request that the platform cancels never frees its backlog. So each backlog
 * is counted again by a timer of its request, and a sweep forgets those whose timer has stopped.
 */
import { limits } from "../limits.ts";
import type { BufferName, GatewayShare } from "./memory-budget.ts";

interface Timers {
  after(ms: number, then: () => void): () => void;
}

/** A WebSocket, or other data with its size in bytes. Only requests that track it may read its size. */
export interface Backlog {
  readonly bufferedAmount: number;
}

/** One request's view of a backlog. */
export interface BacklogCounter {
  /** Must be called whenever the backlog has grown. */
  count(): void;
  /** True if this backlog is large enough to count, and the backlogs together exceed their room. */
  lacksRoom(): boolean;
  /** Must be called when the request no longer holds the data. */
  end(): void;
}

interface Entry {
  bytes: number;
  /** The requests that track the backlog. */
  holders: number;
  /** False if the backlog was not counted since the last sweep of the budget. */
  isFresh: boolean;
}

export class Backlogs {
  readonly #memory: GatewayShare;
  readonly #buffer: BufferName;
  readonly #entries = new WeakMap<Backlog, Entry>();
  /** The entries that count with more than 0 bytes. */
  readonly #counted = new Set<Entry>();
  #bytes = 0;
  #timesFull = 0;

  constructor(memory: GatewayShare, buffer: BufferName) {
    this.#memory = memory;
    this.#buffer = buffer;
    memory.onSweep(() => this.#sweep());
  }

  /** True if a large backlog finds no room. */
  get isFull(): boolean {
    return !this.hasRoomFor({ bufferedAmount: Infinity });
  }

  /** Increases whenever the backlogs are counted while `isFull` is true. */
  get timesFull(): number {
    return this.#timesFull;
  }

  /**
   * True if the backlog is too small to count, or if the other backlogs leave any room. So one of any size proceeds.
   * @param isLatest true for the latest changes of a watch, for which watchers that are behind must leave room.
   */
  hasRoomFor(backlog: Backlog, isLatest = false): boolean {
    const others = this.#bytes - (this.#entries.get(backlog)?.bytes ?? 0);
    const largePart = isLatest ? 7 / 8 : 3 / 4;
    const part = backlog.bufferedAmount > limits.memory.largeBacklogBytes ? largePart : 1;
    return countedBytes(backlog) === 0 || others < part * this.#memory.roomFor(this.#buffer);
  }

  /** Several requests may track the same backlog. It then counts once, until the last of them ends. */
  track(backlog: Backlog, timers: Timers): BacklogCounter {
    const entry = this.#entries.getOrInsertComputed(backlog, () => ({ bytes: 0, holders: 0, isFresh: true }));
    entry.holders += 1;
    let hasEnded = false;
    let cancelLook: (() => void) | null = null;
    const count = (): void => {
      if (hasEnded) return;
      this.#set(entry, countedBytes(backlog));
      if (this.isFull) this.#timesFull += 1;
      if (entry.bytes === 0 || cancelLook !== null) return;
      cancelLook = timers.after(limits.memory.backlogLookMs, () => {
        cancelLook = null;
        count();
      });
    };
    return {
      count,
      lacksRoom: () => {
        count();
        return entry.bytes > 0 && this.#memory.isExceeded(this.#buffer);
      },
      end: () => {
        if (hasEnded) return;
        hasEnded = true;
        cancelLook?.();
        entry.holders -= 1;
        if (entry.holders === 0) this.#set(entry, 0);
      },
    };
  }

  #set(entry: Entry, bytes: number): void {
    entry.isFresh = true;
    if (bytes === entry.bytes) return;
    this.#bytes += bytes - entry.bytes;
    entry.bytes = bytes;
    if (bytes > 0) this.#counted.add(entry);
    else this.#counted.delete(entry);
    this.#memory.hold(this.#buffer, this.#bytes);
  }

  #sweep(): void {
    for (const entry of this.#counted) {
      if (entry.isFresh) entry.isFresh = false;
      else this.#set(entry, 0);
    }
  }
}

const countedBytes = ({ bufferedAmount }: Backlog): number =>
  bufferedAmount > limits.memory.uncountedBacklogBytes ? bufferedAmount : 0;

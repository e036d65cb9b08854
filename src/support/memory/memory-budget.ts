/**
 * The memory that the large buffers of all replicas in one isolate share. Each replica reports what it holds, and asks
 * whether a buffer must stop growing. The answer differs between the replicas of a namespace, so it may delay work or
 * refuse a command before the log, and must never change what a command does (SPEC L3).
 */
import { limits } from "../limits.ts";

const reserves = {
  commands: "reservedCommandBytes",
  delayedRows: "reservedRowBytes",
  calls: "reservedCallBytes",
  snapshot: "reservedSnapshotBytes",
  backups: "reservedSnapshotBytes",
  events: "reservedEventBytes",
} as const;

type BufferName = keyof typeof reserves;

/** One replica's part of the budget. It refers to no buffer, so it keeps no evicted object in memory. */
export interface MemoryShare {
  /** The id of the replica's Durable Object, which stays the same from one start to the next. */
  readonly object: string | null;
  hold(buffer: BufferName, bytes: number): void;
  /** True if the isolate is short of memory, and this buffer holds more than is reserved for it. */
  isExceeded(buffer: BufferName): boolean;
  /** Reports that the object still exists. The platform gives no notice of an eviction. @param now in ms. */
  renew(now: number): void;
}

/** For a replica or store that shares its memory with no other. Each buffer's own limits still apply. */
export const unshared: MemoryShare = {
  object: null,
  hold: () => undefined,
  isExceeded: () => false,
  renew: () => undefined,
};

interface Account {
  bytes: number;
  renewedAt: number;
  /** Whether `bytes` is part of the total. */
  isCounted: boolean;
}

/**
 * Rows whose writing was delayed are flushed when this fraction of the budget is used. That is before the other buffers
 * reach their limit, because no client notices a flush.
 */
const delayedRowsPart = 3 / 4;
const sweepGapMs = 10_000;

export class MemoryBudget {
  readonly #limitBytes: number;
  readonly #limitCache: (freeBytes: number) => void;
  readonly #accounts = new Map<string, Account>();
  #bytes = 0;
  #sweptAt = 0;

  /** @param limitCache gets the unused bytes after each change, so that a cache can use them. */
  constructor(limitBytes: number, limitCache: (freeBytes: number) => void = () => undefined) {
    this.#limitBytes = limitBytes;
    this.#limitCache = limitCache;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Creates the share of a Durable Object, and releases the share of the object's earlier instance.
   * @param object the object's id.
   */
  share(object: string, now: number): MemoryShare {
    const held: Record<BufferName, number> = {
      commands: 0,
      delayedRows: 0,
      calls: 0,
      snapshot: 0,
      backups: 0,
      events: 0,
    };
    const account: Account = { bytes: 0, renewedAt: now, isCounted: false };
    this.#count(object, account);
    return {
      object,
      hold: (buffer, bytes) => {
        const added = bytes - held[buffer];
        held[buffer] = bytes;
        account.bytes += added;
        if (account.isCounted) this.#add(added);
      },
      isExceeded: (buffer) =>
        this.#bytes > this.#limitBytes * (buffer === "delayedRows" ? delayedRowsPart : 1) &&
        held[buffer] > limits.memory[reserves[buffer]],
      renew: (at) => {
        account.renewedAt = at;
        if (!account.isCounted && !this.#accounts.has(object)) this.#count(object, account);
        // Uses the absolute difference, because the clock may be set back.
        if (Math.abs(at - this.#sweptAt) >= sweepGapMs) this.#sweep(at);
      },
    };
  }

  #add(bytes: number): void {
    this.#bytes += bytes;
    this.#limitCache(this.#limitBytes - this.#bytes);
  }

  #count(object: string, account: Account): void {
    this.#release(object);
    this.#accounts.set(object, account);
    account.isCounted = true;
    this.#add(account.bytes);
  }

  #release(object: string): void {
    const account = this.#accounts.get(object);
    if (account === undefined) return;
    this.#accounts.delete(object);
    account.isCounted = false;
    this.#add(-account.bytes);
  }

  #sweep(now: number): void {
    this.#sweptAt = now;
    for (const [object, { renewedAt }] of this.#accounts) {
      if (Math.abs(now - renewedAt) > limits.memory.memoryShareMs) this.#release(object);
    }
  }
}

/**
 * The memory that the large buffers and caches of one isolate share (SPEC L45). Each replica and the gateway report what
 * their buffers hold, and ask whether a buffer must stop growing. Caches get what the buffers leave.
 *
 * The answer differs between the replicas of a namespace. So it may delay work or refuse a command before the log, and
 * must never change what a command does (SPEC L3).
 */
import { limits } from "../limits.ts";
import { Lru } from "./lru.ts";

const reserves = {
  commands: "reservedCommandBytes",
  delayedRows: "reservedRowBytes",
  calls: "reservedCallBytes",
  snapshot: "reservedSnapshotBytes",
  backups: "reservedSnapshotBytes",
  events: "reservedEventBytes",
  pushes: "reservedPushBytes",
  bodies: "reservedBodyBytes",
  decodedBodies: "reservedGatewayBytes",
  responses: "reservedGatewayBytes",
  unreadMessages: "reservedBacklogBytes",
  streams: "reservedBacklogBytes",
  waitingRequests: "reservedBacklogBytes",
  backupParts: "reservedBacklogBytes",
} as const;

export type BufferName = keyof typeof reserves;

/** The buffers of one replica or gateway. It refers to no buffer, so it keeps no evicted object in memory. */
interface BufferShare {
  hold(buffer: BufferName, bytes: number): void;
  /** The bytes that this buffer may hold: what all other buffers leave, and at least its reserve. */
  roomFor(buffer: BufferName): number;
  /** True if this buffer holds more than its room. */
  isExceeded(buffer: BufferName): boolean;
}

/** One replica's part of the budget. */
export interface MemoryShare extends BufferShare {
  /** The id of the replica's Durable Object, which stays the same from one start to the next. */
  readonly object: string | null;
  /** Reports that the object still exists. The platform gives no notice of an eviction. @param now in ms. */
  renew(now: number): void;
}

/** The gateway's part of the budget. It lasts as long as the isolate. */
export interface GatewayShare extends BufferShare {
  /**
   * A request that the platform cancels never frees what it holds. So a buffer drops such requests at each sweep.
   * @param dropStale gets this machine's clock, in ms.
   */
  onSweep(dropStale: (now: number) => void): void;
}

/** For a replica or store that shares its memory with no other. Each buffer's own limits still apply. */
export const unshared: MemoryShare = {
  object: null,
  hold: () => undefined,
  roomFor: () => Infinity,
  isExceeded: () => false,
  renew: () => undefined,
};

interface Account {
  bytes: number;
  renewedAt: number;
  /** Whether `bytes` is part of the total. */
  isCounted: boolean;
}

interface Cache {
  readonly entries: Pick<Lru<unknown>, "weight" | "shrinkTo">;
  readonly bytesPerWeight: number;
}

const cacheBytes = ({ entries, bytesPerWeight }: Cache): number => entries.weight * bytesPerWeight;

/**
 * These buffers grow only until this fraction of the budget is used, so they never take the room of requests. No client
 * notices that delayed rows are flushed, and the slow clients of streams would fill any room.
 */
const budgetParts: Partial<Record<BufferName, number>> = { delayedRows: 3 / 4, streams: 3 / 4 };

export class MemoryBudget {
  readonly #limitBytes: number;
  readonly #accounts = new Map<string, Account>();
  readonly #caches: Cache[] = [];
  #bytes = 0;
  #sweptAt = 0;
  readonly #sweepListeners: ((now: number) => void)[] = [];
  readonly gateway: GatewayShare = {
    ...this.#createShare({ bytes: 0, renewedAt: 0, isCounted: true }),
    onSweep: (dropStale) => void this.#sweepListeners.push(dropStale),
  };

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** The bytes in all buffers. */
  get bytes(): number {
    return this.#bytes;
  }

  get cachedBytes(): number {
    return this.#caches.reduce((sum, cache) => sum + cacheBytes(cache), 0);
  }

  /** The bytes that all caches together may hold. */
  get cacheRoom(): number {
    return Math.max(this.#limitBytes - this.#bytes, limits.memory.reservedCacheBytes);
  }

  /**
   * Creates a cache that gives way when memory is short. The budget keeps it for ever, so it must not belong to an object.
   * @param bytesPerWeight the most memory that an entry takes for each unit of its weight.
   */
  createCache<Value>(most: number, mostWeight: number, bytesPerWeight: number): Lru<Value> {
    const entries = new Lru<Value>(most, mostWeight, () => this.#shrinkCaches());
    this.#caches.push({ entries, bytesPerWeight });
    return entries;
  }

  /**
   * Creates the share of a Durable Object, and releases the share of the object's earlier instance.
   * @param object the object's id.
   */
  share(object: string, now: number): MemoryShare {
    const account: Account = { bytes: 0, renewedAt: now, isCounted: false };
    this.#count(object, account);
    return {
      ...this.#createShare(account),
      object,
      renew: (at) => {
        account.renewedAt = at;
        if (!account.isCounted && !this.#accounts.has(object)) this.#count(object, account);
        this.sweep(at);
      },
    };
  }

  #createShare(account: Account): BufferShare {
    const held = new Map<BufferName, number>();
    const heldBy = (buffer: BufferName): number => held.get(buffer) ?? 0;
    const roomFor = (buffer: BufferName): number => {
      const limit = this.#limitBytes * (budgetParts[buffer] ?? 1);
      const others = this.#bytes - heldBy(buffer);
      return Math.max(limit - others, limits.memory[reserves[buffer]]);
    };
    return {
      hold: (buffer, bytes) => {
        const added = bytes - heldBy(buffer);
        held.set(buffer, bytes);
        account.bytes += added;
        if (account.isCounted) this.#add(added);
      },
      roomFor,
      isExceeded: (buffer) => heldBy(buffer) > roomFor(buffer),
    };
  }

  #add(bytes: number): void {
    this.#bytes += bytes;
    if (bytes > 0) this.#shrinkCaches();
  }

  /** Takes from the largest cache first, and at most half of it at a time. So a small cache keeps its entries. */
  #shrinkCaches(): void {
    while (this.cachedBytes > this.cacheRoom) {
      const largest = this.#caches.reduce((a, b) => (cacheBytes(b) > cacheBytes(a) ? b : a));
      const excess = Math.ceil((this.cachedBytes - this.cacheRoom) / largest.bytesPerWeight);
      const { weight } = largest.entries;
      largest.entries.shrinkTo(Math.max(weight - excess, weight / 2));
    }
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

  /** Frees what evicted replicas and cancelled requests hold. Does nothing if the last sweep was recent. */
  sweep(now: number): void {
    // Uses the absolute difference, because the clock may be set back.
    if (Math.abs(now - this.#sweptAt) < limits.memory.sweepGapMs) return;
    this.#sweptAt = now;
    for (const dropStale of this.#sweepListeners) dropStale(now);
    for (const [object, { renewedAt }] of this.#accounts) {
      if (Math.abs(now - renewedAt) > limits.memory.memoryShareMs) this.#release(object);
    }
  }
}

/** The budget of this isolate. */
export const isolateBudget: MemoryBudget = new MemoryBudget(limits.memory.isolateBufferBytes);

/**
 * Caches keys and values from the replies of replicas, each with the store's revision. At one revision all replicas
 * have the same state (L2). So a cached entry is valid while its replica is still at that revision. For a moment, the
 * cache answers reads that allow stale data (`local`, `session`) without a call. Upholds R5.
 *
 * For example, `record` stores the key `a` at revision 7. A `local` read right afterwards gets it from `readStale`.
 * Once any reply of that replica has revision 8, the next read of `a` is sent again.
 *
 * A linearizable read never uses the cache: it must wait for a call anyway, and concurrent reads share that call. The
 * cache can be wrong for a namespace that is deleted and refilled within a minute.
 */
import { instant, revision as revisionOf, type Instant, type Revision } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { SteadyTime } from "../../../src/support/timing/steady-time.ts";
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import type { Entry } from "../../../src/store/shared/entry.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import type { MemoryBudget } from "../../../src/support/memory/memory-budget.ts";
import { memoryPart } from "../../context.ts";

type Result = Extract<ClientReply, { type: "result" }>;

/** What a key held at one revision of the store. `entry` is null if the key did not exist. */
interface CachedEntry {
  readonly revision: Revision;
  readonly entry: Entry | null;
  readonly until: Instant;
}

/** The last known revision of a replica. */
interface ReplicaPosition {
  readonly revision: Revision;
  /** The time since which no newer revision was seen. */
  readonly since: Instant;
  /** When the last request that confirmed this revision was sent, or 0. The replica had the revision after that. */
  readonly requestedAt: Instant;
  /** The age of the replica's state, as reported in the reply to that request. */
  readonly ageMs: number | null;
}

export class EntryCache {
  readonly #time = new SteadyTime();
  #clock = 0;
  readonly #entries: Lru<CachedEntry>;
  readonly #positions = new Lru<ReplicaPosition>(limits.gateway.rememberedObjects);

  constructor(budget: MemoryBudget) {
    this.#entries = budget.createCache(limits.gateway.cachedEntries, limits.gateway.cachedEntryBytes, 1);
  }

  /** @param clock this machine's clock. @returns the time to note before a request is sent. */
  now(clock: number): Instant {
    // The platform freezes each request's clock at its last I/O. So a slightly earlier time is no step back.
    if (clock < this.#clock && clock >= this.#clock - limits.gateway.cachedEntryMs) return this.#time.now;
    this.#clock = clock;
    return this.#time.read(instant(clock));
  }

  /**
   * Answers a `local` or `session` read without a call. Null if the entry is not cached, or too old for this read.
   * @param replica its namespace and region. @param now a result of the method `now`.
   */
  readStale(replica: string, request: ClientRequest, now: Instant): Result | null {
    if (request.type !== "read" || request.query.type !== "get") return null;
    const { consistency, query } = request;
    const position = this.#positionOf(replica);
    if (position === null || consistency.type === "linearizable") return null;
    const heldMs = now - position.requestedAt;
    if (heldMs > limits.gateway.cachedEntryMs) return null;
    if (consistency.type === "session" && position.revision < consistency.atLeast) return null;
    const ageMs = position.ageMs === null ? null : position.ageMs + heldMs;
    const maxAgeMs = consistency.type === "local" ? consistency.maxAgeMs : null;
    if (maxAgeMs !== null && (ageMs === null || ageMs > maxAgeMs)) return null;
    const known = this.#entries.get(nameOf(replica, query.key));
    if (known === null || known.revision !== position.revision || known.until <= now) return null;
    return { type: "result", result: { type: "entry", entry: known.entry }, revision: position.revision, ageMs };
  }

  /** Stores a reply. `requestedAt` and `now` are results of the method `now`, from before and after the call. */
  record(replica: string, request: ClientRequest, reply: ClientReply, requestedAt: Instant, now: Instant): void {
    if (reply.type === "outcome") return this.#recordWriteRevision(replica, reply.revision, now);
    if (reply.type === "batch") {
      const newest = reply.replies.reduce(
        (last, one) => ("revision" in one && one.revision > last ? one.revision : last),
        0,
      );
      return this.#recordWriteRevision(replica, revisionOf(newest), now);
    }
    if (reply.type !== "result") return;
    this.#recordReadRevision(replica, reply, requestedAt, now);
    const { result, revision } = reply;
    if (result.type !== "entry" || request.type !== "read" || request.query.type !== "get") return;
    // O11: a key that has moved must not be served.
    if (reply.movedTo !== undefined) return;
    const name = nameOf(replica, request.query.key);
    const { entry } = result;
    const known = { revision, entry, until: instant(now + limits.gateway.cachedEntryLifeMs) };
    this.#entries.set(name, known, name.length + (entry?.value.length ?? 0) + entryOverhead);
  }

  /** Records the revision of an applied write, so that its client gets no older state from this cache. */
  #recordWriteRevision(replica: string, revision: Revision, now: Instant): void {
    const position = this.#positions.get(replica);
    if (position !== null && position.revision >= revision) return;
    this.#positions.set(replica, { revision, since: now, requestedAt: instant(0), ageMs: null });
  }

  /** Records that the replica had this revision at some time after `requestedAt`. */
  #recordReadRevision(replica: string, { revision, ageMs }: Result, requestedAt: Instant, now: Instant): void {
    const position = this.#positions.get(replica);
    if (position === null || position.revision < revision) {
      this.#positions.set(replica, { revision, since: now, requestedAt, ageMs });
    } else if (position.revision === revision) {
      if (position.requestedAt < requestedAt) this.#positions.set(replica, { ...position, requestedAt, ageMs });
    } else if (position.since < requestedAt) {
      // The read was sent after the higher revision was seen, so this replica is behind the one that reported it.
      this.#positions.set(replica, { revision, since: now, requestedAt, ageMs });
    }
  }

  /** Null if the replica's revision is unknown, or if the clock was set back since, which makes its age unknown. */
  #positionOf(replica: string): ReplicaPosition | null {
    const position = this.#positions.get(replica);
    return position === null || position.requestedAt < this.#time.setBackAt ? null : position;
  }
}

/** The approximate memory of an entry in bytes, besides its key and value. */
const entryOverhead = 256;

const nameOf = (replica: string, key: string): string => `${replica} ${key}`;

export const entryCacheOf = memoryPart(({ budget }) => new EntryCache(budget));

/**
 * Holds each read until the store is fresh enough, and then serves or refuses it. Upholds R1-R4, R19, R20 and F6.
 *
 * The problem: a replica's store can lag behind the log without knowing. A "barrier" (Raft's read index) finds out: it
 * asks a majority of the acceptors for the last slot in which they voted. The barrier is met once the store has applied
 * that slot. The store's "age" is the time since it was last known to be current.
 *
 * | A read that is | Needs no barrier if                                                         |
 * | -------------- | --------------------------------------------------------------------------- |
 * | `linearizable` | its gateway has had one run for it in advance                               |
 * | `session`      | the store has the revision that the client has seen                         |
 * | `local`        | it has no `max-age`, or the store's age is within it                        |
 *
 * A read of a past revision needs none either. All others join a barrier (`ask`). After each event, the replica calls
 * `startBarriers`, `serveReady` and `expire`. Its own tasks wait for barriers here, too.
 */
import { instant, type Instant } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Store } from "../../store/store.ts";
import { replyIsFull, type Batches } from "../batches.ts";
import { bytesRead } from "../entries.ts";
import type { Applier } from "../writes/applier.ts";
import { replyOverQuota, type OverQuota } from "../writes/quota.ts";
import type { Barriers, Completed } from "./barriers.ts";
import type { TtlWaits, TimedReader } from "./ttl-waits.ts";
import { RequestPacing } from "../consensus/request-pacing.ts";
import type { Expiry } from "../timers/expiry.ts";
import type { JobTimers } from "../jobs/job-timers.ts";
import type { Leadership } from "../consensus/leadership.ts";
import type { Failure, ReadRequest } from "../messages.ts";
import { maxAgeOf } from "./max-age.ts";
import { withoutMovedKeys } from "./moved-keys.ts";
import { answer, answerIfSmall } from "./query.ts";
import { readIndexOf } from "../read-index.ts";
import type { Step } from "../step.ts";

export interface ClientReader extends TimedReader {
  readonly type: "client";
  readonly handle: number;
  readonly request: ReadRequest | OverQuota;
  /** True if the read has joined a barrier that was already under way. That barrier may turn out too old for it. */
  readonly joinedLate?: boolean;
}

/** The places in which readers wait. */
interface Waits {
  readonly barriers: Barriers<Reader>;
  /** After its barrier, a read that covers a key past its ttl waits here until that key is deleted. */
  readonly ttlWaits: TtlWaits<ClientReader>;
}

/** A request that waits for a barrier. */
export type Reader =
  | ClientReader
  /** Finds the leader: the acceptors' answers tell whose ballot they have promised. */
  | { readonly type: "locate" }
  /** Brings the state up to date before leases are ended. */
  | { readonly type: "expiry" }
  /** Brings the state up to date before timers of jobs are fired. */
  | { readonly type: "timers"; readonly timers: Pick<JobTimers, "confirmed" | "postponed"> }
  /** Only runs a barrier, so that the replica learns new slots even if no peer sends them. Nothing waits for its end. */
  | { readonly type: "refresh" };

const farBehind = "this replica was away and is fetching what it missed. Another one can answer";
const stillExpiring = "the expired keys that this read covers are not deleted yet";
const halfLoaded = "this replica is loading a snapshot from a peer. Another one can answer";

export class Readers {
  readonly #store: Store;
  readonly #applier: Applier;
  readonly #barriers: Barriers<Reader>;
  readonly #ttlWaits: TtlWaits<ClientReader>;
  readonly #leadership: Leadership;
  readonly #expiry: Expiry;
  readonly #batches: Batches;
  /** Readers that wait while the replica searches for its acceptors. */
  #aside: readonly Reader[] = [];
  /** When that search began. */
  #asideAt = instant(0);
  /** Under load, it delays a barrier a little, so that more reads share it. */
  readonly #pacing = new RequestPacing(limits.log.barrierGapMs);
  /** True if the last barrier has failed, or has taken at least `slowMs`. */
  #wasSlow = false;

  constructor(
    store: Store,
    applier: Applier,
    { barriers, ttlWaits }: Waits,
    leadership: Leadership,
    expiry: Expiry,
    batches: Batches,
  ) {
    this.#store = store;
    this.#applier = applier;
    this.#barriers = barriers;
    this.#ttlWaits = ttlWaits;
    this.#leadership = leadership;
    this.#expiry = expiry;
    this.#batches = batches;
  }

  // --- a read arrives ---

  /**
   * Serves a client's read: at once if the store is fresh enough, otherwise after a barrier.
   *
   * A write that seems to exceed the storage quota (`OverQuota`) comes here too. This replica may have missed a
   * deletion, a higher quota or an earlier attempt of that write. So the write is refused only after a barrier (O4).
   * @param mayBeElsewhere true if the namespace may have moved to other regions, so this store gets no updates (M22).
   */
  ask(step: Step, handle: number, request: ReadRequest | OverQuota, mayBeElsewhere = false): void {
    if (this.#store.loading) return this.#fail(step, handle, "catching-up", halfLoaded);
    if (request.type === "read" && !mayBeElsewhere && this.#freshEnough(step.now, request))
      return this.#serve(step, handle, request);

    if (this.#barriers.readers + this.#ttlWaits.size >= limits.log.waitingReads) {
      return this.#fail(step, handle, "overloaded", "too many reads are waiting at this replica");
    }

    const reader = { type: "client", handle, request, until: instant(step.now + limits.log.readMs) } as const;
    if (!mayBeElsewhere && this.#hasHadBarrier(step.now, request)) return this.#serveAfterBarrier(step, reader);
    if (!mayBeElsewhere && this.#joinRunningBarrier(step, reader)) return;
    this.#pacing.requestArrived(step);
    this.#barriers.join(reader);
  }

  /**
   * While a gateway checks a read's API token, it can already have this replica run a barrier. The read then carries
   * the barrier's slot as `readIndex`, and needs no second one (R20). But the replica may have restarted in between,
   * with other rows. Its age is then null until it has met a new barrier, so the index does not count.
   */
  #hasHadBarrier(now: Instant, request: ReadRequest | OverQuota): boolean {
    const readIndex = request.type === "read" ? readIndexOf(request) : undefined;
    return readIndex !== undefined && readIndex <= this.#store.appliedSlot && this.#applier.ageAt(now) !== null;
  }

  /**
   * R19: lets a read that accepts an old state share the barrier that is under way. Otherwise each read that arrives
   * during the round trip would cause a further barrier.
   * @returns false if the read needs a barrier of its own.
   */
  #joinRunningBarrier(step: Step, reader: ClientReader): boolean {
    const { slowMs } = limits.log;
    const maxAgeMs = maxAgeOf(reader.request);
    if (maxAgeMs === null || maxAgeMs < slowMs) return false;
    // If barriers are slow now, this one may be older than `max-age` when it ends. The read would then wait twice.
    if (this.#wasSlow) return false;
    return this.#barriers.follow({ ...reader, joinedLate: true }, step.now - slowMs);
  }

  #freshEnough(now: Instant, { consistency, query }: ReadRequest): boolean {
    // A read at a past revision, such as a later page of a list, needs no fresher state.
    const past = query.type === "list" ? query.revision : query.type === "range" ? query.range.revision : null;
    if (past !== null && past <= this.#store.revision) return true;
    switch (consistency.type) {
      case "linearizable":
        return false;
      case "session":
        return this.#store.revision >= consistency.atLeast;
      case "local":
        return consistency.maxAgeMs === null || (this.#applier.ageAt(now) ?? Infinity) <= consistency.maxAgeMs;
    }
  }

  #serve(step: Step, handle: number, { query, consistency }: ReadRequest): void {
    // The store's newest rows may not be durable yet, so a restart could undo what the client saw. `restsOnRows` delays
    // the reply until they are (D1). What a linearizable read sees is already durable at the acceptors.
    if (consistency.type !== "linearizable") step.restsOnRows = true;

    // A client's batch of reads may ask for a thousand large values. Those that cannot fit into its reply are not read.
    const room = this.#batches.remainingRoom(handle);
    if (room !== null && query.type === "get" && this.#store.hasLongerValue(query.key, room))
      return this.#fail(step, handle, "too-large", replyIsFull);

    // All reads of one event share a budget of keys. Once it is spent, only small reads are served.
    const { revision, examined } = this.#store;
    const result =
      step.examinedByReads < limits.store.readKeysPerEvent
        ? answer(this.#store, query, step.logNow)
        : answerIfSmall(this.#store, query, step.logNow);
    if (result === null) {
      return this.#fail(step, handle, "overloaded", "too many reads of large ranges are waiting at this replica");
    }

    // Keys that have moved to another namespace are outdated here, and are left out (O11).
    const shown = withoutMovedKeys(this.#store, query, result, (further) => answer(this.#store, further, step.logNow));
    step.examinedByReads += this.#store.examined - examined;

    if (!this.#batches.admitResult(handle, bytesRead(shown.result)))
      return this.#fail(step, handle, "too-large", replyIsFull);
    step.reply(handle, { type: "result", ...shown, revision, ageMs: this.#applier.ageAt(step.now) });
    step.readBytes += bytesRead(result);
  }

  // --- starting barriers ---

  onTimer(lateMs: number): void {
    this.#pacing.timerFired(lateMs);
  }

  /**
   * M22: starts a barrier if the store is empty, because the replica may have lost its rows. Reads that need no barrier
   * would never reveal the loss, unless a peer sends new slots.
   */
  confirmIfEmpty({ now }: Step): void {
    const isUnconfirmed = this.#store.appliedSlot === 0 && this.#applier.ageAt(now) === null;
    if (isUnconfirmed && this.#barriers.readers === 0) this.#barriers.join({ type: "refresh" });
  }

  /** Asks further acceptors where a running barrier needs them. Starts one for all waiting readers, if it may. */
  startBarriers(step: Step): void {
    // These reads have waited for the deletion of expired keys, and now need another barrier.
    for (const reader of this.#ttlWaits.takeReady(step)) {
      if (step.now < reader.until) this.#barriers.join(reader);
      else this.#fail(step, reader.handle, "overloaded", stillExpiring);
    }

    this.#barriers.askOthers(step, this.#store.appliedSlot);
    this.#barriers.askAboutOpenSlots(step, this.#store.appliedSlot);

    const { waiting, unanswered } = this.#barriers;
    if (waiting === 0 || !this.#pacing.maySend(step, unanswered)) return;
    this.#barriers.start(step, this.#store.appliedSlot);
    this.#pacing.callSent(step.now);
  }

  // --- a barrier is met ---

  /**
   * Serves all readers whose barrier is met.
   * @param othersMayHelp true if a peer may have the slots that this replica lacks. A client for which it is far behind
   * is then sent elsewhere. Otherwise clients keep waiting, because only their barriers make it ask the acceptors.
   */
  serveReady(step: Step, othersMayHelp: boolean): void {
    if (this.#store.loading) {
      const clients = this.#barriers.drop((reader) => reader.type === "client");
      return this.#failAll(step, clients, "catching-up", halfLoaded);
    }

    for (const { readers, startedAt } of this.#barriers.met(this.#store.appliedSlot)) {
      this.#applier.confirm(startedAt);
      this.#wasSlow = step.now - startedAt >= limits.log.slowMs;
      this.#pacing.callAnswered(step.now, step.now - startedAt);
      this.#expiry.progressed();
      for (const reader of readers) this.#onBarrierMet(step, reader);
    }

    if (othersMayHelp) this.#sendElsewhere(step);
  }

  #onBarrierMet(step: Step, reader: Reader): void {
    if (reader.type === "expiry") return this.#expiry.confirmed();
    if (reader.type === "timers") return reader.timers.confirmed();
    if (reader.type !== "client") return;

    // The replies of one event are all in memory together. If they are too large, the reader waits for the next barrier
    // (L17). The exception is a client's batch that has some results already: their memory is freed only when it ends.
    if (step.readBytes >= limits.memory.readBytesPerEvent && !this.#batches.hasResults(reader.handle)) {
      this.#barriers.join(reader);
      return step.wakeBy(step.now);
    }
    this.#serveAfterBarrier(step, reader);
  }

  #serveAfterBarrier(step: Step, reader: ClientReader): void {
    const { handle, request } = reader;
    if (request.type === "over-quota") return step.reply(handle, replyOverQuota(this.#store, request));

    // A barrier that had started before the read arrived may be too old for it. The read then needs one of its own.
    if (reader.joinedLate === true && !this.#freshEnough(step.now, request)) {
      this.#barriers.join({ ...reader, joinedLate: false });
      return step.wakeBy(step.now);
    }

    const { consistency } = request;
    if (consistency.type === "linearizable" && this.#ttlWaits.hold(step, reader, request.query)) return;
    if (consistency.type === "session" && this.#store.revision < consistency.atLeast) {
      const detail = `at-least=${consistency.atLeast}, but the store is at revision ${this.#store.revision}`;
      return this.#fail(step, handle, "revision-in-future", detail);
    }
    this.#serve(step, handle, request);
  }

  /** Refuses reads for which this replica is too far behind, so that the gateway asks another replica. */
  #sendElsewhere(step: Step): void {
    const farthestTarget = this.#store.appliedSlot + limits.log.readBehindSlots;
    const clients = this.#barriers.drop((reader, target) => reader.type === "client" && (target ?? 0) > farthestTarget);
    this.#failAll(step, clients, "catching-up", farBehind);
  }

  // --- a replica that does not know its acceptors must search for them before any barrier ---

  /**
   * Called when a search begins. It may find that the namespace was never written. That answer holds only for the reads
   * that have arrived before the search, so these are set aside from later ones (R2).
   */
  setAside(now: Instant): void {
    this.#asideAt = now;
    this.#aside = this.#barriers.takeWaiting();
  }

  #takeAside(): readonly Reader[] {
    const aside = this.#aside;
    this.#aside = [];
    return aside;
  }

  /** Adds the readers that were set aside to the next barrier. Called when the acceptor set has become known or has changed. */
  rejoin(): void {
    for (const reader of this.#takeAside()) this.#barriers.join(reader);
  }

  /**
   * The search has found that nothing was ever written in this namespace. A read does not initialize it (F6), so the
   * readers that were set aside get the empty store.
   */
  serveUninitialized(step: Step): void {
    this.#applier.confirm(this.#asideAt);
    for (const reader of this.#takeAside()) this.#onBarrierMet(step, reader);
  }

  /** The search has failed, and so do the readers that were set aside. */
  failAside(step: Step, failure: Failure, detail: string): void {
    this.#failAll(step, this.#takeAside(), failure, detail);
  }

  // --- failures ---

  /** Fails the readers of a barrier that has reached no majority. */
  barrierFailed(step: Step, barrier: Completed<Reader>): void {
    this.#wasSlow = true;
    this.#failAll(step, barrier.readers, "no-quorum", "no majority of acceptors answered");
  }

  failEverybody(step: Step, failure: Failure, detail: string): void {
    const everybody = this.#barriers.drop(() => true);
    this.#failAll(step, [...this.#takeAside(), ...this.#ttlWaits.takeAll(), ...everybody], failure, detail);
  }

  /** Ends reads that have waited too long, and sets the next time to check. */
  expire(step: Step): void {
    const over = this.#barriers.drop((reader) => reader.type === "client" && reader.until <= step.now);
    for (const reader of over) {
      // A read that comes from `TtlWaits` has had its majority, so its time has gone into the deletion of expired keys.
      const hasWaitedForTtl = "heldAt" in reader;
      if (hasWaitedForTtl) this.#fail(step, reader.handle, "overloaded", stillExpiring);
      else this.#failAll(step, [reader], "no-quorum", "no majority of acceptors answered in time");
    }
    // While the store loads a snapshot, only the replica's own tasks wait here. They have no time limit.
    if (this.#barriers.readers > 0 && !this.#store.loading) step.wakeBy(step.now + limits.log.readMs);
  }

  #fail(step: Step, handle: number, failure: Failure, detail: string): void {
    step.reply(handle, { type: "failed", failure, outcome: "not-applied", detail });
  }

  #failAll(step: Step, readers: readonly Reader[], failure: Failure, detail: string): void {
    for (const reader of readers) {
      switch (reader.type) {
        case "client": {
          const { request } = reader;
          // A `local` read has not asked for a majority, only for a young state. So that is what its error names.
          const isLocal = request.type === "read" && request.consistency.type === "local";
          this.#fail(step, reader.handle, isLocal && failure === "no-quorum" ? "too-stale" : failure, detail);
          break;
        }
        case "expiry":
          this.#expiry.postponed(step.now);
          break;
        case "timers":
          reader.timers.postponed(step.now);
          break;
        case "locate":
          this.#leadership.asFollower.notLocated(step);
          break;
        case "refresh":
          // Nobody is told. The next request that needs a fresh state starts another barrier.
          break;
      }
    }
  }
}

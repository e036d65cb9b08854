/**
 * Fetches chosen values that this replica has missed from its peers, one page at a time. If a peer no longer has them,
 * it loads a snapshot. Applies nothing itself. Upholds L6, L7 and L27.
 */
import { nextSlot, type Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Store } from "../../store/store.ts";
import type { Log } from "../consensus/log.ts";
import { newCheckedSnapshot, type PeerReply } from "../messages.ts";
import type { Peers } from "./peers.ts";
import type { Calls, Purpose, Step } from "../step.ts";

export class CatchUp {
  readonly #calls: Calls;
  readonly #log: Log;
  readonly #peers: Peers;
  readonly #store: Store;
  #source: string | null = null;
  /** The snapshot that is being loaded. `before` is the applied slot from before the load. */
  #loading: { readonly id: string; readonly before: Slot } | null = null;
  /** Peers that could not help since the last success. */
  readonly #tried = new Set<string>();
  #exhausted = false;
  #notBefore = 0;

  constructor(calls: Calls, log: Log, peers: Peers, store: Store) {
    this.#calls = calls;
    this.#log = log;
    this.#peers = peers;
    this.#store = store;
  }

  /** True if every peer was asked since the last success and none could help. */
  get exhausted(): boolean {
    return this.#exhausted;
  }

  get isFetching(): boolean {
    return this.#source !== null;
  }

  /** Begins to fetch, unless a fetch is in progress. @param from a peer that is known to be ahead, or null. */
  want(step: Step, from: string | null): void {
    if (this.#source !== null) return;
    if (step.now < this.#notBefore) return step.wakeBy(this.#notBefore);
    const region = from !== null && !this.#tried.has(from) ? from : this.#peers.best(this.#tried);
    if (region === null) {
      // No peer could help. The next attempt follows after a pause, if it is still necessary.
      this.#tried.clear();
      this.#exhausted = true;
      this.#notBefore = step.now + limits.log.gossipMs;
      return step.wakeBy(this.#notBefore);
    }
    const { reload } = this.#store;
    if (reload === null) return this.#ask(step, region);
    // L14: after a rollback to an older release, version 0.2.0 passes on outdated keys. Two replicas with such keys
    // would outvote a correct replica. So this replica asks for rows that were checked for a rollback.
    const takesAnyRows = reload.reason === "requested" || this.#peers.runsFirstVersion(region);
    this.#page(step, region, takesAnyRows ? null : newCheckedSnapshot, null);
  }

  #ask(step: Step, region: string): void {
    this.#source = region;
    const message = { type: "catch-up", from: nextSlot(this.#store.appliedSlot) } as const;
    this.#calls.send(step, { type: "catch-up", region }, { kind: "replica", region }, message, limits.log.callMs);
  }

  #page(step: Step, region: string, id: string | null, cursor: string | null): void {
    this.#source = region;
    const { reload } = this.#store;
    this.#calls.send(
      step,
      { type: "snapshot", region },
      { kind: "replica", region },
      { type: "snapshot", id, cursor, acceptsGaps: true, ...(reload !== null && { atLeast: reload.slot }) },
      2 * limits.log.callMs,
    );
  }

  #succeeded(): void {
    this.#tried.clear();
    this.#exhausted = false;
  }

  #failed(region: string): void {
    this.#tried.add(region);
    this.#source = null;
    this.#loading = null;
    if (!this.#store.loading) return;
    // L5, L7: an incomplete snapshot does not count. The previous state is restored.
    this.#store.abandonLoad();
    this.#log.skipTo(this.#store.appliedSlot);
  }

  /**
   * Handles the answer to a `catch-up` call. The values go to the log. The caller applies them and calls `want` again
   * if it is still behind.
   */
  entriesAnswered(step: Step, purpose: Purpose & { readonly type: "catch-up" }, reply: PeerReply | null): void {
    if (this.#source !== purpose.region) return;
    if (reply?.type === "entries" && reply.entries.length > 0) {
      this.#source = null;
      this.#succeeded();
      this.#peers.observe(purpose.region, reply.applied, null);
      for (const entry of reply.entries) this.#log.learn(entry, this.#store.appliedSlot);
    } else if (reply?.type === "gone") this.#page(step, purpose.region, null, null);
    else this.#failed(purpose.region);
  }

  /**
   * L27: deletes the old rows to make room for the snapshot, but only if a majority of replicas without this one has
   * applied more. Otherwise the rows are still needed: the acceptors may have deleted votes, relying on this copy.
   * If the load then fails, the replica is empty until its next try, and a `local` read may miss existing keys.
   */
  #makeRoom(before: Slot): void {
    if (this.#peers.isOutrun(before)) this.#store.makeRoom();
    else this.#peers.informAll();
  }

  /** Handles the answer to a `snapshot` call. @returns true when the snapshot is complete. */
  pageAnswered(step: Step, purpose: Purpose & { readonly type: "snapshot" }, reply: PeerReply | null): boolean {
    if (this.#source !== purpose.region) return false;
    if (reply?.type !== "snapshot-page" || (this.#loading !== null && reply.id !== this.#loading.id)) {
      this.#failed(purpose.region);
      return false;
    }
    if (this.#loading === null) {
      // L5, L14: an older snapshot is refused, because this replica has reported its slots as durable.
      if (reply.slot < (this.#store.reload?.slot ?? nextSlot(this.#store.appliedSlot))) {
        this.#failed(purpose.region);
        return false;
      }
      this.#loading = { id: reply.id, before: this.#store.appliedSlot };
      this.#store.beginLoad();
    }
    if (this.#store.needsRoom) this.#makeRoom(this.#loading.before);
    if (this.#store.loadPage(reply.rows) !== null) {
      this.#failed(purpose.region);
      return false;
    }
    if (reply.next !== null) {
      this.#page(step, purpose.region, reply.id, reply.next);
      return false;
    }
    if (this.#store.endLoad() !== null) {
      this.#failed(purpose.region);
      return false;
    }
    this.#loading = null;
    this.#source = null;
    this.#succeeded();
    this.#log.skipTo(this.#store.appliedSlot);
    return true;
  }
}

/**
 * One Watch stream of a client. It answers creations and cancellations in the order of their requests, because
 * clients match them by that order. It writes only while the client reads.
 *
 * A cancellation is answered without asking Synod. So its `header.revision` is the newest revision that the bridge has
 * seen, which can be below the store's. A `progress_request` costs one linearizable read.
 */
import type { Stream } from "../calls.ts";
import { failing } from "../errors.ts";
import { Delivery } from "./delivery.ts";
import { watchLimits } from "./limits.ts";
import type { CreateRequest, WatchRequest, WatchResponse } from "./messages.ts";
import { scopeOf } from "./scope.ts";
import type { Sharing } from "./sharing.ts";
import { isDenial, isPassing } from "./source.ts";
import { BridgeWatch } from "./watch.ts";

export type WatchStream = Stream<WatchRequest, WatchResponse>;

/** A request whose response is queued behind earlier ones. `respond` is null until Synod has answered. */
interface Unanswered {
  respond: (() => readonly WatchResponse[]) | null;
}

export class ClientStream {
  readonly #stream: WatchStream;
  readonly #sharing: Sharing;
  readonly #delivery: Delivery;
  readonly #failed: (error: unknown) => void;
  readonly #watches = new Map<string, BridgeWatch>();
  readonly #unanswered: Unanswered[] = [];
  readonly #notifier: NodeJS.Timeout;
  #nextId = 0;
  #isWriting = false;
  #isClosed = false;
  #continueReading: (() => void) | null = null;

  /** @param failed is called with the error that ends the stream, and must call `close`. */
  constructor(stream: WatchStream, sharing: Sharing, failed: (error: unknown) => void) {
    this.#stream = stream;
    this.#sharing = sharing;
    this.#failed = failed;
    this.#delivery = new Delivery(sharing, { wake: () => this.#wake(), ended: (watch) => this.#end(watch), failed });
    this.#notifier = setInterval(() => this.#delivery.notify(), watchLimits.notifyMs);
    this.#read().catch(failed);
  }

  close(): void {
    this.#isClosed = true;
    clearInterval(this.#notifier);
    for (const watch of this.#watches.values()) this.#end(watch);
    this.#continueReading?.();
  }

  /** Handles the client's requests. The watches keep running after the client has sent its last request. */
  async #read(): Promise<void> {
    for await (const request of this.#stream.requests) {
      if (this.#unanswered.length >= watchLimits.unanswered && !this.#isClosed) {
        await new Promise<void>((resolve) => (this.#continueReading = resolve));
      }
      if (this.#isClosed) return;
      if (request.create_request !== undefined) this.#create(request.create_request);
      else if (request.cancel_request !== undefined) this.#cancel(request.cancel_request.watch_id ?? "0");
      else if (request.progress_request !== undefined) this.#requestProgress();
      this.#wake();
    }
  }

  #create(request: CreateRequest): void {
    const unanswered: Unanswered = { respond: null };
    this.#unanswered.push(unanswered);
    const watch = this.#watchFor(request);
    this.#admit(watch).then((respond) => {
      unanswered.respond = respond;
      this.#wake();
    }, this.#failed);
  }

  /** @returns a new watch with its id, or the reason for refusing it. */
  #watchFor(request: CreateRequest): BridgeWatch | string {
    const scope = scopeOf(request);
    let id = request.watch_id ?? "0";
    if (scope.end <= scope.key) return "mvcc: watcher range is empty";
    if (id !== "0" && this.#watches.has(id)) return "mvcc: duplicate watch ID provided on the WatchStream";
    if (this.#watches.size >= watchLimits.watches) {
      return `etcdserver: one stream has at most ${watchLimits.watches} watches`;
    }
    if (id === "0") {
      do id = String(this.#nextId++);
      while (this.#watches.has(id));
    }
    const watch = new BridgeWatch(id, scope, request, (changed, hasEvents) =>
      this.#delivery.changed(changed, hasEvents),
    );
    this.#watches.set(id, watch);
    return watch;
  }

  /**
   * Subscribes a new watch. During an outage it retries, and fails the stream only if no other watch is running,
   * because an error would end those watches too (SPEC I16).
   */
  async #admit(watch: BridgeWatch | string): Promise<Unanswered["respond"]> {
    const giveUp = (): void => {
      if (this.#delivery.isEmpty) this.#failed(failing.timedOut());
    };
    const timer = setInterval(giveUp, watchLimits.createMs);
    try {
      while (!this.#isClosed) {
        try {
          const now = await this.#sharing.revision();
          if (typeof watch === "string") return this.#refusal(watch, watch);
          const reason = await this.#subscribe(watch, now);
          return reason === null ? () => this.#start(watch, now) : this.#refusal(watch, reason);
        } catch (error) {
          if (isDenial(error)) return this.#refusal(watch, error.message);
          if (!isPassing(error)) throw error;
        }
      }
      return null;
    } finally {
      clearInterval(timer);
    }
  }

  async #subscribe(watch: BridgeWatch, now: number): Promise<string | null> {
    if (watch.state === "ended") return null;
    const start = Number(watch.request.start_revision ?? 0);
    watch.next = start === 0 ? now + 1 : Math.min(Math.max(1, start), Number.MAX_SAFE_INTEGER);
    watch.needsHistory = watch.next <= now;
    return this.#sharing.subscribe(watch, now);
  }

  #start(watch: BridgeWatch, now: number): readonly WatchResponse[] {
    if (watch.state === "new") {
      watch.state = "running";
      this.#delivery.add(watch, now);
    }
    return [{ header: this.#sharing.header(now), watch_id: watch.id, created: true }];
  }

  #refusal(watch: BridgeWatch | string, reason: string): Unanswered["respond"] {
    if (typeof watch !== "string") this.#end(watch);
    const header = this.#sharing.header(this.#sharing.known);
    return () => [{ header, watch_id: "-1", created: true, canceled: true, cancel_reason: reason }];
  }

  #cancel(id: string): void {
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#end(watch);
    const respond = () => [{ header: this.#sharing.header(this.#sharing.known), watch_id: id, canceled: true }];
    this.#unanswered.push({ respond });
  }

  /** Queued like other requests, so that the progress response covers the watches that earlier requests create. */
  #requestProgress(): void {
    const respond = (): readonly WatchResponse[] => {
      this.#delivery.requestProgress();
      return [];
    };
    this.#unanswered.push({ respond });
  }

  #end(watch: BridgeWatch): void {
    watch.state = "ended";
    if (this.#watches.get(watch.id) === watch) this.#watches.delete(watch.id);
    this.#delivery.remove(watch);
    this.#sharing.unsubscribe(watch);
  }

  #wake(): void {
    if (this.#isWriting) return;
    this.#isWriting = true;
    // Deferred, because `feed.ts` calls `#wake` while it iterates over the watches that it serves.
    queueMicrotask(() => void this.#write().catch(this.#failed));
  }

  async #write(): Promise<void> {
    for (let messages = this.#next(); messages !== null; messages = this.#next()) {
      for (const message of messages) {
        if (!this.#isClosed && !this.#stream.send(message)) await this.#stream.drained();
      }
    }
    this.#isWriting = false;
  }

  #next(): readonly WatchResponse[] | null {
    if (this.#isClosed) return null;
    const respond = this.#unanswered[0]?.respond ?? null;
    if (respond === null) return this.#delivery.next();
    this.#unanswered.shift();
    this.#continueReading?.();
    this.#continueReading = null;
    return respond();
  }
}

/**
 * Decides when a replica's watches get their events. `WatchSockets` reads and sends them. A few sockets are served
 * at the end of each step. Serving many takes long, so a timer does it after the waiting requests have been answered.
 *
 * A watch must hear only of durable changes. The platform holds a message back until the writes before it are durable
 * (D1), but it knows nothing of the executor's buffered rows. So this class has those rows written before it sends.
 */
import { limits } from "../../../../src/support/limits.ts";
import type { EventQuery } from "../../../../src/store/engine/history/events.ts";
import type { ObjectAddress } from "../../../adapters/port.ts";
import type { ReplicaExecutor, Running } from "../replica-executor.ts";
import type { WatchSockets } from "./watch-sockets.ts";

export class WatchPacer {
  readonly #sockets: WatchSockets;
  readonly #executor: ReplicaExecutor;
  /** The slot of the log that was applied when `#sendEvents` last ran, and the time of that run. */
  #sentSlot = 0;
  #sentAt = 0;
  /** When the alarm must wake a replica with sockets, so that it looks for changes that it has missed. */
  #catchUpAt = Date.now() + limits.watches.watchAlarmMs;

  // Each kind of timer is set at most once at a time.
  #hasSendTimer = false;
  #hasRetryTimer = false;
  #hasSaveTimer = false;

  constructor(sockets: WatchSockets, executor: ReplicaExecutor) {
    this.#sockets = sockets;
    this.#executor = executor;
  }

  /** True if there are sockets, and so few that they are served at the end of each step. */
  get sendsEachStep(): boolean {
    return this.#sockets.size > 0 && this.#sockets.size <= limits.watches.watchSocketsNotifiedAtOnce;
  }

  /** Serves the sockets that outlived a restart, before a step can delete history that they still need. */
  onStarted({ store }: Running): void {
    this.#sentSlot = store.appliedSlot;
    while (this.#sockets.sendEvents(store, Date.now()));
  }

  onStepped(running: Running): void {
    if (this.#sockets.size === 0) return;
    this.#executor.setAlarm(this.#catchUpAt);
    this.#retryIfMemoryIsShort(running);

    if (this.#sentSlot === running.store.appliedSlot) return;
    if (this.sendsEachStep) this.#sendEvents(running);
    else this.#sendEventsLater(running, this.#pauseLeftMs());
  }

  onAlarm(): void {
    this.#catchUpAt = Date.now() + limits.watches.watchAlarmMs;
  }

  /** Opens a watch, and sends it the store's revision and its first events. @returns the client's end of the socket. */
  open(running: Running, address: ObjectAddress, query: EventQuery): WebSocket {
    this.#executor.write(running);
    const accept = () => this.#sockets.accept(address, query, running.store, Date.now(), running.core.history);
    // The platform throws if too many sockets are half open. A restart of the object closes them all.
    const [webSocket, hasMore] = this.#executor.runOrRestart("accept", accept);
    if (hasMore) this.#sendEventsLater(running);
    return webSocket;
  }

  /** Continues a watch whose client has acknowledged events, and so has room for more. */
  resume(running: Running, socket: WebSocket): void {
    this.#executor.write(running);
    const hasMore = this.#sockets.sendEventsTo(socket, running.store, Date.now());
    if (hasMore) this.#sendEventsLater(running);
    this.#retryIfMemoryIsShort(running);
  }

  /** Tells a client the position of its watch. That message must follow the events before it, so they cannot wait. */
  answerProgress(running: Running, socket: WebSocket, confirmed: boolean): void {
    if (this.#sentSlot !== running.store.appliedSlot) this.#sendEvents(running);
    this.#sockets.answerProgress(socket, running.store, confirmed);
  }

  /** Makes one pass over all sockets, and sets timers for the work that is left. */
  #sendEvents(running: Running): void {
    const { store, rows } = running;
    this.#sentSlot = store.appliedSlot;
    this.#sentAt = Date.now();

    if (rows.hasBuffered) this.#executor.write(running);
    const hasMore = this.#executor.runOrRestart("send-events", () => this.#sockets.sendEvents(store, Date.now()));

    if (hasMore) this.#sendEventsLater(running);
    this.#retryIfMemoryIsShort(running);
    this.#saveOldPositionsLater();
  }

  #sendEventsLater(running: Running, afterMs = 0): void {
    if (this.#hasSendTimer) return;
    this.#hasSendTimer = true;
    setTimeout(() => {
      this.#hasSendTimer = false;
      this.#sendEvents(running);
    }, afterMs);
  }

  /** The pause between two passes grows with the number of sockets. Meanwhile writes go on, and their events gather. */
  #pauseLeftMs(): number {
    const { sharedWatchRestMs, sharedWatchRepliesPerMs } = limits.watches;
    const pauseMs = Math.min(sharedWatchRestMs, this.#sockets.size / sharedWatchRepliesPerMs);
    return Math.min(pauseMs, Math.max(0, this.#sentAt + pauseMs - Date.now()));
  }

  /** No pass follows by itself when other objects free memory, when sockets close, or when their time is up. */
  #retryIfMemoryIsShort(running: Running): void {
    if (this.#hasRetryTimer || !this.#sockets.lacksMemory) return;
    this.#hasRetryTimer = true;
    setTimeout(() => {
      this.#hasRetryTimer = false;
      running.memory.renew(Date.now());
      this.#sendEvents(running);
    }, limits.memory.memoryRetryMs);
  }

  /** The timer also keeps the object from hibernating before the positions are saved. */
  #saveOldPositionsLater(): void {
    if (this.#hasSaveTimer || !this.#sockets.hasOldPositions) return;
    this.#hasSaveTimer = true;
    setTimeout(() => {
      this.#hasSaveTimer = false;
      this.#sockets.savePositions();
    }, limits.watches.watchPositionMs);
  }
}

/**
 * Decides when each request of a gateway starts (SPEC G70). Called by `fair-scheduler.ts`. Time and timers are inputs.
 *
 * In each turn of its event loop, the runtime reads all requests that have arrived. A call to an object needs several
 * turns. If a crowd started at once, or were refused at once, each turn would take seconds, and all calls would time out
 * at idle objects.
 *
 * So while many requests are open, each turn starts and refuses only a few. The others wait in queues, which take turns.
 * The turns of an idle thread are short, so waits, watches and calls to a distant leader hardly delay other requests.
 */
import { limits } from "../../../src/support/limits.ts";
import { Backlog } from "./backlog.ts";
import { start, WaitingQueue, type Verdict } from "./waiting-queue.ts";

/** A request that wants to start. */
export interface Entrant {
  readonly client: string;
  readonly arrivedAt: number;
  /** Requests of different kinds wait in different queues. Called only while the gateway is busy. */
  kind(): string;
  now(): number;
  /** A timer of this request. The platform cancels it when the request ends, unless `afterwards` keeps that alive. */
  after(ms: number, then: () => void): () => void;
  afterwards(work: Promise<unknown>): void;
}

export class Turns {
  readonly #isShared: (client: string, now: number) => boolean;
  /** The requests that have started since this time, and have no response. */
  #open = { since: -Infinity, count: 0 };
  readonly #backlog = new Backlog();
  #turn = 0;
  /** The requests that have started since the last turn's timer: all, and those of each client that has rivals. */
  #started = 0;
  readonly #startedBy = new Map<string, number>();
  /** In the order in which they are served. */
  readonly #queues = new Map<string, WaitingQueue<Entrant>>();
  /** When the pending timer of the next turn was set. */
  #timerSetAt = -Infinity;
  /** When the pending timer of `#wakeWhenLate` fires. */
  #wakeAt = -Infinity;

  /** @param isShared whether another client is active. */
  constructor(isShared: (client: string, now: number) => boolean) {
    this.#isShared = isShared;
  }

  get isBusy(): boolean {
    return this.#queues.size > 0 || this.#open.count >= limits.gateway.busyRequests;
  }

  admit(entrant: Entrant, now: number): Verdict | Promise<Verdict> {
    if (this.#takePlace(entrant, now)) {
      // The counts include earlier turns until a timer has run. So that timer is set before a request has to wait.
      const usedUpShare = this.#startedBy.get(entrant.client) === limits.gateway.requestsPerTurn;
      const usedUpHalf = this.isBusy && 2 * this.#started >= limits.gateway.startsPerTurn;
      if (usedUpShare || usedUpHalf) this.#setTimer(entrant, now);
      return start;
    }

    // The first request that waits does not rely on the timer of another, which the platform may have cancelled.
    if (this.#queues.size === 0) this.#timerSetAt = -Infinity;
    this.#setTimer(entrant, now);

    const verdict = this.#wait(entrant, now);
    // This request may have to set the timer of a later turn, so it must stay alive if its client disconnects.
    entrant.afterwards(verdict);
    return verdict;
  }

  /** Counts a request that has started. @returns the function to call when it has its response. */
  opened(now: number): () => void {
    // The count begins anew from time to time, because the platform may cancel a request before its response.
    if (now >= this.#open.since + limits.gateway.gatewayMs) this.#open = { since: now, count: 0 };
    const open = this.#open;
    open.count += 1;
    return () => void (open.count -= 1);
  }

  /** Counts a request that has started, and now waits for an object. @param quickestMs see `Backlog`. */
  enterBacklog(entrant: Entrant, quickestMs: number): void {
    this.#backlog.add(entrant, { kind: entrant.kind(), since: entrant.now() }, quickestMs);
  }

  leaveBacklog(entrant: Entrant): void {
    this.#backlog.remove(entrant);
    // A turn that has found the backlog full has started no request that could set the next timer.
    if (this.#queues.size > 0) this.#setTimer(entrant, entrant.now());
  }

  get #isTurnFull(): boolean {
    return this.isBusy && this.#started >= limits.gateway.startsPerTurn;
  }

  /** Counts a start of this request's client in the current turn. @returns false if the turn has no place for it. */
  #takePlace(entrant: Entrant, now: number, waitsSince = entrant.arrivedAt): boolean {
    if (this.#isTurnFull || this.#backlog.isFullFor(entrant)) return false;

    // Beside other clients, each gets only a share of a turn. But that alone must not cause a long wait.
    const { client } = entrant;
    if (now - waitsSince < limits.gateway.turnWaitMs && this.#isShared(client, now)) {
      const own = this.#startedBy.get(client) ?? 0;
      if (own >= limits.gateway.requestsPerTurn) return false;
      this.#startedBy.set(client, own + 1);
    }
    this.#started += 1;
    return true;
  }

  async #wait(entrant: Entrant, now: number): Promise<Verdict> {
    const { promise, resolve } = Promise.withResolvers<Verdict>();
    const queue = this.#queueOf(entrant);
    queue.add(entrant, resolve);
    // Turns refuse the requests whose time is up. This timer is for the case that they cannot keep up, or have ended.
    const cancel = entrant.after(entrant.arrivedAt + limits.gateway.refusedByMs - now, () => resolve(queue.refusal));

    const verdict = await promise;
    cancel();
    // The timer of a turn cannot set the next one. A chain of timers would hold back the clock of its request.
    this.#setTimer(entrant, entrant.now());
    return verdict;
  }

  /** Each client has its own queue. In a crowd, further clients share one, so that other kinds soon get their turn. */
  #queueOf(entrant: Entrant): WaitingQueue<Entrant> {
    const kind = entrant.kind();
    const own = `${kind} ${entrant.client}`;
    // While the shared queue lasts, a client with a new queue would overtake all of it.
    const isCrowded = this.#queues.has(kind) || this.#queues.size >= limits.gateway.clientQueues;
    const name = isCrowded && !this.#queues.has(own) ? kind : own;
    return this.#queues.getOrInsertComputed(name, () => new WaitingQueue());
  }

  #setTimer(entrant: Entrant, now: number): void {
    // A timer that is pending for longer may have been cancelled with its request.
    if (now < this.#timerSetAt + limits.gateway.turnWaitMs) return;
    this.#timerSetAt = now;
    const { promise, resolve } = Promise.withResolvers<void>();
    entrant.afterwards(promise);
    const turn = this.#turn;
    entrant.after(0, () => {
      // If several timers were set in one turn, the first begins the next.
      if (turn === this.#turn) {
        this.#beginTurn(entrant.now());
        if (this.#started === 0 && this.#queues.size > 0) this.#wakeWhenLate(entrant, entrant.now());
      }
      resolve();
    });
  }

  /** If the objects hang and no request arrives, nothing else begins the turn that forgets the backlog. */
  #wakeWhenLate(entrant: Entrant, now: number): void {
    const { lateAt } = this.#backlog;
    if (lateAt === Infinity || now < this.#wakeAt) return;
    this.#wakeAt = lateAt;
    const { promise, resolve } = Promise.withResolvers<void>();
    entrant.afterwards(promise);
    entrant.after(lateAt - now, () => {
      this.#wakeAt = -Infinity;
      if (this.#queues.size > 0) this.#setTimer(entrant, entrant.now());
      resolve();
    });
  }

  #beginTurn(now: number): void {
    this.#turn += 1;
    this.#timerSetAt = -Infinity;
    this.#started = 0;
    this.#startedBy.clear();
    this.#backlog.forgetLate(now);

    this.#refuseOverdue(now);
    this.#startWaiting(now);
  }

  /** A refusal costs half of a success. Early ones and their retries would fill the thread, so each comes late. */
  #refuseOverdue(now: number): void {
    const most = limits.gateway.refusalsPerTurn;
    let refused = 0;
    for (const [name, queue] of this.#queues) {
      while (refused < most && queue.refuseOverdue(now)) refused += 1;
      if (queue.oldest === undefined) this.#queues.delete(name);
      if (refused === most) return;
    }
  }

  #startWaiting(now: number): void {
    for (const [name, queue] of this.#queues) {
      if (this.#isTurnFull) return;
      const next = queue.next(now);
      if (next === undefined || !this.#takePlace(next, now, queue.oldest?.arrivedAt)) continue;
      queue.startNext(now);

      // The queue moves to the end of the order, where this loop finds it again.
      this.#queues.delete(name);
      if (queue.oldest !== undefined) this.#queues.set(name, queue);
    }
  }
}

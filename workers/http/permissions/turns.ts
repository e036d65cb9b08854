/**
 * Decides when each request of a gateway starts (SPEC G70). Called by `fair-scheduler.ts`. Time and timers are inputs.
 *
 * In each turn of its event loop, the runtime reads all requests that have arrived. A call to an object needs several
 * turns. If a crowd started at once, each turn would take seconds, and all calls would time out at idle objects.
 *
 * So while many requests are open, only a few more start in each turn. The others wait in queues, which take turns.
 * The turns of an idle thread are short, so waits, watches and calls to a distant leader hardly delay other requests.
 */
import { limits } from "../../../src/support/limits.ts";

/** A request that wants to start. */
export interface Entrant {
  readonly client: string;
  readonly arrivedAt: number;
  /** Requests of different kinds wait in different queues. Called only if the request must wait. */
  kind(): string;
  now(): number;
  /** A timer of this request. The platform cancels it when the request ends, unless `afterwards` keeps that alive. */
  after(ms: number, then: () => void): () => void;
  afterwards(work: Promise<unknown>): void;
}

/** A refused request has not started, so it has changed nothing. */
export type Verdict = { readonly type: "start" } | { readonly type: "refuse"; readonly retryAfterSeconds: number };

const start: Verdict = { type: "start" };

interface Waiting {
  readonly entrant: Entrant;
  readonly resolve: (verdict: Verdict) => void;
  /** A request whose time is up stays in its queue until a turn finds it. */
  isRefused: boolean;
}

export class Turns {
  readonly #isShared: (client: string, now: number) => boolean;
  /** The requests that have started since this time, and have no response. */
  #open = { since: -Infinity, count: 0 };
  #turn = 0;
  /** The requests that have started since the last turn's timer: all, and those of each client that has rivals. */
  #started = 0;
  readonly #startedBy = new Map<string, number>();
  /** In the order in which they are served. Each has its oldest request first. */
  readonly #queues = new Map<string, Waiting[]>();
  /** When the pending timer of the next turn was set. */
  #timerSetAt = -Infinity;

  /** @param isShared whether another client is active. */
  constructor(isShared: (client: string, now: number) => boolean) {
    this.#isShared = isShared;
  }

  admit(entrant: Entrant, now: number): Verdict | Promise<Verdict> {
    if (this.#takePlace(entrant, now)) {
      // The counts include earlier turns until a timer has run. So that timer is set before a request has to wait.
      const usedUpShare = this.#startedBy.get(entrant.client) === limits.gateway.requestsPerTurn;
      const usedUpHalf = this.#isBusy && 2 * this.#started >= limits.gateway.startsPerTurn;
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

  get #isBusy(): boolean {
    return this.#queues.size > 0 || this.#open.count >= limits.gateway.busyRequests;
  }

  get #isTurnFull(): boolean {
    return this.#isBusy && this.#started >= limits.gateway.startsPerTurn;
  }

  /** Counts a start of this request's client in the current turn. @returns false if the turn has no place for it. */
  #takePlace({ client, arrivedAt }: Entrant, now: number): boolean {
    if (this.#isTurnFull) return false;

    // Beside other clients, each gets only a share of a turn. But that alone must not cause a long wait.
    if (now - arrivedAt < limits.gateway.turnWaitMs && this.#isShared(client, now)) {
      const own = this.#startedBy.get(client) ?? 0;
      if (own >= limits.gateway.requestsPerTurn) return false;
      this.#startedBy.set(client, own + 1);
    }
    this.#started += 1;
    return true;
  }

  /** A refusal costs a third of a success. Early ones and their retries would fill the thread, so each comes late. */
  async #wait(entrant: Entrant, now: number): Promise<Verdict> {
    const { promise, resolve } = Promise.withResolvers<Verdict>();
    const waiting: Waiting = { entrant, resolve, isRefused: false };
    const queue = this.#queueOf(entrant);
    queue.push(waiting);
    const cancel = entrant.after(entrant.arrivedAt + limits.gateway.startWaitMs - now, () => refuse(waiting, queue));

    const verdict = await promise;
    cancel();
    // The timer of a turn cannot set the next one. A chain of timers would hold back the clock of its request.
    this.#setTimer(entrant, entrant.now());
    return verdict;
  }

  /** Each client has its own queue. In a crowd, further clients share one, so that other kinds soon get their turn. */
  #queueOf(entrant: Entrant): Waiting[] {
    const kind = entrant.kind();
    const own = `${kind} ${entrant.client}`;
    // While the shared queue lasts, a client with a new queue would overtake all of it.
    const isCrowded = this.#queues.has(kind) || this.#queues.size >= limits.gateway.clientQueues;
    const name = isCrowded && !this.#queues.has(own) ? kind : own;
    const queue = this.#queues.get(name) ?? [];
    this.#queues.set(name, queue);
    return queue;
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
      if (turn === this.#turn) this.#beginTurn(entrant.now());
      resolve();
    });
  }

  #beginTurn(now: number): void {
    this.#turn += 1;
    this.#timerSetAt = -Infinity;
    this.#started = 0;
    this.#startedBy.clear();

    for (const [name, queue] of this.#queues) {
      if (this.#isTurnFull) return;
      while (queue[0]?.isRefused === true) queue.shift();

      const oldest = queue[0]?.entrant;
      if (oldest !== undefined) {
        if (!this.#takePlace(oldest, now)) continue;
        // The runtime does not tell when a client closes its connection. The newest request's client is still there.
        const isFarBehind = now - oldest.arrivedAt >= limits.gateway.newestFirstMs;
        (isFarBehind ? queue.pop() : queue.shift())?.resolve(start);
      }

      // The queue moves to the end of the order, where this loop finds it again.
      this.#queues.delete(name);
      if (queue.length > 0) this.#queues.set(name, queue);
    }
  }
}

/** The longer the queue is, the later the client should return. */
function refuse(waiting: Waiting, queue: readonly Waiting[]): void {
  const seconds = Math.ceil(queue.length / limits.gateway.waitingPerRetrySecond);
  waiting.isRefused = true;
  waiting.resolve({ type: "refuse", retryAfterSeconds: Math.min(seconds, limits.gateway.retryAfterMaxSeconds) });
}

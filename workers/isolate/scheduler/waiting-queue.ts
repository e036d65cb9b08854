/** One queue of requests that wait for their start: its order, and its refusals. Called by `turns.ts` (SPEC G70). */
import { limits } from "../../../src/support/limits.ts";

/** A refused request has not started, so it has changed nothing. */
export type Verdict = { readonly type: "start" } | { readonly type: "refuse"; readonly retryAfterSeconds: number };

export const start: Verdict = { type: "start" };

interface Waiting<Request> {
  readonly request: Request;
  /** A second call changes nothing. */
  readonly resolve: (verdict: Verdict) => void;
}

export class WaitingQueue<Request extends { readonly arrivedAt: number }> {
  /** The oldest request is first. */
  readonly #waiting: Waiting<Request>[] = [];
  #started = 0;

  /** Undefined if the queue is empty. */
  get oldest(): Request | undefined {
    return this.#waiting[0]?.request;
  }

  add(request: Request, resolve: (verdict: Verdict) => void): void {
    this.#waiting.push({ request, resolve });
  }

  /** The longer the queue is, the later the client should return. */
  get refusal(): Verdict {
    const seconds = Math.max(1, Math.ceil(this.#waiting.length / limits.gateway.waitingPerRetrySecond));
    return { type: "refuse", retryAfterSeconds: Math.min(seconds, limits.gateway.retryAfterMaxSeconds) };
  }

  /** Refuses the oldest request, if its time is up. @returns whether it was. */
  refuseOverdue(now: number): boolean {
    // The own timers of these requests are due, and have usually refused them. So they do not count.
    while (waitOf(this.oldest, now) >= limits.gateway.refusedByMs) this.#refuseOldest();

    if (waitOf(this.oldest, now) < limits.gateway.startWaitMs) return false;
    this.#refuseOldest();
    return true;
  }

  #refuseOldest(): void {
    const { refusal } = this;
    this.#waiting.shift()?.resolve(refusal);
  }

  /** The request that starts next. Undefined if the time of all is up. */
  next(now: number): Request | undefined {
    const request = this.#waiting.at(this.#isFarBehind(now) ? -1 : 0)?.request;
    return waitOf(request, now) < limits.gateway.startWaitMs ? request : undefined;
  }

  startNext(now: number): void {
    (this.#isFarBehind(now) ? this.#waiting.pop() : this.#waiting.shift())?.resolve(start);
    this.#started += 1;
  }

  /** The runtime does not tell when a client closes its connection. But the newest request's client is still there. */
  #isFarBehind(now: number): boolean {
    // After a pause of the process, thousands of requests arrive at once. They look new, but have waited in the kernel.
    const isFlooded = this.#waiting.length > Math.max(limits.gateway.floodRequests, 2 * this.#started);
    return isFlooded || waitOf(this.oldest, now) >= limits.gateway.newestFirstMs;
  }
}

const waitOf = (request: { readonly arrivedAt: number } | undefined, now: number): number =>
  now - (request?.arrivedAt ?? now);

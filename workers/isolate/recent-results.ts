/**
 * Lets the requests of one gateway reuse the result of an expensive read, so that its cost does not grow with their
 * number. A result must not depend on the caller's permissions. A request that finds the read under way looks for its
 * result on a timer of its own, because a runtime may forbid one request to settle the promise of another.
 */
import { limits } from "../../src/support/limits.ts";
import { pause, type RequestContext } from "../context.ts";
import { ByNamespace } from "./memory.ts";

interface Reading<Result> {
  /** By `context.now()`. */
  readonly startedAt: number;
  outcome: PromiseSettledResult<Result> | null;
}

export class RecentResults<Result> {
  readonly #readings = new ByNamespace<Reading<Result>>();
  readonly #maxAgeMs: number;

  /** @param maxAgeMs for how long after its start a read serves further requests. */
  constructor(maxAgeMs: number) {
    this.#maxAgeMs = maxAgeMs;
  }

  /**
   * The result of a recent read with this name in the context's namespace, or else that of `read`.
   * @throws the error of the read. Only the requests that have waited for the read get its error.
   */
  async get(context: RequestContext, name: string, read: () => Promise<Result>): Promise<Result> {
    const reading = this.#readings.get(context, name);
    if (reading === null || !this.#isUsable(context, reading)) {
      return this.#start(context, name, read);
    }
    while (reading.outcome === null && !isAbandoned(context, reading)) {
      await pause(context, limits.gateway.sharedResultPollMs);
    }
    if (reading.outcome === null) return this.get(context, name, read);
    if (reading.outcome.status === "fulfilled") return reading.outcome.value;
    throw reading.outcome.reason;
  }

  /** Drops a result that has turned out wrong. A newer read, which another request may have started, stays. */
  forget(context: RequestContext, name: string, result: Result): void {
    const outcome = this.#readings.get(context, name)?.outcome;
    if (outcome?.status === "fulfilled" && outcome.value === result) this.#readings.delete(context, name);
  }

  #isUsable(context: RequestContext, reading: Reading<Result>): boolean {
    if (reading.outcome?.status === "rejected" || isAbandoned(context, reading)) return false;
    return context.now() < reading.startedAt + this.#maxAgeMs;
  }

  async #start(context: RequestContext, name: string, read: () => Promise<Result>): Promise<Result> {
    const reading: Reading<Result> = { startedAt: context.now(), outcome: null };
    this.#readings.set(context, name, reading);
    const result = read();
    // The others need the outcome even if this request's client disconnects.
    context.afterwards(Promise.allSettled([result]).then(([outcome]) => (reading.outcome = outcome)));
    return result;
  }
}

/** A read never ends if the platform has ended its request. */
const isAbandoned = (context: RequestContext, { startedAt, outcome }: Reading<unknown>): boolean =>
  outcome === null && context.now() >= startedAt + limits.gateway.sharedResultWaitMs;

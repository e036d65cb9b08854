/**
 * Work that one request does, and whose result other requests of this isolate need too. They must not await its promise.
 * An await cannot be undone, and the runtime logs a warning if the promise settles after the awaiting request has ended.
 */
import type { RequestContext } from "../../context.ts";

export class SharedWork<Result> {
  readonly #waiting = new Set<(outcome: PromiseSettledResult<Result>) => void>();

  /** @param context the request that does the work. It stays alive until the work has ended. */
  constructor(context: RequestContext, work: Promise<Result>) {
    const announced = Promise.allSettled([work]).then(([outcome]) => {
      for (const settle of this.#waiting) settle(outcome);
    });
    context.afterwards(announced);
  }

  /**
   * Waits for the work, which must still be under way. If the platform ends the working request, no result ever comes.
   * @returns null after `ms`.
   */
  async join(context: RequestContext, ms: number): Promise<Result | null> {
    const { promise, resolve } = Promise.withResolvers<PromiseSettledResult<Result> | null>();
    this.#waiting.add(resolve);
    const cancel = context.after(ms, () => resolve(null));
    // The request may respond meanwhile: one that waits for a lock reads its token again in the background.
    context.afterwards(promise);
    const outcome = await promise;
    cancel();
    this.#waiting.delete(resolve);
    if (outcome?.status === "rejected") throw outcome.reason;
    return outcome === null ? null : outcome.value;
  }
}

/**
 * The random value that time requests send as `t1`. It reveals nothing, and only a server that got a request can echo it.
 *
 * Requests share the value, because a browser sends a preflight for each new URL. The preflight would count as delay in
 * one direction, and shift the estimate. A response from a cache is recognised by its timestamp instead.
 */
export class TimeNonce {
  readonly #draw: () => string;
  #value: string | null = null;
  #newestStamp = -Infinity;

  constructor(draw: () => string) {
    this.#draw = draw;
  }

  get value(): string {
    return (this.#value ??= this.#draw());
  }

  /** Call it after a failed request, because a cache may have kept the response that was lost. */
  renew(): void {
    this.#value = null;
    this.#newestStamp = -Infinity;
  }

  /** Whether a response with this timestamp may repeat an earlier one. The value is then renewed, so ask again. */
  isReplayed(stamp: number): boolean {
    const isReplayed = stamp <= this.#newestStamp;
    if (isReplayed) this.renew();
    else this.#newestStamp = stamp;
    return isReplayed;
  }
}

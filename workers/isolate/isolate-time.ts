/**
 * The time for waiting, shared by all requests of an isolate. It never goes back, also if the machine's clock is set
 * back. The platform gives each request a clock of its own, which stops at the request's last I/O or at its next timer.
 * So a reading below that of another request is normal, and does not mean that the clock was set back.
 */
import { instant, type Instant } from "../../src/support/brand.ts";
import { limits } from "../../src/support/limits.ts";

export class IsolateTime {
  #latest = 0;
  /** The sum of all steps by which the clock was set back. */
  #offset = 0;

  /** @param clock the first clock reading of a new request, which no pending timer can have held back. */
  arrived(clock: number): Instant {
    return this.#read(clock, clock + this.#offset < this.#latest - limits.store.staleClockMs);
  }

  /**
   * Returns a function that converts the clock readings of one request or object to this time. A reading below the
   * previous one means that the machine's clock was set back. The first reading has no previous one, and an overdue
   * timer may have held it back. So it counts as set back only if it is far behind the isolate's time.
   */
  reader(): (clock: number) => Instant {
    let last: { readonly clock: number; readonly offset: number } | null = null;
    return (clock) => {
      const isSetBack =
        last === null
          ? clock + this.#offset < this.#latest - limits.gateway.gatewayMs
          : clock < last.clock && last.offset === this.#offset;
      const now = this.#read(clock, isSetBack);
      last = { clock, offset: this.#offset };
      return now;
    };
  }

  #read(clock: number, isSetBack: boolean): Instant {
    // Adds 1 ms, so that times before and after the clock was set back differ.
    if (isSetBack) this.#offset = this.#latest + 1 - clock;
    this.#latest = Math.max(this.#latest, clock + this.#offset);
    return instant(this.#latest);
  }
}

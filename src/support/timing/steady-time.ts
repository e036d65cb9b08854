/** A monotonic clock for replicas and gateways. It reads no clock itself: its callers pass the machine's time. */
import { instant, type Instant } from "../brand.ts";

/**
 * A clock that never goes back, derived from a machine's clock that may be set back: only steps forward count. With the
 * machine's clock alone, a pause would last an hour longer after the clock is set back by an hour, and a state would
 * seem younger than it is. If the clock is set forward and back repeatedly, this clock runs ahead. The acceptors then
 * refuse timestamps that are too far ahead of their own clocks (T2).
 */
export class SteadyTime {
  #now = 0;
  #clock = 0;
  #setBackAt = 0;

  /** @param clock the machine's clock. @returns a time that is never less than the previous one. */
  read(clock: Instant): Instant {
    if (this.#now === 0) this.#now = clock;
    else if (clock >= this.#clock) this.#now += clock - this.#clock;
    else {
      // The clock was set back. Advance by one ms, so that times before and after that change differ.
      this.#now += 1;
      this.#setBackAt = this.#now;
    }
    this.#clock = clock;
    return instant(this.#now);
  }

  /** The time of the last `read`. */
  get now(): Instant {
    return instant(this.#now);
  }

  /** The `now` at which the machine's clock was last set back. How much time passed just before then is unknown. */
  get setBackAt(): Instant {
    return instant(this.#setBackAt);
  }
}

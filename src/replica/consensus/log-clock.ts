/**
 * The log's time, estimated from the acceptors' clocks, because this machine's clock may be wrong by a day. Each answer
 * of an acceptor shows its clock. Used for the timestamps ("stamps") of batches (`log.ts`), for the ends of leases
 * (`expiry.ts`), and to tell gateways the time for their deadlines. Upholds T4 and E2.
 */
import { instant, type Instant } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Step } from "../step.ts";

/** One acceptor's clock. `low` and `high` bound its offset in ms from this machine's steady (monotonic) time. */
interface Reading {
  readonly low: number;
  readonly high: number;
  /** The last time that the acceptor has reported. */
  readonly shown: number;
  /** When `shown` was received, in steady time. */
  readonly lastContactAt: Instant;
}

/** When a request was sent and answered. */
export interface ExchangeTimes extends Pick<Step, "now" | "clock"> {
  /** In steady time, like `now`. */
  readonly sentAt: Instant;
}

/** For each field of `Reading`, the value that a majority of acceptors supports. Null with too few readings. */
interface Reached {
  readonly majority: number;
  readonly low: number | null;
  readonly high: number | null;
  readonly shown: number | null;
}

export class LogClock {
  /** The number of acceptors in a majority. */
  readonly #majority: () => number;
  readonly #readings = new Map<string, Reading>();
  #measuredAt = -Infinity;
  /** Cached, because every event needs these values, and only answers of acceptors change them. */
  #known: Reached | null = null;
  /** The time that a leader reported, minus this machine's steady time, and when it was received. */
  #reported: { readonly lead: number; readonly lastContactAt: Instant } | null = null;

  constructor(majority: () => number) {
    this.#majority = majority;
  }

  /**
   * Records the time in an acceptor's answer.
   * @param clock null if the acceptor's version reports no time. Its clock is then assumed to run on, or to equal this
   * machine's clock.
   */
  observe(region: string, clock: number | null, { sentAt, now, clock: own }: ExchangeTimes): void {
    const known = this.#readings.get(region);
    this.#measuredAt = Math.max(this.#measuredAt, now);
    this.#known = null;
    if (clock === null) {
      const lead = known?.low ?? own - now;
      this.#readings.set(region, {
        low: lead,
        high: lead,
        ...known,
        shown: Math.floor(now + lead),
        lastContactAt: now,
      });
      return;
    }
    // The acceptor read its clock between the request and the answer, which bounds the clock's offset.
    const [low, high] = [clock - now, clock - sentAt];
    const slack = known === undefined ? Infinity : limits.store.clockSlewShare * (now - known.lastContactAt);
    const closer = {
      low: Math.max(low, (known?.low ?? low) - slack),
      high: Math.min(high, (known?.high ?? high) + slack),
    };
    // If the old and new bounds contradict each other, one of the clocks was set. Then only the new bounds count.
    const bounds = closer.low <= closer.high ? closer : { low, high };
    this.#readings.set(region, { ...bounds, shown: clock, lastContactAt: now });
  }

  /** Stores the log's time as a leader has reported it. */
  record(clock: number, now: Instant): void {
    this.#reported = { lead: clock - now, lastContactAt: now };
  }

  /** Raises the reported time to `stamp`, which the log's time is known to have passed. */
  raiseTo(stamp: number, now: Instant): void {
    if (this.#reported === null || now + this.#reported.lead < stamp) this.record(stamp, now);
  }

  /** Clears the readings before a new phase 1, because this machine's clock may be different after it. */
  forget(): void {
    this.#readings.clear();
    this.#measuredAt = -Infinity;
    this.#known = null;
  }

  knows(region: string): boolean {
    return this.#readings.has(region);
  }

  /**
   * The latest time that the clocks of a majority of acceptors have shown, or null. This time has passed, even if this
   * machine's clock and the other clocks are wrong.
   */
  get passed(): number | null {
    return this.#reached.shown;
  }

  /** A time that the clocks of a majority of acceptors have reached by now, or null with too few readings. */
  earliest(now: Instant): number | null {
    const bounds = this.#bounds(now);
    return bounds === null ? null : Math.floor(bounds.earliest);
  }

  /**
   * The stamp for a new batch: this machine's time if it agrees with the acceptors' clocks, else the nearest time that
   * does. Without a majority of clocks, this machine's time.
   */
  stamp(now: Instant): number {
    const bounds = this.#bounds(now);
    if (bounds === null) return now;
    const { earliest, latest } = bounds;
    // T2: if the clocks of a bare majority differ, the slowest of them must still accept the stamp.
    return Math.floor(Math.min(Math.max(now, earliest), latest, earliest + limits.store.stampAheadMs / 2));
  }

  /** True if the known clocks are too far apart to tell which of them are right. Then more clocks are needed. */
  isDisputed(now: Instant): boolean {
    const bounds = this.#bounds(now);
    return bounds !== null && bounds.latest - bounds.earliest > limits.store.stampAheadMs / 2;
  }

  /** The log's time, or null if neither the acceptors nor a leader have reported it. */
  read(now: Instant): number | null {
    const reported = this.#reported;
    const bounds = this.#bounds(now);
    if (reported !== null && (bounds === null || reported.lastContactAt > this.#measuredAt))
      return Math.floor(now + reported.lead);
    return bounds === null ? null : this.stamp(now);
  }

  /** The log's time, or this machine's clock if it is unknown. */
  readOr({ now, clock }: Pick<Step, "now" | "clock">): Instant {
    return instant(Math.max(0, this.read(now) ?? clock));
  }

  /** The clocks of a majority are at or past `earliest`, and those of a majority are at or before `latest`. */
  #bounds(now: Instant): { readonly earliest: number; readonly latest: number } | null {
    const { low, high } = this.#reached;
    return low === null || high === null ? null : { earliest: now + low, latest: now - high };
  }

  get #reached(): Reached {
    const majority = this.#majority();
    if (this.#known?.majority === majority) return this.#known;
    const readings = [...this.#readings.values()];
    /** The largest value that a majority reaches. */
    const largest = (valueOf: (reading: Reading) => number): number | null =>
      readings.map(valueOf).toSorted((a, b) => b - a)[majority - 1] ?? null;
    const low = largest((reading) => reading.low);
    const high = largest((reading) => -reading.high);
    this.#known = { majority, low, high, shown: largest(({ shown }) => shown) };
    return this.#known;
  }
}

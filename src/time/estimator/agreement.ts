/**
 * The agreed interval: where the offset (the true time minus our monotonic clock) lies, according to the last
 * successful round. The bounds of `clock.now()` come from it. Our clock drifts, so the interval widens with age, and
 * finally expires.
 *
 * A new round normally overlaps that interval. If it does not, either the time has jumped or the round is wrong. The
 * jump is believed only when several rounds in a row have reported it.
 *
 * Called by the estimator. Never reads a clock: `now` is our monotonic clock, in ms.
 */
import { acrossLeap, leapAfter, leapDeleted, leapInserted, type PendingLeap } from "../leap.ts";
import type { TimeSettings } from "../settings.ts";
import { halfWidth, intersection, shifted, type Interval } from "./causality.ts";
import { assumedRate, grown, type Aged } from "./rate.ts";
import { leapVote } from "./select.ts";
import type { Trend } from "./trend.ts";

/** How many rounds in a row must report a jump. One round alone may be wrong. */
const contradictionRounds = 2;
/** The same for a jump above `panicMs`. It needs more evidence, because it may set the estimate back. */
const panicRounds = 4;
/** A leap second counts as over after this time: the second itself, and one more for the sources' uncertainty. */
const leapOverMs = 2000;

/** How the interval of a new round relates to the agreed one. */
export type Comparison =
  /** They overlap in `interval`, or there was nothing to compare with. */
  | { readonly type: "consistent"; readonly interval: Interval }
  /** They contradict each other, and too few rounds have said so yet. */
  | { readonly type: "unconfirmed-jump" }
  /** Enough rounds in a row have contradicted the agreed interval. They overlap each other in `interval`. */
  | { readonly type: "confirmed-jump"; readonly interval: Interval };

export class Agreement {
  readonly #settings: TimeSettings;
  /** Tells how fast the offset can drift, and so how fast the interval widens. */
  readonly #trend: Pick<Trend, "rateLimits">;
  /** Null until a round has succeeded. */
  #agreed: Aged | null = null;
  /** An interval that contradicts `#agreed`, and how many rounds in a row have reported it. */
  #suspectedJump: (Aged & { readonly rounds: number }) | null = null;
  /** The leap second that the sources have announced, until it is over. */
  #leap: PendingLeap | null = null;

  constructor(settings: TimeSettings, trend: Pick<Trend, "rateLimits">) {
    this.#settings = settings;
    this.#trend = trend;
  }

  /** When the interval was agreed, and how long it holds from then on. Null until a round has succeeded. */
  get validity(): { readonly since: number; readonly lifeMs: number } | null {
    return this.#agreed === null ? null : { since: this.#agreed.at, lifeMs: this.#lifeOf(this.#agreed) };
  }

  /** An interval expires after `lifeMs`, or earlier if its half-width grows beyond `maxRadiusMs`. */
  #lifeOf(agreed: Aged): number {
    const { maxRadiusMs, lifeMs } = this.#settings;
    const roomToGrowMs = Math.max(0, maxRadiusMs - halfWidth(agreed));
    const growthPerMs = halfWidth(this.#trend.rateLimits);
    return growthPerMs > 0 ? Math.min(lifeMs, roomToGrowMs / growthPerMs) : lifeMs;
  }

  /** The agreed interval, widened by the possible drift until `now`. Null if there is none, or it has expired. */
  intervalAt(now: number): Interval | null {
    if (this.#agreed === null || now - this.#agreed.at > this.#lifeOf(this.#agreed)) return null;
    const known = grown(this.#agreed, this.#trend.rateLimits, now);
    if (this.#leap === null) return known;

    const mayHaveLeapt = now + known.high >= this.#leap.at;
    return mayHaveLeapt ? acrossLeap(known, this.#leap) : known;
  }

  /**
   * Compares a round's interval with the agreed one, and counts the rounds that report a jump.
   * @param isFarOff the round differs from the estimate by more than `panicMs`. That always counts as a jump.
   */
  compare(measured: Interval, now: number, isFarOff: boolean): Comparison {
    const known = this.intervalAt(now);
    const overlap = known === null ? measured : intersection(measured, known);
    if (overlap !== null && !isFarOff) {
      this.#suspectedJump = null;
      return { type: "consistent", interval: overlap };
    }

    // If the previous round reported the same jump, this round confirms it. Otherwise the count begins again.
    const previous = this.#suspectedJump;
    const shared = previous === null ? null : intersection(measured, grown(previous, assumedRate(this.#settings), now));
    const rounds = previous === null || shared === null ? 1 : previous.rounds + 1;
    const interval = shared ?? measured;
    this.#suspectedJump = { ...interval, at: now, rounds };

    const neededRounds = isFarOff ? panicRounds : contradictionRounds;
    return rounds < neededRounds ? { type: "unconfirmed-jump" } : { type: "confirmed-jump", interval };
  }

  /** Stores the interval of a successful round. */
  adopt(interval: Aged): void {
    this.#agreed = interval;
  }

  /** Our clock's offset may have jumped by an amount within `by`. Widens the stored intervals by that much. */
  shift(by: Interval): void {
    if (this.#agreed !== null) this.#agreed = shifted(this.#agreed, by);
    if (this.#suspectedJump !== null) this.#suspectedJump = shifted(this.#suspectedJump, by);
  }

  /** Called when the estimator begins afresh, after a sleep or a confirmed jump. */
  forgetJumpAndLeap(): void {
    this.#suspectedJump = null;
    this.#leap = null;
  }

  /** The Unix time at which the announced leap second is over. Null if none is announced. */
  get leapOverAt(): number | null {
    return this.#leap === null ? null : this.#leap.at + leapOverMs;
  }

  /**
   * Notes a leap second that most of the agreeing sources announce, and forgets it when it is over.
   * @param indicators NTP's leap indicator of each agreeing source.
   */
  trackLeap(indicators: readonly number[], unixMs: number): "none" | "announced" | "over" {
    const overAt = this.leapOverAt;
    if (overAt !== null) {
      if (unixMs < overAt) return "announced";
      this.#leap = null;
      return "over";
    }

    const vote = leapVote(indicators);
    if (vote !== leapInserted && vote !== leapDeleted) return "none";
    this.#leap = { kind: vote, at: leapAfter(unixMs) };
    return "announced";
  }
}

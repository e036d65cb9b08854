/**
 * Decides when the next round begins. A round is a short burst of questions to each time source.
 *
 * Usually the pause is the polling interval, which grows from 16 to 1,024 s while our clock drifts predictably
 * (`estimator/poll.ts`). The pause is shorter if a round needs confirmation, if the time is unknown or soon will be,
 * and if a leap second is near. The user's plan can instead ask for one round a day, or for a single one.
 *
 * Long pauses widen the bounds. Even once our clock's rate is measured, it may vary by 50 parts in a million, which makes
 * 51 ms in 1,024 s. For bounds that are hardly wider than the round trip, the setting `pollMax: 6` limits the interval
 * to 2^6 = 64 s.
 *
 * Used by the synchroniser. Never reads a clock: `now` is our monotonic clock, in ms.
 */
import type { Random } from "../support/random.ts";
import type { Conclusion, Estimator } from "./estimator/estimator.ts";
import { PollInterval } from "./estimator/poll.ts";
import { untilDaily, type SyncPlan } from "./plan.ts";
import type { Refusal } from "./reading.ts";
import type { TimeSettings } from "./settings.ts";

/** A round that confirms or replaces another one begins after 2 to 6 s. The spread keeps many clients apart. */
const soonMs = 2000;
const soonSpreadMs = 4000;
/**
 * Keeps readers and clock jumps from causing endless rounds. A reader may start a round this long after the last one
 * has ended. A jump between rounds may start one this long after the last one has begun.
 */
export const leastPauseMs = 4000;

/** What is due after a round. Infinity means never. */
export interface Timetable {
  nextRoundAt: number;
  /** When to send the next spot check: a question to a single source between two rounds. */
  nextCheckAt: number;
  /** From this time on, a reader that finds the time unknown starts a round. */
  readonly readerRetryAt: number;
}

/** Whether the majority contradicts the known time, so that further rounds must confirm the new time. */
const needsConfirmation = (reason: Refusal): boolean => reason === "contradiction" || reason === "panic";
const lacksAnswers = (reason: Refusal): boolean => reason === "no-answers" || reason === "too-few-answers";

export class Schedule {
  readonly #settings: TimeSettings;
  readonly #plan: SyncPlan;
  readonly #random: Random;
  readonly #estimator: Pick<Estimator, "read" | "knownFor" | "leapOverIn">;
  readonly #poll: PollInterval;
  /** The pause after the next round that leaves the time unknown. It doubles with each such round. */
  #retryMs = soonMs;

  constructor(settings: TimeSettings, plan: SyncPlan, random: Random, estimator: Estimator) {
    this.#settings = settings;
    this.#plan = plan;
    this.#random = random;
    this.#estimator = estimator;
    this.#poll = new PollInterval(settings.pollMin, settings.pollMax, random);
  }

  get isPeriodic(): boolean {
    return this.#plan.type === "periodic";
  }

  /** The current polling interval. */
  get pollMs(): number {
    return this.#poll.milliseconds;
  }

  /** The polling interval with random jitter. Draw it once at the end of each round. */
  drawUsualPause(): number {
    return this.#poll.draw();
  }

  /** Returns to the shortest polling interval. */
  hurry(): void {
    this.#poll.hurry();
  }

  resetRetries(): void {
    this.#retryMs = soonMs;
  }

  /** How long the clock may go without a successful round before its status becomes `free-running`. */
  overdueAfterMs(now: number, usualPauseMs: number): number {
    const { missedRounds, timeoutMs } = this.#settings;
    const graceMs = missedRounds * (usualPauseMs + timeoutMs);
    return this.#plan.type === "daily" ? this.#untilDailyRound(now, this.#plan.atMs) + graceMs : graceMs;
  }

  /** @param repeatSoon a clock jumped during the round that has just ended. */
  planAfter(concluded: Conclusion, now: number, usualPauseMs: number, repeatSoon: boolean): Timetable {
    if (concluded.type === "steered") this.#poll.learn(concluded.samples, concluded.miss, concluded.radius);
    else if (needsConfirmation(concluded.reason)) this.#poll.hurry();
    let nextRoundAt = now + (repeatSoon ? this.#drawShortPause() : this.#pauseAfter(concluded, now, usualPauseMs));

    // The time is unknown now. Do not leave it so for a whole pause, if another round may do better.
    const isUnknown = this.#estimator.knownFor(now) <= 0;
    const retryMayHelp = this.#mayRetryEarly(concluded);
    if (retryMayHelp && isUnknown) nextRoundAt = Math.min(nextRoundAt, now + this.#retryMs);
    this.#retryMs = isUnknown ? 2 * this.#retryMs : soonMs;

    return {
      nextRoundAt,
      nextCheckAt: this.isPeriodic ? now + this.#settings.checkMs : Infinity,
      // The time may also become unknown during the pause. A reader who notices that can then start the same retry.
      readerRetryAt: retryMayHelp ? now + leastPauseMs : Infinity,
    };
  }

  /** Whether an unknown time after this round is a reason to ask again before the usual pause has ended. */
  #mayRetryEarly(concluded: Conclusion): boolean {
    // Answers were lost, as after a sleep, when the network needs seconds to return. The next ones may arrive. But sources
    // that disagree would only disagree again.
    if (concluded.type === "refused") return lacksAnswers(concluded.reason);

    // A round can succeed with such slow answers that its bounds are too wide to use. Faster answers mend that. But a
    // user who has planned one round, or one a day, wants no further ones.
    return this.isPeriodic;
  }

  #pauseAfter(concluded: Conclusion, now: number, usualPauseMs: number): number {
    // Ask again when the bounds expire at the latest, but no more often than at the shortest polling interval.
    const shortestMs = Math.min(usualPauseMs, this.#shortestPollMs());
    const pauseMs = Math.min(usualPauseMs, Math.max(shortestMs, this.#estimator.knownFor(now)));

    // A failed round is repeated, whatever the plan is.
    if (concluded.type === "refused") return needsConfirmation(concluded.reason) ? this.#drawShortPause() : pauseMs;
    switch (this.#plan.type) {
      case "once":
        return Infinity;
      case "daily":
        return this.#untilDailyRound(now, this.#plan.atMs);
      case "periodic":
        return Math.min(pauseMs, this.#untilAfterLeap(now));
    }
  }

  #drawShortPause(): number {
    return soonMs + soonSpreadMs * this.#random.next();
  }

  #shortestPollMs(): number {
    return 2 ** this.#settings.pollMin * 1000;
  }

  /** The pause until an announced leap second is over, plus a random part, so that not all clients ask at once. */
  #untilAfterLeap(now: number): number {
    const overInMs = this.#estimator.leapOverIn(now);
    return overInMs === null ? Infinity : Math.max(0, overInMs) + this.#shortestPollMs() * this.#random.next();
  }

  /** The pause until the plan's time of day. Without an estimate of the time, it is the polling interval. */
  #untilDailyRound(now: number, timeOfDayMs: number): number {
    const { estimate } = this.#estimator.read(now);
    return estimate === null ? this.pollMs : untilDaily(timeOfDayMs, estimate);
  }
}

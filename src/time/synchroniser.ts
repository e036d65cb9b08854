/**
 * The synchroniser: decides when to ask which source. A round is a short burst of questions to each source. The pause
 * between rounds adapts to how stable the clock is. Events come in (an answer, a failure, a timer), questions go out.
 * Each event has `now`, the reading of our monotonic clock in ms.
 *
 * The way of a measurement through `src/time`, which reads no clock:
 * 1. An exchange gives an interval (RFC 5905, section 8), which widens with age by the assumptions of
 *    `estimator/rate.ts`.
 * 2. `estimator/source.ts` intersects the intervals of a source, and runs NTP's 8-stage filter.
 * 3. `estimator/select.ts` keeps the times that are in the intervals of more than half of all sources.
 * 4. `estimator/combine.ts` computes the offset by RFC 5905, and `regression.ts` fits a line through up to 64 rounds.
 * 5. `virtual-clock.ts` slews the estimate, or steps it forward. `settings.ts` has the thresholds.
 * 6. `estimator/poll.ts` plans the next round in 16 to 1,024 s, as chrony does. 50 ppm of 1,024 s are 51 ms, so a
 *    caller that wants a half-width near half the round trip sets `pollMax: 6`.
 */
import type { Random } from "../support/random.ts";
import type { Answer, TimeFailure } from "./answer.ts";
import { noShift, shifted, type Interval } from "./estimator/causality.ts";
import { Divergence } from "./estimator/divergence.ts";
import { Estimator, type Conclusion } from "./estimator/estimator.ts";
import type { Reading, Refusal } from "./reading.ts";
import { untilDaily, type SyncPlan } from "./plan.ts";
import { PollInterval } from "./estimator/poll.ts";
import type { TimeSettings } from "./settings.ts";
import type { EstimatedSource } from "./estimator/source.ts";

export interface Question {
  /** The caller passes this id back with the answer or the failure. Each id is accepted once. */
  readonly id: number;
  readonly source: string;
}

export interface SynchroniserStep {
  /** The questions to send now. */
  readonly ask: readonly Question[];
  /** When to call `wake` at the latest, by our monotonic clock; Infinity: never. */
  readonly wakeAt: number;
  /** The result of the round, if one ended with this event. */
  readonly concluded: Conclusion | null;
}

interface Planned {
  readonly id: number;
  readonly source: EstimatedSource;
  readonly at: number;
  isSent: boolean;
  /** How far our monotonic clock's offset may have changed since the question was sent. */
  shift: Interval;
}

/** A round that confirms or replaces another one begins after 2 to 6 s. */
const soonMs = 2000;
const soonSpreadMs = 4000;
/** The least pause before a round that a clock jump or a reader triggers, so that neither causes endless rounds. */
const leastPauseMs = 4000;

export class Synchroniser {
  readonly #settings: TimeSettings;
  readonly #estimator: Estimator;
  readonly #poll: PollInterval;
  readonly #random: Random;
  readonly #plan: SyncPlan;
  #nextId = 1;
  /** The questions of the current round that are not answered or not sent yet. */
  #open = new Map<number, Planned>();
  #askedSources = new Set<EstimatedSource>();
  #running = false;
  #nextRound = -Infinity;
  #begun = -Infinity;
  /** From this time on, a reader that finds no bounds starts a round. Infinity if another round would not help. */
  #readerRetryAt = Infinity;
  /** The pause after the next round that leaves the time unknown. It doubles with each such round. */
  #retryMs = soonMs;
  /** How much our monotonic clock's offset may have changed since the last round was due. */
  #shiftedMs = 0;
  /** True if a clock jumped during this round, so that the next round must begin soon. */
  #again = false;
  /** The question to a single source between two rounds, and when the next one is due. */
  #check: Planned | null = null;
  #nextCheck = Infinity;
  /** The sources that agreed in the last round. The first in the list is checked next. */
  #truechimers: readonly EstimatedSource[] = [];
  readonly #divergence: Divergence;

  constructor(
    sources: readonly string[],
    settings: TimeSettings,
    random: Random,
    plan: SyncPlan = { type: "periodic" },
  ) {
    this.#settings = settings;
    this.#random = random;
    this.#plan = plan;
    this.#estimator = new Estimator(sources, settings);
    this.#poll = new PollInterval(settings.pollMin, settings.pollMax, random);
    this.#divergence = new Divergence(settings);
  }

  read(now: number): Reading {
    return this.#estimator.read(now);
  }

  get isInRound(): boolean {
    return this.#running;
  }

  /**
   * Records that a caller needs the time. While the time is unknown, this shortens the pause after a failed round.
   * @returns true if a call of `wake` is due.
   */
  demand(now: number): boolean {
    if (this.#running) return [...this.#open.values()].some((planned) => now >= this.#dueAt(planned));
    if (this.#estimator.knownFor(now) <= 0) this.#nextRound = Math.min(this.#nextRound, this.#readerRetryAt);
    return now >= this.#nextRound;
  }

  /** When the question must be sent, or when its answer is too late. */
  #dueAt({ at, isSent }: Planned): number {
    return isSent ? at + this.#settings.timeoutMs : at;
  }

  /**
   * Compares our monotonic clock with the machine's wall clock. A difference widens the bounds at once, and the sources
   * are asked again. Call it before `read`, `wake`, `answer` and `failure`.
   * @param since our monotonic clock before the wall clock was read.
   * @returns true if the difference is so large that the time is now unknown.
   */
  observe(now: number, wall: number, since = now): boolean {
    const shift = this.#divergence.observe(since, now, wall);
    if (shift === null) return false;
    const { jumpMs, stepThresholdMs } = this.#settings;
    const jump = Math.max(shift.high, -shift.low);
    this.#check = null;
    this.#shiftedMs += jump;
    if (this.#shiftedMs > stepThresholdMs) this.#askSoon(now);
    if (jump > jumpMs) {
      this.#estimator.disrupt();
      this.#retryMs = soonMs;
      for (const { id, isSent } of [...this.#open.values()]) if (isSent) this.#open.delete(id);
      return true;
    }
    this.#estimator.shift(shift);
    for (const planned of this.#open.values()) if (planned.isSent) planned.shift = shifted(planned.shift, shift);
    return false;
  }

  #askSoon(now: number): void {
    this.#shiftedMs = 0;
    this.#poll.hurry();
    if (this.#running) this.#again = true;
    else this.#nextRound = Math.min(this.#nextRound, Math.max(now, this.#begun + leastPauseMs));
  }

  wake(now: number): SynchroniserStep {
    if (this.#isAbandoned(now)) {
      this.#open.clear();
      const concluded = this.#end(now);
      if (concluded.type === "refused" || this.#plan.type === "periodic") this.#begin(now);
      return { ...this.#step(now), concluded };
    }
    if (!this.#running && now >= this.#nextRound) this.#begin(now);
    for (const { id, at } of [...this.#open.values()]) if (now >= at + this.#settings.timeoutMs) this.#open.delete(id);
    return this.#step(now);
  }

  /**
   * Whether the caller's timers stopped during the round, as they do when a Worker's request ends. Such a round says
   * nothing about the present, so no pause follows it.
   */
  #isAbandoned(now: number): boolean {
    const open = [...this.#open.values()];
    return open.length > 0 && open.every(({ at }) => now >= at + 2 * this.#settings.timeoutMs);
  }

  answer(id: number, answer: Answer, now: number): SynchroniserStep {
    if (id === this.#check?.id) {
      this.#check = null;
      if (this.#estimator.isContradictedBy(answer)) this.#askSoon(now);
    }
    const planned = this.#open.get(id);
    if (planned?.isSent === true) {
      this.#open.delete(id);
      const failure = this.#estimator.answer(planned.source, answer, this.#poll.milliseconds, planned.shift);
      if (failure !== null) this.#dropQuestions(planned.source);
    }
    return this.#step(now);
  }

  failure(id: number, failure: TimeFailure, now: number): SynchroniserStep {
    if (id === this.#check?.id) {
      this.#check.source.failure(failure, now, this.#poll.milliseconds);
      this.#check = null;
    }
    const planned = this.#open.get(id);
    if (planned?.isSent === true) {
      this.#open.delete(id);
      planned.source.failure(failure, now, this.#poll.milliseconds);
      if (failure.type !== "lost") this.#dropQuestions(planned.source);
    }
    return this.#step(now);
  }

  #begin(now: number): void {
    const { burst, firstBurst, spacingMs } = this.#settings;
    this.#running = true;
    this.#begun = now;
    this.#again = false;
    this.#check = null;
    this.#askedSources = new Set();
    const questions = this.#estimator.doubtful ? firstBurst : burst;
    const isUrgent = this.#estimator.knownFor(now) <= 0;
    for (const source of this.#estimator.sources) {
      if (!source.begin(now, isUrgent)) continue;
      this.#askedSources.add(source);
      for (let i = 0; i < source.burst(questions); i += 1) {
        const at = now + spacingMs * (i + this.#random.next());
        this.#open.set(this.#nextId, { id: this.#nextId, source, at, isSent: false, shift: noShift });
        this.#nextId += 1;
      }
    }
  }

  /** Between two rounds: asks the next of the agreeing sources, if it may be asked now. */
  #checkOne(now: number): Question | null {
    this.#nextCheck = now + this.#settings.checkMs;
    const [source, ...others] = this.#truechimers;
    if (source === undefined) return null;
    this.#truechimers = [...others, source];
    if (!source.mayAsk(now, false)) return null;
    source.check(now);
    const id = this.#nextId;
    this.#nextId += 1;
    this.#check = { id, source, at: now, isSent: true, shift: noShift };
    return { id, source: source.name };
  }

  /** Drops the source's remaining questions of this round. */
  #dropQuestions(source: EstimatedSource): void {
    for (const planned of [...this.#open.values()])
      if (planned.source === source && !planned.isSent) this.#open.delete(planned.id);
  }

  #step(now: number): SynchroniserStep {
    const ask: Question[] = [];
    let wakeAt = Infinity;
    for (const planned of this.#open.values()) {
      const { id, source, at } = planned;
      if (!planned.isSent && now >= at) {
        planned.isSent = true;
        ask.push({ id, source: source.name });
      }
      wakeAt = Math.min(wakeAt, this.#dueAt(planned));
    }
    if (this.#running && this.#open.size > 0) return { ask, wakeAt, concluded: null };
    const concluded = this.#running ? this.#end(now) : null;
    if (this.#nextCheck >= this.#nextRound) return { ask, wakeAt: this.#nextRound, concluded };
    const check = now >= this.#nextCheck ? this.#checkOne(now) : null;
    if (check !== null) ask.push(check);
    return { ask, wakeAt: Math.min(this.#nextCheck, this.#nextRound), concluded };
  }

  #end(now: number): Conclusion {
    this.#running = false;
    for (const source of this.#estimator.sources) source.end(this.#askedSources.has(source));
    const pause = this.#poll.draw();
    const concluded = this.#estimator.conclude(now, this.#agreementTimeout(now, pause));
    if (concluded.type === "steered") {
      this.#poll.learn(concluded.samples, concluded.miss, concluded.radius);
      this.#truechimers = this.#estimator.sources.filter(({ name }) => concluded.truechimers.includes(name));
    } else if (isDoubt(concluded.reason)) this.#poll.hurry();
    this.#nextRound = now + (this.#again ? this.#soon() : this.#pause(now, concluded, pause));
    this.#nextCheck = this.#plan.type === "periodic" ? now + this.#settings.checkMs : Infinity;
    this.#planRetry(now, concluded);
    return concluded;
  }

  /** Lost or slow answers must not leave the time unknown for a whole pause: a network may need seconds after a sleep. */
  #planRetry(now: number, concluded: Conclusion): void {
    const isUnknown = this.#estimator.knownFor(now) <= 0;
    // Even after a successful round, wide bounds can become unknown long before the next one.
    const mayHelp = concluded.type === "refused" ? lacksAnswers(concluded.reason) : this.#plan.type === "periodic";
    this.#readerRetryAt = mayHelp ? now + leastPauseMs : Infinity;
    if (mayHelp && isUnknown) this.#nextRound = Math.min(this.#nextRound, now + this.#retryMs);
    this.#retryMs = isUnknown ? 2 * this.#retryMs : soonMs;
  }

  #soon(): number {
    return soonMs + soonSpreadMs * this.#random.next();
  }

  #agreementTimeout(now: number, pause: number): number {
    const { missedRounds, timeoutMs } = this.#settings;
    const usual = missedRounds * (pause + timeoutMs);
    return this.#plan.type === "daily" ? this.#untilPlanned(now, this.#plan.atMs) + usual : usual;
  }

  #pause(now: number, concluded: Conclusion, pause: number): number {
    // A round begins at the latest when the bounds expire. While they are unknown, the shortest interval applies.
    const least = Math.min(pause, 2 ** this.#settings.pollMin * 1000);
    const whileKnown = Math.max(least, this.#estimator.knownFor(now));
    // After a round without agreement, try again soon, whatever the plan is.
    if (concluded.type === "refused") return isDoubt(concluded.reason) ? this.#soon() : Math.min(pause, whileKnown);
    switch (this.#plan.type) {
      case "once":
        return Infinity;
      case "daily":
        return this.#untilPlanned(now, this.#plan.atMs);
      case "periodic":
        return Math.min(pause, whileKnown, this.#untilLeap(now));
    }
  }

  /** The pause until an announced leap second is over, plus a random part, so that not all clients ask at once. */
  #untilLeap(now: number): number {
    const over = this.#estimator.leapOverIn(now);
    return over === null ? Infinity : Math.max(0, over) + 2 ** this.#settings.pollMin * 1000 * this.#random.next();
  }

  #untilPlanned(now: number, atMs: number): number {
    const { estimate } = this.#estimator.read(now);
    return estimate === null ? this.#poll.milliseconds : untilDaily(atMs, estimate);
  }
}

const lacksAnswers = (reason: Refusal): boolean => reason === "no-answers" || reason === "too-few-answers";

/** True if the majority of the sources contradicts the known time, so that further rounds must confirm the new time. */
const isDoubt = (reason: Refusal): boolean => reason === "contradiction" || reason === "panic";

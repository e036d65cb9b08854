/**
 * The synchroniser: decides when to ask which time source, and passes the answers to the estimator, which computes the
 * time (`estimator/estimator.ts` explains how). It alternates between two states:
 *
 * - `polling`: a round is under way, which is a short burst of questions to each source (`round.ts`). When every
 *   question is answered or has timed out, the estimator concludes the round, and `schedule.ts` plans the next one.
 * - `waiting`: the pause until that next round. Now and then a single source gets a spot check, because a virtual
 *   machine can be paused without any of its clocks showing it. If the answer contradicts the known time, the round
 *   begins early.
 *
 * It does no I/O and reads no clock. The caller, `SynodClock`, reports events (`wake`, `answer`, `failure`), and each
 * returns the questions to send and the time of the next `wake`. `now` is always our monotonic clock, in ms.
 */
import type { Random } from "../support/random.ts";
import type { Answer, TimeFailure } from "./answer.ts";
import { Divergence } from "./estimator/divergence.ts";
import { Estimator, type Conclusion } from "./estimator/estimator.ts";
import type { EstimatedSource } from "./estimator/source.ts";
import type { SyncPlan } from "./plan.ts";
import type { Reading } from "./reading.ts";
import { Round } from "./round.ts";
import { leastPauseMs, Schedule, type Timetable } from "./schedule.ts";
import type { TimeSettings } from "./settings.ts";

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

interface Polling {
  readonly type: "polling";
  readonly beganAt: number;
  readonly round: Round;
  /** The sources that take part. One that is rate-limited or has long been silent may sit a round out. */
  readonly askedSources: ReadonlySet<EstimatedSource>;
  /** True if a clock has jumped during this round, so that another one must follow soon. */
  repeatSoon: boolean;
}

interface Waiting extends Timetable {
  readonly type: "waiting";
  readonly lastRoundBeganAt: number;
  /** The spot check whose answer is awaited, if any. */
  spotCheck: { readonly id: number; readonly source: EstimatedSource } | null;
}

export class Synchroniser {
  readonly #settings: TimeSettings;
  readonly #random: Random;
  readonly #estimator: Estimator;
  readonly #schedule: Schedule;
  readonly #divergence: Divergence;

  /** At the start, the first round is already due. */
  #state: Polling | Waiting = {
    type: "waiting",
    lastRoundBeganAt: -Infinity,
    nextRoundAt: -Infinity,
    nextCheckAt: Infinity,
    readerRetryAt: Infinity,
    spotCheck: null,
  };
  #lastQuestionId = 0;
  /** The sum of the jumps that `observe` has seen since an early round was last requested. */
  #jumpedMs = 0;
  /** The sources that agreed in the last successful round. They take turns at the spot checks, from the first on. */
  #sourcesToCheck: readonly EstimatedSource[] = [];

  constructor(
    sources: readonly string[],
    settings: TimeSettings,
    random: Random,
    plan: SyncPlan = { type: "periodic" },
  ) {
    this.#settings = settings;
    this.#random = random;
    this.#estimator = new Estimator(sources, settings);
    this.#schedule = new Schedule(settings, plan, random, this.#estimator);
    this.#divergence = new Divergence(settings);
  }

  read(now: number): Reading {
    return this.#estimator.read(now);
  }

  get isInRound(): boolean {
    return this.#state.type === "polling";
  }

  // --- events ---

  /**
   * A caller wants to read the time. If the time is unknown and a retry may help, this brings the next round forward.
   * @returns true if a call of `wake` is due.
   */
  demand(now: number): boolean {
    const state = this.#state;
    if (state.type === "polling") return state.round.deadlines().some((deadline) => now >= deadline);

    if (this.#estimator.knownFor(now) <= 0) state.nextRoundAt = Math.min(state.nextRoundAt, state.readerRetryAt);
    return now >= state.nextRoundAt;
  }

  /**
   * Looks for a jump between our monotonic clock and the machine's wall clock. A jump means that the wall clock was
   * set, or that the machine slept while our clock stood still. Nothing tells which, so earlier measurements may be off
   * by the jump. Call it before `read`, `wake`, `answer` and `failure`.
   * @param since our monotonic clock before the wall clock was read.
   * @returns true if the jump is so large that the time is now unknown.
   */
  observe(now: number, wall: number, since = now): boolean {
    const shift = this.#divergence.observe(since, now, wall);
    if (shift === null) return false;
    const state = this.#state;
    const jumpMs = Math.max(shift.high, -shift.low);

    // A spot check that spans the jump would prove nothing. Once the jumps add up to a notable error, measure again.
    if (state.type === "waiting") state.spotCheck = null;
    this.#jumpedMs += jumpMs;
    if (this.#jumpedMs > this.#settings.stepThresholdMs) this.#requestEarlyRound(now);

    // After a large jump, discard all measurements, including those in flight.
    if (jumpMs > this.#settings.jumpMs) {
      this.#estimator.disrupt();
      this.#schedule.resetRetries();
      if (state.type === "polling") state.round.dropSent();
      return true;
    }

    // After a small one, keep them, but widen them by the jump.
    this.#estimator.shift(shift);
    if (state.type === "polling") state.round.shiftSent(shift);
    return false;
  }

  /** The caller's timer has fired. A call at any other time does no harm. */
  wake(now: number): SynchroniserStep {
    if (this.#state.type === "polling" && this.#state.round.isAbandoned(now)) {
      // The caller's timers stopped during the round, as when a Worker's request ends. Its answers are old by now, so
      // the next round follows without a pause, unless this one has succeeded and the plan is not periodic.
      const concluded = this.#endRound(this.#state, now);
      if (concluded.type === "refused" || this.#schedule.isPeriodic) this.#beginRound(now);
      return { ...this.#advance(now), concluded };
    }

    if (this.#state.type === "waiting" && now >= this.#state.nextRoundAt) this.#beginRound(now);
    if (this.#state.type === "polling") this.#state.round.dropTimedOut(now);
    return this.#advance(now);
  }

  /** A source has answered the question `id`. An answer that is no longer awaited is ignored. */
  answer(id: number, answer: Answer, now: number): SynchroniserStep {
    const state = this.#state;
    if (state.type === "polling") {
      const question = state.round.takeSent(id);
      if (question !== null) {
        const failure = this.#estimator.answer(question.source, answer, this.#schedule.pollMs, question.shift);
        // A source whose answer is unusable gets no further questions in this round.
        if (failure !== null) state.round.dropUnsentTo(question.source);
      }
    } else if (id === state.spotCheck?.id) {
      state.spotCheck.source.pacing.noteAnsweredRound();
      state.spotCheck = null;
      if (this.#estimator.isContradictedBy(answer)) this.#requestEarlyRound(now);
    }
    return this.#advance(now);
  }

  /** The question `id` gave no time. */
  failure(id: number, failure: TimeFailure, now: number): SynchroniserStep {
    const state = this.#state;
    if (state.type === "polling") {
      const question = state.round.takeSent(id);
      if (question !== null) {
        question.source.failure(failure, now, this.#schedule.pollMs);
        // After a lost question, the next one may get through. Any other failure would only repeat itself.
        if (failure.type !== "lost") state.round.dropUnsentTo(question.source);
      }
    } else if (id === state.spotCheck?.id) {
      state.spotCheck.source.failure(failure, now, this.#schedule.pollMs);
      state.spotCheck = null;
    }
    return this.#advance(now);
  }

  // --- changes of state ---

  /** The last step of `wake`, `answer` and `failure`: sends what is due, and ends a round that has no open question. */
  #advance(now: number): SynchroniserStep {
    const state = this.#state;
    if (state.type === "waiting") return this.#advanceWaiting(state, now);

    if (state.round.isOver) {
      const concluded = this.#endRound(state, now);
      return { ...this.#advance(now), concluded };
    }

    const ask = state.round.sendDue(now).map(({ id, source }) => ({ id, source: source.name }));
    return { ask, wakeAt: Math.min(...state.round.deadlines()), concluded: null };
  }

  #advanceWaiting(state: Waiting, now: number): SynchroniserStep {
    // If the next round comes first, it makes the spot check needless.
    if (state.nextCheckAt >= state.nextRoundAt) return { ask: [], wakeAt: state.nextRoundAt, concluded: null };

    const ask = now >= state.nextCheckAt ? this.#beginSpotCheck(state, now) : [];
    return { ask, wakeAt: Math.min(state.nextCheckAt, state.nextRoundAt), concluded: null };
  }

  /** From `waiting` to `polling`: plans a burst of questions for each source that may be asked. */
  #beginRound(now: number): void {
    const { burst, firstBurst, spacingMs, timeoutMs } = this.#settings;
    // After a failed round or a sleep, each source gets as many questions as in the very first round.
    const burstSize = this.#estimator.hasProblem ? firstBurst : burst;
    const isUrgent = this.#estimator.knownFor(now) <= 0;

    const round = new Round(timeoutMs);
    const askedSources = new Set<EstimatedSource>();
    for (const source of this.#estimator.sources) {
      const takesPart = source.begin(now, isUrgent);
      if (!takesPart) continue;
      askedSources.add(source);
      // Each question has its own period of `spacingMs`, and is sent at a random instant of it.
      for (let i = 0; i < source.pacing.burstSize(burstSize); i += 1) {
        round.plan(this.#newQuestionId(), source, now + spacingMs * (i + this.#random.next()));
      }
    }
    this.#state = { type: "polling", beganAt: now, round, askedSources, repeatSoon: false };
  }

  /** From `polling` to `waiting`: lets the estimator conclude, and plans the next round. */
  #endRound({ beganAt, askedSources, repeatSoon }: Polling, now: number): Conclusion {
    // Leave the round first. If an assertion fails below, the next `wake` then begins a new round.
    const waiting = { type: "waiting", lastRoundBeganAt: beganAt, spotCheck: null } as const;
    this.#state = { ...waiting, nextRoundAt: beganAt, nextCheckAt: Infinity, readerRetryAt: Infinity };

    const { sources } = this.#estimator;
    for (const source of sources) source.end(askedSources.has(source));

    const usualPauseMs = this.#schedule.drawUsualPause();
    const concluded = this.#estimator.conclude(now, this.#schedule.overdueAfterMs(now, usualPauseMs));
    if (concluded.type === "steered") {
      this.#sourcesToCheck = sources.filter(({ name }) => concluded.truechimers.includes(name));
    }

    const timetable = this.#schedule.planAfter(concluded, now, usualPauseMs, repeatSoon);
    this.#state = { ...waiting, ...timetable };
    return concluded;
  }

  /** A clock has jumped, or a spot check has contradicted the known time. */
  #requestEarlyRound(now: number): void {
    this.#jumpedMs = 0;
    this.#schedule.hurry();

    const state = this.#state;
    if (state.type === "polling") state.repeatSoon = true;
    else state.nextRoundAt = Math.min(state.nextRoundAt, Math.max(now, state.lastRoundBeganAt + leastPauseMs));
  }

  /** @returns a question to the source whose turn it is, or none if that source may not be asked now. */
  #beginSpotCheck(state: Waiting, now: number): readonly Question[] {
    state.nextCheckAt = now + this.#settings.checkMs;
    const [source, ...others] = this.#sourcesToCheck;
    if (source === undefined) return [];
    this.#sourcesToCheck = [...others, source];

    if (!source.pacing.beginSpotCheck(now, state.nextRoundAt)) return [];
    state.spotCheck = { id: this.#newQuestionId(), source };
    return [{ id: state.spotCheck.id, source: source.name }];
  }

  #newQuestionId(): number {
    this.#lastQuestionId += 1;
    return this.#lastQuestionId;
  }
}

/**
 * The open questions of one round, which is a short burst of questions to each time source. A question is first
 * planned, then sent, and leaves the round when it is answered, fails or times out. The round is over when none is
 * left.
 *
 * Used by the synchroniser. Never reads a clock: all times are by our monotonic clock, in ms.
 */
import { noShift, shifted, type Interval } from "./estimator/causality.ts";
import type { EstimatedSource } from "./estimator/source.ts";

export interface OpenQuestion {
  readonly id: number;
  readonly source: EstimatedSource;
  /** When the question is to be sent. Its timeout also counts from this time. */
  readonly sendAt: number;
  isSent: boolean;
  /** How far our clock's offset may have jumped since the question was sent, as in a short sleep. */
  shift: Interval;
}

/**
 * While the caller's timers run, a question is dropped after one timeout. If it is still open after two, they have
 * stopped.
 */
const timeoutsUntilAbandoned = 2;

export class Round {
  readonly #timeoutMs: number;
  readonly #open = new Map<number, OpenQuestion>();

  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  get isOver(): boolean {
    return this.#open.size === 0;
  }

  plan(id: number, source: EstimatedSource, sendAt: number): void {
    this.#open.set(id, { id, source, sendAt, isSent: false, shift: noShift });
  }

  /** Marks the questions whose time has come as sent, and returns them. */
  sendDue(now: number): readonly OpenQuestion[] {
    const due = this.#questions().filter(({ isSent, sendAt }) => !isSent && now >= sendAt);
    for (const question of due) question.isSent = true;
    return due;
  }

  /** Removes the question that an answer or a failure belongs to. @returns null if the round does not wait for it. */
  takeSent(id: number): OpenQuestion | null {
    const question = this.#open.get(id);
    if (question?.isSent !== true) return null;
    this.#open.delete(id);
    return question;
  }

  /** For each open question: when it must be sent, or when it times out. */
  deadlines(): readonly number[] {
    return this.#questions().map(({ isSent, sendAt }) => (isSent ? sendAt + this.#timeoutMs : sendAt));
  }

  /** Whether the caller's timers stopped during the round, as they do when a Worker's request ends. */
  isAbandoned(now: number): boolean {
    const abandonedAfterMs = timeoutsUntilAbandoned * this.#timeoutMs;
    return !this.isOver && this.#questions().every(({ sendAt }) => now >= sendAt + abandonedAfterMs);
  }

  /** Notes a possible jump of our clock's offset for the questions in flight. */
  shiftSent(by: Interval): void {
    for (const question of this.#open.values()) if (question.isSent) question.shift = shifted(question.shift, by);
  }

  dropSent(): void {
    this.#drop(({ isSent }) => isSent);
  }

  dropUnsentTo(source: EstimatedSource): void {
    this.#drop((question) => question.source === source && !question.isSent);
  }

  dropTimedOut(now: number): void {
    this.#drop(({ sendAt }) => now >= sendAt + this.#timeoutMs);
  }

  #drop(matches: (question: OpenQuestion) => boolean): void {
    for (const { id } of this.#questions().filter(matches)) this.#open.delete(id);
  }

  #questions(): readonly OpenQuestion[] {
    return [...this.#open.values()];
  }
}

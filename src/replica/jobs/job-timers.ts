/**
 * Proposes the commands for due timers of workflow runs, schedules and queues (SPEC J7, J8, J12). The leader does so
 * first, and the other replicas a little later if it has not. The store compares each timer with the log's time, so an
 * early or repeated command changes nothing. Without a timer in the store there is no alarm.
 */
import { logTime, requestId, type Instant, type RequestId } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { randomIdentity, type Random } from "../../support/random.ts";
import { dueSchedules } from "../../planning/due-schedules.ts";
import type { Command } from "../../store/shared/command.ts";
import type { JobCommand } from "../../store/jobs/commands.ts";
import type { Store } from "../../store/store.ts";
import { nextPause } from "../../support/timing/back-off.ts";
import type { Leadership } from "../consensus/leadership.ts";
import type { LogClock } from "../consensus/log-clock.ts";
import type { Start } from "../start.ts";
import { isOutOfReserve } from "../writes/quota.ts";
import type { Step } from "../step.ts";

type Times = Pick<Step, "now" | "clock" | "logNow">;

const none: readonly Command[] = [];

export class JobTimers {
  readonly #store: Store;
  readonly #region: string;
  readonly #leadership: Leadership;
  readonly #clock: LogClock;
  readonly #random: Random;
  /** True if a barrier (a query to a majority of acceptors) has just updated the store and the clock readings. */
  #isConfirmed = false;
  #isConfirming = false;
  /** The earliest time of the next attempt, in steady (monotonic) time. */
  #notBefore = 0;
  #pauseMs = 0;
  /** The last command that was proposed, until it is applied. */
  #proposed: { readonly id: RequestId; readonly at: Instant } | null = null;

  constructor({ store, self, random }: Start, leadership: Leadership, clock: LogClock) {
    this.#store = store;
    this.#region = self.region;
    this.#leadership = leadership;
    this.#clock = clock;
    this.#random = random;
  }

  /** Called after each event. @returns commands to propose, or "confirm": the caller must start a barrier. */
  dueCommands({ now, logNow }: Times): "confirm" | readonly Command[] {
    const due = this.#due;
    const isConfirmed = this.#isConfirmed;
    this.#isConfirmed = false;
    if (due === Infinity || this.#isConfirming) return none;
    if (!isConfirmed && (logNow < due + this.#delayMs || this.#isPaused(now))) return none;
    const passed = Math.max(this.#clock.passed ?? 0, this.#store.logTime);
    const isCurrent = this.#leadership.leading && logNow - passed < limits.log.silenceMaxMs;
    if (due <= passed && (isConfirmed || isCurrent)) return this.#propose(now, passed);
    this.#notBefore = now + limits.jobs.jobTimerGapMs;
    this.#isConfirming = !isConfirmed;
    return isConfirmed ? none : "confirm";
  }

  get #due(): number {
    const store = this.#store;
    return Math.min(store.firstTimer("runTimers"), store.firstTimer("scheduleTimers"), store.firstTimer("queueTimers"));
  }

  /**
   * How long a follower leaves due timers to the leader. A restarted replica knows no leader and does not wait, because
   * its alarm already included the delay.
   */
  get #delayMs(): number {
    return (this.#leadership.leader ?? this.#region) === this.#region ? 0 : limits.store.expiryFallbackMs;
  }

  /** Whether the next attempt must wait. Once the last command is applied, a short gap replaces its timeout. */
  #isPaused(now: Instant): boolean {
    if (this.#proposed !== null && this.#store.remembered(this.#proposed.id) !== null) {
      this.#notBefore = this.#proposed.at + limits.jobs.jobTimerGapMs;
      this.#proposed = null;
    }
    return now < this.#notBefore;
  }

  #propose(now: Instant, passed: number): readonly Command[] {
    const commands = this.#dueAt(passed).map((command): Command => ({
      id: requestId(`timer/${randomIdentity(this.#random)}`),
      deadline: logTime(passed + limits.store.commandLifeMs),
      operation: { type: "jobs", command },
    }));
    const last = commands.at(-1);
    this.#proposed = last === undefined ? null : { id: last.id, at: now };
    this.#notBefore = now + limits.log.silenceMaxMs;
    return commands;
  }

  #dueAt(passed: number): readonly JobCommand[] {
    // O3: if the namespace has used up its quota and the reserve above it, schedules skip their due times.
    const leftOut = isOutOfReserve(this.#store) ? { times: [] } : {};
    const commands = dueSchedules(this.#store, passed).map((command): JobCommand => ({
      type: "schedule",
      command: { ...command, ...leftOut },
    }));
    if (this.#store.firstTimer("runTimers") <= passed) commands.push({ type: "run", command: { type: "wake" } });
    if (this.#store.firstTimer("queueTimers") <= passed) commands.push({ type: "queue", command: { type: "tend" } });
    return commands;
  }

  confirmed(): void {
    this.#isConfirming = false;
    this.#isConfirmed = true;
    this.#pauseMs = 0;
  }

  /** No majority answered. The next attempt follows after a pause that doubles each time. */
  postponed(now: Instant): void {
    this.#isConfirming = false;
    this.#pauseMs = nextPause(this.#pauseMs, limits.log.silenceMaxMs, limits.jobs.jobTimerPauseMs);
    this.#notBefore = now + this.#pauseMs;
  }

  /** @returns the time for the durable alarm by the machine's clock, or null. */
  alarmAt({ now, clock, logNow }: Times): number | null {
    const due = this.#due;
    if (due === Infinity) return null;
    const dueInMs = due + this.#delayMs - logNow;
    // If a timer is overdue and no pause applies, a barrier is running or the replica is halted. The alarm is then only
    // a fallback in case of a restart.
    const againInMs = this.#notBefore > now && !this.#isConfirming ? this.#notBefore - now : limits.log.readMs;
    const inMs = dueInMs > 0 ? dueInMs : againInMs;
    return clock + Math.min(inMs, limits.jobs.jobDelaySecondsMax * 1000);
  }
}

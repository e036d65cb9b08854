/** What the results of one check amount to: its status after the thresholds, and when to report it. Reads no clock. */
import { limits } from "../../support/limits.ts";
import type { Check, Result, Status } from "./model.ts";

export interface Report {
  readonly status: Status;
  readonly output: string;
  /** Seconds for which every run has failed. */
  readonly criticalFor: number;
}

export class Progress {
  readonly check: Check;
  #status: Status;
  /** Consecutive results that contradict the status. */
  #streak = 0;
  #output = "";
  #outputAt = -Infinity;
  #ranAt = -Infinity;
  /** Null: the last run did not fail, or the status is not critical. */
  #criticalMs: number | null = null;
  #unsent: Report | null = null;
  /** Null: it is unknown what Synod has. */
  #stored: { readonly status: Status; readonly at: number } | null = null;

  constructor(check: Check) {
    this.check = check;
    this.#status = check.status;
  }

  /** The newest report, unless Synod has it. Each run makes one, so a check that does not run is not renewed. */
  get unsent(): Report | null {
    return this.#unsent;
  }

  /** Whether the report needs a request. Others are sent along with it. */
  get isDue(): boolean {
    if (this.#unsent === null) return false;
    const { interval, ttl, deregisterAfter = Infinity, instance } = this.check;
    if (this.#stored?.status !== this.#unsent.status) return true;
    if (instance !== null && this.#unsent.criticalFor >= deregisterAfter) return true;
    // Synod counts a check as missing after half of its ttl (SPEC H1). The next run must be well before that.
    return (this.#ranAt - this.#stored.at) / 1000 + interval > 0.4 * ttl;
  }

  /** @param now in ms. @returns whether this is the first result, or the status has changed. */
  ran(result: Result, now: number): boolean {
    const { successBeforePassing = 0, failuresBeforeCritical = 0, interval, timeout } = this.check;
    const [before, streakBefore] = [this.#status, this.#streak];
    const isFailure = result.status === "critical";
    const needed = isFailure ? failuresBeforeCritical : successBeforePassing;
    const isHeld = isFailure !== (before === "critical") && this.#streak + 1 < needed;
    this.#streak = isHeld ? this.#streak + 1 : 0;
    if (!isHeld) this.#status = result.status;
    // S7: time in which this process stood still does not count.
    const observedMs = Math.min(now - this.#ranAt, (interval + timeout) * 1000);
    if (!isFailure || isHeld || result.isRefused === true) this.#criticalMs = null;
    else this.#criticalMs = this.#criticalMs === null ? 0 : this.#criticalMs + observedMs;
    const isNews = before !== this.#status || this.#ranAt === -Infinity;
    // Each new output is a revision, which wakes all clients that wait for the service.
    if (isNews || (!isHeld && (streakBefore > 0 || now - this.#outputAt >= limits.checkOutputMs))) {
      [this.#output, this.#outputAt] = [result.output, now];
    }
    this.#ranAt = now;
    this.#unsent = { status: this.#status, output: this.#output, criticalFor: (this.#criticalMs ?? 0) / 1000 };
    return isNews;
  }

  /** @param sentAt when the request was sent, in ms. */
  stored(report: Report, sentAt: number): void {
    this.#stored = { status: report.status, at: sentAt };
    if (this.#unsent === report) this.#unsent = null;
  }

  /** Synod may have any state: a report failed, or the check was registered again. */
  forgetStored(): void {
    this.#stored = null;
  }
}

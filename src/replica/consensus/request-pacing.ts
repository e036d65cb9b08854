/**
 * Decides when a replica sends the next call that combines the requests of several senders. It counts received
 * messages, not the commands in them, because a gateway or replica sends nothing more until it gets its answer. Waiting
 * for as many commands as last time could mean waiting for commands that cannot come. Affects liveness only.
 */
import type { Instant } from "../../support/brand.ts";
import { CallPacing } from "../../support/timing/call-pacing.ts";
import type { Step } from "../step.ts";

export class RequestPacing {
  readonly #pace: CallPacing;
  /** Messages received since the last call was sent. */
  #counted = 0;

  /** @param gapMs the usual time between two calls, in ms. */
  constructor(gapMs: number) {
    this.#pace = new CallPacing(gapMs);
  }

  /** The number of senders that wait for the next call. The replica's own requests come without a message. */
  get #waiting(): number {
    return Math.max(1, this.#counted);
  }

  /** Counts the message of this step, once. */
  requestArrived(step: Step): void {
    if (step.counted.includes(this)) return;
    step.counted.push(this);
    this.#counted += 1;
    this.#pace.requestsArrived(step.now);
  }

  /** True if the next call may be sent. Otherwise sets a timer for that time. @param underWay the open calls. */
  maySend(step: Step, underWay: number): boolean {
    const at = this.#pace.nextAt(underWay, this.#waiting);
    if (at <= step.now) return true;
    if (at < Infinity) step.wakeBy(at);
    return false;
  }

  /** Records that one call was sent for all waiting requests. */
  callSent(now: Instant): void {
    this.#pace.callSent(now, this.#waiting);
    this.#counted = 0;
  }

  callAnswered(now: Instant, tookMs: number): void {
    this.#pace.callAnswered(now, tookMs, this.#counted);
  }

  timerFired(lateMs: number): void {
    this.#pace.timerFired(lateMs);
  }
}

/**
 * Decides when to abort the HTTP request that delivers (pushes) a job to its URL: at the queue's timeout, or before the
 * job's lease can expire (SPEC J9). The decision uses only the local clock, so a replica that is cut off stops before
 * another replica starts the job again.
 */
import type { AttemptUpdate } from "../../../../src/store/jobs/queues/job-commands.ts";
import { reportOfStop } from "../../../features/jobs/push.ts";
import type { HandlersPlatform } from "./handled-queues.ts";
import { jobErrorPhrases } from "../../../../src/support/text/phrases.ts";

type Clock = Pick<HandlersPlatform, "now" | "after">;

export interface ClaimTimes {
  /** When the claim, the request for the job, was sent. The lease began after this time. */
  readonly sentAt: number;
  /** When the response to the claim arrived. The timeout counts from this time. */
  readonly receivedAt: number;
  readonly leaseMs: number;
  readonly timeoutMs: number | undefined;
}

/** The request is aborted after this share of the lease without a renewal. The library's workers use the same share. */
const trustedShare = 0.8;

export class PushStop {
  readonly #controller = new AbortController();
  readonly signal: AbortSignal = this.#controller.signal;
  readonly #clock: Clock;
  readonly times: ClaimTimes;
  #renewedAt = -Infinity;
  #cancel = (): void => undefined;

  constructor(clock: Clock, times: ClaimTimes) {
    this.#clock = clock;
    this.times = times;
    // If the response to the claim came too late, the job is released, which does not count as an attempt.
    if (clock.now() >= times.sentAt + times.leaseMs * trustedShare) this.abort();
    else this.renewed(times.sentAt);
  }

  /** Extends the time. @param sentAt when the last successful claim or renewal was sent (J37). */
  renewed(sentAt: number): void {
    if (this.signal.aborted || sentAt <= this.#renewedAt) return;
    this.#renewedAt = sentAt;
    const { receivedAt, leaseMs, timeoutMs = Infinity } = this.times;
    const timeoutAt = receivedAt + timeoutMs;
    const trustedUntil = sentAt + leaseMs * trustedShare;

    this.clearTimer();
    this.#cancel = this.#clock.after(Math.max(0, Math.min(timeoutAt, trustedUntil) - this.#clock.now()), () => {
      this.#controller.abort(
        timeoutAt <= trustedUntil
          ? "timeout: the attempt ran longer than the queue allows"
          : `${jobErrorPhrases.push}the request was closed, because its replica could not renew the lease`,
      );
    });
  }

  abort(): void {
    this.clearTimer();
    this.#controller.abort();
  }

  clearTimer(): void {
    this.#cancel();
  }

  /** The result to report. An abort by the timer yields `released`, which is turned into a failure here. */
  reportOf(update: AttemptUpdate): AttemptUpdate {
    return update.type === "released" ? reportOfStop(this.signal) : update;
  }
}

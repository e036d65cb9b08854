/**
 * Decides when to send a call that can carry several requests: a batch of the log, commands forwarded to the leader, a
 * call that confirms reads with a majority, or a gateway's call to its replica. No safety rule depends on it.
 *
 * With one client, each request is sent at once. With several clients, the next call waits a moment for as many
 * requests as the last call carried, because the clients that just got a response are about to send again. A near
 * target gets one call at a time. A distant target gets several, separated by a pause, the "gap". Late timers show that
 * this process is overloaded, and then the gap grows.
 *
 * Requests share calls because a call costs several times as much as one more request in it. The duration of calls is
 * no measure of overload, because it also grows with distance.
 */

/** How long the shortest duration of a call is remembered, in ms: between once and twice this time. */
const periodMs = 30_000;

/** A timer may be this late, in ms. Each further ms adds `stretch` ms to the gap, up to `longestGaps` usual gaps. */
const toleratedLateMs = 1;
const stretch = 8;
const longestGaps = 8;

/** The next call waits for returning clients at most this many gaps. */
const maxWaitGaps = 1;

export class CallPacing {
  readonly #defaultGapMs: number;
  /** How late timers were, as a moving average, and whether any timer has fired in the current period. */
  #lateMs = 0;
  #timerRangInPeriod = false;
  #leftAt = -Infinity;
  #endedAt = -Infinity;
  #carried = 0;
  /** A call is sent at once when this many requests wait: as many as the last call carried, plus those behind it. */
  #expected = 1;
  /** How many clients of the last answered call have not sent their next request yet. */
  #returning = 0;
  /** The time from an answer until its clients have sent again, in ms: a moving average. */
  #returnMs: number;
  /** The shortest duration of a call in the current and in the previous period, in ms. */
  #quickest = Infinity;
  #quickestBefore = Infinity;
  #periodStart = 0;

  /** @param gapMs the usual time between two calls, in ms. */
  constructor(gapMs: number) {
    this.#defaultGapMs = gapMs;
    this.#returnMs = gapMs / 2;
  }

  /**
   * @param underWay the calls without an answer yet. @param waiting the requests for the next call.
   * @returns when the next call may leave: a time in the past means now, `Infinity` means after an answer.
   */
  nextAt(underWay: number, waiting: number): number {
    if (underWay === 0) {
      if (waiting >= this.#expected) return -Infinity;
      return Math.max(this.#leftAt + this.#gapMs, this.#endedAt + this.#maxWaitMs);
    }
    const quickest = Math.min(this.#quickest, this.#quickestBefore);
    return quickest <= underWay * this.#gapMs ? Infinity : this.#leftAt + this.#gapMs;
  }

  get #gapMs(): number {
    const busyMs = stretch * Math.max(0, this.#lateMs - toleratedLateMs);
    return Math.min(longestGaps * this.#defaultGapMs, this.#defaultGapMs + busyMs);
  }

  get #maxWaitMs(): number {
    const longest = maxWaitGaps * this.#gapMs;
    return this.#returnMs > longest ? 0 : Math.min(longest, Math.ceil(1.25 * this.#returnMs));
  }

  timerFired(lateMs: number): void {
    // Limited to the lateness that gives the longest gap, so that one long sleep has no lasting effect.
    const most = toleratedLateMs + (longestGaps * this.#defaultGapMs) / stretch;
    this.#lateMs += (Math.min(most, Math.max(0, lateMs)) - this.#lateMs) / 8;
    this.#timerRangInPeriod = true;
  }

  requestsArrived(now: number, count = 1): void {
    if (this.#returning === 0) return;
    this.#returning = Math.max(0, this.#returning - count);
    if (this.#returning === 0) this.#learnReturn(now - this.#endedAt);
  }

  /** A client of the last answered call has sent its next request elsewhere, so the next call does not wait for it. */
  clientLeft(now: number): void {
    if (this.#returning === 0) return;
    this.#expected = Math.max(1, this.#expected - 1);
    this.requestsArrived(now);
  }

  #learnReturn(ms: number): void {
    this.#returnMs += (Math.min(ms, 2 * maxWaitGaps * this.#gapMs) - this.#returnMs) / 4;
  }

  /** @param carried the number of requests in the call. */
  callSent(now: number, carried: number): void {
    this.#leftAt = now;
    this.#carried = carried;
  }

  /** A call was answered. @param tookMs its duration. @param waiting the requests that arrived in the meantime. */
  callAnswered(now: number, tookMs: number, waiting: number): void {
    // Some clients have not sent again since the previous answer, so their time to return is at least this long.
    if (this.#returning > 0) this.#learnReturn(now - this.#endedAt);
    this.#endedAt = now;
    this.#returning = this.#carried;
    this.#expected = Math.max(1, this.#carried + waiting);
    if (now - this.#periodStart > periodMs) {
      this.#periodStart = now;
      this.#quickestBefore = this.#quickest;
      this.#quickest = Infinity;
      // Forget the lateness after a period without timers. With a single client no timer would ever correct it.
      if (!this.#timerRangInPeriod) this.#lateMs = 0;
      this.#timerRangInPeriod = false;
    }
    this.#quickest = Math.min(this.#quickest, tookMs);
  }
}

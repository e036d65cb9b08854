/**
 * Decides when a replica's answer to one copy of a request is late (SPEC L25, L32). A small request gets the measured
 * wait. Any other request may take long for a good reason, such as a watch, a large write or the first call to a
 * sleeping object. Its answer is late when the replica's signs of life stop. No safety rule depends on this.
 *
 * A Durable Object usually fails by hanging. Gateway, follower and relay share one wait, because a caller would
 * otherwise wait for the sum of their timeouts. The late call stays open, because a copy is safe (X1). Signs of life
 * travel within the open call. Waiting at two replicas would keep both awake and billed, and short polls would be
 * billed requests. A watch over a WebSocket gets no signs of life.
 */
import { isWrite } from "../../../src/replica/batches.ts";
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import { assertNever } from "../../../src/support/assert.ts";
import { limits } from "../../../src/support/limits.ts";
import { patienceMs, workMs, type Patience } from "../../../src/support/timing/patience.ts";
import type { RequestContext } from "../../context.ts";
import { replicasOf } from "../current-regions.ts";
import { AnswerTimes } from "../memory/answer-times.ts";
import { isMarkedWrite } from "../renewing.ts";
import { kindOf } from "./choose-lane.ts";

/** The longest wait for an answer or a first sign of life, in ms. */
const firstSignMs = limits.gateway.signGapMs + limits.log.slowMs;

export function answerTimesOf(context: RequestContext, region: string): AnswerTimes {
  const known = context.memory.answerTimes.get(context, region);
  if (known !== null) return known;
  const times = new AnswerTimes();
  context.memory.answerTimes.set(context, region, times);
  return times;
}

/**
 * Another region whose replica has just been late for any request. A lock's renewal, for example, is a read and then a
 * write. If the write did not name that replica, its receiver would wait for the same leader again.
 */
function justLateAt(context: RequestContext, receiver: string): string | undefined {
  if (context.memory.unreachable.size === 0) return undefined;
  const since = context.now() - limits.log.slowMs;
  return replicasOf(context).find((region) => region !== receiver && answerTimesOf(context, region).missedAt > since);
}

/** How long the replica may hold a request on purpose. */
export const heldMsOf = (request: ClientRequest): number =>
  request.type === "watch" || request.type === "claim" ? request.waitMs : 0;

/** What a gateway waits for. `patience` has the answer times of similar requests, and gets this answer's time. */
type Expectation =
  /** A small request: its answer is due after the measured wait. */
  | { readonly type: "measured"; readonly patience: Patience }
  /** A small request without a usable measurement: signs of life extend the wait. */
  | { readonly type: "measuring"; readonly patience: Patience }
  /** A request whose answer time says nothing about the replica: only signs of life count. */
  | { readonly type: "signs-only" };

export class AnswerWait {
  /** The region whose replica has not answered an earlier copy of this request in time, or a request just before it. */
  readonly lateAt: string | undefined;
  readonly #region: string;
  readonly #context: RequestContext;
  readonly #times: AnswerTimes;
  readonly #sentAt: number;
  readonly #isWrite: boolean;
  /** How long even a replica that gives signs of life may take. One of 0.6.0 gives them while it is cut off. */
  readonly #longestMs: number;
  #expectation: Expectation;
  #nextSignBy = -Infinity;
  /** The time after which the answer was late, if it was. */
  #missedMs = Infinity;

  /** @param late the wait for an earlier copy, if that is late. */
  constructor(context: RequestContext, request: ClientRequest, region: string, late?: AnswerWait) {
    this.lateAt = late === undefined ? justLateAt(context, region) : late.#region;
    this.#region = region;
    this.#context = context;
    this.#times = answerTimesOf(context, region);
    this.#sentAt = context.now();
    this.#isWrite = isWrite(request);
    this.#longestMs =
      late === undefined
        ? heldMsOf(request) + hedgeMsOf(context, request)
        : Math.max(late.#sentAt + late.#longestMs - this.#sentAt, limits.gateway.hedgeAgainMs);
    // The answer to a later copy may include a takeover, so it is neither expected nor counted as usual.
    const kind = late !== undefined || isMarkedWrite(context, request) ? null : kindOf(request);
    this.#expectation = kind === null ? { type: "signs-only" } : this.#expectationOf(this.#times.patience[kind]);
  }

  #expectationOf(patience: Patience): Expectation {
    // The measured wait has an upper bound. A replica that needs that long would get a copy of every request.
    const isUsable = (this.#measuredMs(patience) ?? Infinity) < limits.log.silenceMaxMs;
    return { type: isUsable ? "measured" : "measuring", patience };
  }

  get needsSigns(): boolean {
    return this.#expectation.type !== "measured";
  }

  /** Null if no recent answer was measured. It grows during this wait if earlier requests turn out to be slow. */
  #measuredMs(patience: Patience): number | null {
    const longestMs = this.#times.isMissing ? 0 : patience.longestMs(this.#sentAt);
    return longestMs === null ? null : patienceMs(longestMs);
  }

  /** The encoded request has turned out to be large. */
  markLarge(): void {
    this.#expectation = { type: "signs-only" };
  }

  /** The replica has given a sign of life, and will give the next one by the time `nextAt`. */
  alive(nextAt: number): void {
    this.#nextSignBy = nextAt + limits.log.slowMs;
  }

  markLate(): void {
    this.#times.missedAt = this.#context.now();
    this.#missedMs = this.#times.missedAt - this.#sentAt;
  }

  answered(reply: ClientReply | null): void {
    if (reply === null || reply.type === "failed") return;
    const now = this.#context.now();
    if (this.#expectation.type !== "signs-only")
      this.#expectation.patience.answered(now, now - this.#sentAt, this.#missedMs);
    if (this.#isWrite) this.#times.wroteAt = now;
  }

  /** When the answer is late, unless the replica gives a further sign of life. */
  get dueAt(): number {
    const expectation = this.#expectation;
    switch (expectation.type) {
      case "measured":
        return this.#expectedAt(expectation.patience) + this.#forBytesMs;
      case "measuring":
        return this.#dueWithSigns(this.#expectedAt(expectation.patience));
      case "signs-only":
        return this.#dueWithSigns(this.#sentAt + firstSignMs);
      default:
        return assertNever(expectation, "expectation");
    }
  }

  #expectedAt(patience: Patience): number {
    return this.#sentAt + (this.#measuredMs(patience) ?? firstSignMs);
  }

  /** The time that the replica needs for this gateway's unanswered large requests. */
  get #forBytesMs(): number {
    return workMs(this.#times.unansweredBytes(this.#context.now()), replicasOf(this.#context).length);
  }

  /** @param expectedAt when the answer or the first sign of life is due. */
  #dueWithSigns(expectedAt: number): number {
    const times = this.#times;
    // A replica that completes writes is only busy, and a copy would add to its work.
    const latestAt = Math.max(this.#sentAt, this.#isWrite ? times.wroteAt : 0) + this.#longestMs;
    if (!times.givesSignsOfLife) return latestAt;
    // Under load, a call can wait long for its turn. Other calls then show that the replica is alive.
    const silentAt = Math.min(times.heardAt + firstSignMs, this.#sentAt + this.#longestMs);
    return Math.min(latestAt, Math.max(expectedAt, this.#nextSignBy, silentAt) + this.#forBytesMs);
  }
}

function hedgeMsOf(context: RequestContext, request: ClientRequest): number {
  if (request.type === "read" && request.consistency.type === "local") return limits.gateway.localHedgeMs;
  return isMarkedWrite(context, request) ? limits.gateway.renewalHedgeMs : limits.gateway.hedgeMs;
}

/** @returns the first of the answers, or null once the time is `dueAt()`, which may move meanwhile, or `until`. */
export const firstOf = <Answer>(
  context: RequestContext,
  answers: Iterable<Promise<Answer>>,
  dueAt: () => number,
  until: number,
): Promise<Answer | null> =>
  new Promise((resolve, reject) => {
    let cancel = (): void => undefined;
    const look = (plannedAt: number, wasDue: boolean): void => {
      const now = context.now();
      const leftMs = Math.min(dueAt(), until) - now;
      if (leftMs <= 0 && wasDue) return resolve(null);
      // A late timer shows a pause of this process, which has held up the answer too. So the answer gets that time again.
      const pausedMs = Math.min(now - plannedAt, limits.log.slowMs, until - now);
      const waitMs = leftMs > 0 ? leftMs : Math.max(0, pausedMs);
      cancel = context.after(waitMs, () => look(now + waitMs, leftMs <= 0));
    };
    look(context.now(), false);
    for (const answer of answers) void answer.then(resolve, reject).then(() => cancel());
  });

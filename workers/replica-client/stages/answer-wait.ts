/**
 * Decides when a replica's answer to one copy of a request is late, so that the next replica gets a copy (SPEC L25,
 * L32). A Durable Object usually fails by hanging, so only time reveals a failure. The late call stays open, because a
 * second copy does no harm (X1). No safety rule depends on this file.
 *
 * There are two ways to tell that an answer is late:
 * - A small request gets the measured wait, which is a little more than the replica's recent answer times.
 * - Any other request may take long for a good reason, such as a watch, a large write or the first call to a sleeping
 *   object. The replica then sends signs of life within the open call, and the answer is late when they stop.
 *
 * Signs of life are the cheapest way to watch a long call. Waiting at two replicas would keep both awake and billed,
 * and short polls would be billed requests. A watch over a WebSocket gets no signs of life.
 */
import { isWrite } from "../../../src/replica/batches.ts";
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import { assertNever } from "../../../src/support/assert.ts";
import { limits } from "../../../src/support/limits.ts";
import { workMs } from "../../../src/support/timing/patience.ts";
import type { RequestContext } from "../../context.ts";
import { replicasOf } from "../current-regions.ts";
import { replicaStatesOf, type ReplicaStates } from "../memory/replica-states.ts";
import { isMarkedWrite } from "../renewing.ts";
import { kindOf, type Kind } from "./choose-lane.ts";

/** The longest wait for an answer or a first sign of life, in ms. */
const firstSignMs = limits.gateway.signGapMs + limits.log.slowMs;

/** What a gateway waits for. The answer's time is recorded for later requests of the same `kind`. */
type Expectation =
  /** A small request: its answer is due after the measured wait. */
  | { readonly type: "measured"; readonly kind: Kind }
  /** A small request without a usable measurement: signs of life extend the wait. */
  | { readonly type: "measuring"; readonly kind: Kind }
  /** A request whose answer time says nothing about the replica: only signs of life count. */
  | { readonly type: "signs-only" };

export class AnswerWait {
  /**
   * The region whose replica was late for an earlier copy of this request, or for a request just before it. A write
   * names that region, so that its receiver does not wait for the same replica again.
   */
  readonly lateRegion: string | undefined;
  readonly #region: string;
  readonly #context: RequestContext;
  readonly #states: ReplicaStates;
  readonly #sentAt: number;
  readonly #isWrite: boolean;
  /** How long even a replica that gives signs of life may take. Version 0.6.0 gives them even without a majority. */
  readonly #longestMs: number;
  #expectation: Expectation;
  /** When the next sign of life is overdue. In the past until the first sign has come. */
  #nextSignBy = -Infinity;
  /** How long the gateway had waited when the answer became late. Infinity while it is not late. */
  #missedMs = Infinity;

  /** @param late the wait for an earlier copy, if that is late. */
  constructor(context: RequestContext, request: ClientRequest, region: string, late?: AnswerWait) {
    this.#region = region;
    this.#context = context;
    this.#states = replicaStatesOf(context);
    this.#sentAt = context.now();
    this.#isWrite = isWrite(request);

    if (late === undefined) {
      this.lateRegion = this.#states.justLate(replicasOf(context), region, this.#sentAt);
      this.#longestMs = heldMsOf(request) + hedgeMsOf(context, request);
      this.#expectation = this.#expectationOf(request);
    } else {
      // All copies share the longest wait of the first, so that their waits do not add up. Each gets a minimum.
      const restOfEarlierWaitMs = late.#sentAt + late.#longestMs - this.#sentAt;
      this.lateRegion = late.#region;
      this.#longestMs = Math.max(restOfEarlierWaitMs, limits.gateway.hedgeAgainMs);
      // This answer may include a change of the leader, so its time says nothing about the replica.
      this.#expectation = { type: "signs-only" };
    }
  }

  #expectationOf(request: ClientRequest): Expectation {
    const kind = kindOf(request);
    const isSmall = kind !== null;
    // The leader may delay a marked write, which is a lease renewal, on purpose.
    if (!isSmall || isMarkedWrite(this.#context, request)) return { type: "signs-only" };

    // The measured wait has an upper bound. A replica that needs that long would get a copy of every request.
    const waitMs = this.#states.measuredWaitMs(this.#region, kind, this.#sentAt);
    const isUsable = waitMs !== null && waitMs < limits.log.silenceMaxMs;
    return { type: isUsable ? "measured" : "measuring", kind };
  }

  get needsSigns(): boolean {
    return this.#expectation.type !== "measured";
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
    const now = this.#context.now();
    this.#states.late(this.#region, now);
    this.#missedMs = now - this.#sentAt;
  }

  /** @param reply null if the call has failed. */
  answered(reply: ClientReply | null): void {
    if (reply === null || reply.type === "failed") return;
    const now = this.#context.now();
    if (this.#isWrite) this.#states.wrote(this.#region, now);

    if (this.#expectation.type === "signs-only") return;
    const tookMs = now - this.#sentAt;
    this.#states.measured(this.#region, this.#expectation.kind, now, tookMs, this.#missedMs);
  }

  /** When the answer is late. The time moves with each sign of life, and when other requests turn out to be slow. */
  get dueAt(): number {
    const expectation = this.#expectation;
    switch (expectation.type) {
      case "measured":
        return this.#measuredWaitEndsAt(expectation.kind) + this.#backlogMs;
      case "measuring":
        return this.#dueWithSigns(this.#measuredWaitEndsAt(expectation.kind));
      case "signs-only":
        return this.#dueWithSigns(this.#sentAt + firstSignMs);
      default:
        return assertNever(expectation, "expectation");
    }
  }

  #measuredWaitEndsAt(kind: Kind): number {
    const waitMs = this.#states.measuredWaitMs(this.#region, kind, this.#sentAt) ?? firstSignMs;
    return this.#sentAt + waitMs;
  }

  /** The time that the replica needs for this gateway's unanswered large requests. */
  get #backlogMs(): number {
    const bytes = this.#states.unansweredBytes(this.#region, this.#context.now());
    return workMs(bytes, replicasOf(this.#context).length);
  }

  /** The answer is late when the replica has fallen silent, or when the longest wait ends, whichever comes first. */
  #dueWithSigns(firstSignBy: number): number {
    const latestAt = this.#longestWaitEndsAt;
    if (!this.#states.givesSignsOfLife(this.#region)) return latestAt;

    // The replica is silent once all three are overdue: its first sign, its next sign, and news from any other call.
    const silentAt = Math.max(firstSignBy, this.#nextSignBy, this.#otherNewsBy);
    return Math.min(latestAt, silentAt + this.#backlogMs);
  }

  get #longestWaitEndsAt(): number {
    if (!this.#isWrite) return this.#sentAt + this.#longestMs;

    // Each completed write restarts the wait. The replica is only busy then, and a copy would add to its work.
    const restartedAt = Math.max(this.#sentAt, this.#states.wroteAt(this.#region));
    return restartedAt + this.#longestMs;
  }

  /**
   * Under load, a call can wait long for its turn. News from other calls then shows that the replica is alive. Such news
   * counts only during the original longest wait, because this call may have been lost.
   */
  get #otherNewsBy(): number {
    const overdueAt = this.#states.heardAt(this.#region) + firstSignMs;
    return Math.min(overdueAt, this.#sentAt + this.#longestMs);
  }
}

/** How long the replica may hold a request on purpose. */
export const heldMsOf = (request: ClientRequest): number =>
  request.type === "watch" || request.type === "claim" ? request.waitMs : 0;

/** The longest wait for the first copy of a request, beyond the time for which the replica may hold it. */
function hedgeMsOf(context: RequestContext, request: ClientRequest): number {
  if (request.type === "read" && request.consistency.type === "local") return limits.gateway.localHedgeMs;
  return isMarkedWrite(context, request) ? limits.gateway.renewalHedgeMs : limits.gateway.hedgeMs;
}

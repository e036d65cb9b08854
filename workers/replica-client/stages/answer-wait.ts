/**
 * Computes `dueAt`: the time at which a replica's answer is late. The gateway then sends a copy of the request to the
 * next replica (a hedged request). A Durable Object usually fails by hanging, so only time reveals a failure. The late
 * call stays open, and a write that arrives twice is applied once. So a wrong `dueAt` costs only time or calls.
 *
 * There are two ways to tell that an answer is late (SPEC L25, L32):
 *
 * 1. By measurement. A small request usually takes as long as the previous ones. Its answer is late after the measured
 *    wait, which is a little more than the replica's recent answer times.
 *
 * 2. By signs of life. A watch, a large write or the first call to a sleeping object may take long for a good reason.
 *    The replica then sends keep-alive messages within the open call. The answer is late at the earlier of two times:
 *    - The replica has fallen silent (`#silentAt`), so it probably hangs.
 *    - The longest wait has ended (`#longestWaitEndsAt`), so the replica is alive but does not get the work done.
 *
 * Signs of life are free. Waiting at two replicas instead would keep both awake and billed, and short polls would be
 * billed requests. A watch over a WebSocket gets no signs of life.
 */
import { isWrite } from "../../../src/replica/batches.ts";
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import { assertNever } from "../../../src/support/assert.ts";
import { limits } from "../../../src/support/limits.ts";
import { workMs } from "../../../src/support/timing/hedge-delay.ts";
import type { RequestContext } from "../../context.ts";
import { replicasOf } from "../current-regions.ts";
import { replicaStatesOf, type ReplicaStates } from "../memory/replica-states.ts";
import { isMarkedWrite } from "../renewing.ts";
import { kindOf, type Kind } from "./choose-lane.ts";

/** How long a healthy replica may stay silent, in ms: the gap between two signs of life, plus a slow delivery. */
const allowedSilenceMs = limits.gateway.signGapMs + limits.log.slowMs;

/** Which way applies to a request. If it has a `kind`, its answer time is recorded for later requests of that kind. */
type Expectation =
  /** Way 1: a small request, whose answer is due after the hedge delay. */
  | { readonly type: "measured"; readonly kind: Kind }
  /** Way 2, for a small request without a usable measurement. Its answer provides one. */
  | { readonly type: "measuring"; readonly kind: Kind }
  /** Way 2, for a request whose answer time says nothing about the replica. */
  | { readonly type: "signs-only" };

/** The wait for one copy of a request, at one replica. */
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
  /** The longest wait. It ends the wait for a replica that gives signs of life, but does not get the work done. */
  readonly #longestWaitMs: number;
  #expectation: Expectation;
  /** When the next sign of life is overdue. In the past until the first sign has come. */
  #nextSignBy = -Infinity;
  /** How long the gateway had waited when the answer became late. Infinity while it is not late. */
  #missedMs = Infinity;

  /** @param late the wait for an earlier copy of the request, if this copy is sent because that one is late. */
  constructor(context: RequestContext, request: ClientRequest, region: string, late?: AnswerWait) {
    this.#region = region;
    this.#context = context;
    this.#states = replicaStatesOf(context);
    this.#sentAt = context.now();
    this.#isWrite = isWrite(request);

    if (late === undefined) {
      this.lateRegion = this.#states.justLate(replicasOf(context), region, this.#sentAt);
      this.#longestWaitMs = heldMsOf(request) + hedgeMsOf(context, request);
      this.#expectation = this.#expectationOf(request);
    } else {
      // If each copy had a full longest wait, the request could time out before all replicas are asked. So a further
      // copy gets what is left of the earlier wait, but at least `hedgeAgainMs`.
      const restOfEarlierWaitMs = late.#sentAt + late.#longestWaitMs - this.#sentAt;
      this.lateRegion = late.#region;
      this.#longestWaitMs = Math.max(restOfEarlierWaitMs, limits.gateway.hedgeAgainMs);
      // This answer may include a change of the leader, so its time says nothing about the replica.
      this.#expectation = { type: "signs-only" };
    }
  }

  #expectationOf(request: ClientRequest): Expectation {
    const kind = kindOf(request);
    const isSmall = kind !== null;
    // A marked write is a lease renewal that the leader may delay on purpose, to commit it together with others.
    if (!isSmall || isMarkedWrite(this.#context, request)) return { type: "signs-only" };

    // The hedge delay is capped at `silenceMaxMs`. If a replica is slower than that, the capped wait would make every
    // answer late. So signs of life are used instead.
    const waitMs = this.#states.measuredWaitMs(this.#region, kind, this.#sentAt);
    const isUsable = waitMs !== null && waitMs < limits.log.silenceMaxMs;
    return { type: isUsable ? "measured" : "measuring", kind };
  }

  /** Whether the call must ask the replica for signs of life. */
  get needsSigns(): boolean {
    if (this.#expectation.type !== "measured") return true;
    // Without a sign, the lane would take a slow answer for a queue, and hold further requests (G72).
    return this.#hedgeDelayEndsAt(this.#expectation.kind) - this.#sentAt >= limits.gateway.lateCallMs;
  }

  // --- what happens during the wait ---

  /** The answer will not take the usual time: the encoded request is large, or the read needs no barrier. */
  markUnusual(): void {
    this.#expectation = { type: "signs-only" };
  }

  /** The replica has given a sign of life, and will give the next one by the time `nextAt`. */
  alive(nextAt: number): void {
    this.#nextSignBy = nextAt + limits.log.slowMs;
  }

  /** `dueAt` has passed without an answer. */
  markLate(): void {
    const now = this.#context.now();
    this.#states.late(this.#region, now);
    this.#missedMs = now - this.#sentAt;
  }

  /** Records the answer, from which later requests compute their waits. @param reply null if the call has failed. */
  answered(reply: ClientReply | null): void {
    if (reply === null || reply.type === "failed") return;

    const now = this.#context.now();
    if (this.#isWrite) this.#states.wrote(this.#region, now);

    if (this.#expectation.type === "signs-only") return;
    const tookMs = now - this.#sentAt;
    this.#states.measured(this.#region, this.#expectation.kind, now, tookMs, this.#missedMs);
  }

  // --- when the answer is late ---

  /** When the answer is late. The time moves with each sign of life, and when other requests turn out to be slow. */
  get dueAt(): number {
    const expectation = this.#expectation;
    switch (expectation.type) {
      case "measured":
        return this.#hedgeDelayEndsAt(expectation.kind) + this.#backlogMs;
      case "measuring":
        return this.#dueWithSigns(this.#hedgeDelayEndsAt(expectation.kind));
      case "signs-only":
        return this.#dueWithSigns(this.#sentAt + allowedSilenceMs);
      default:
        return assertNever(expectation, "expectation");
    }
  }

  /** Without a recent measurement, the replica gets the time for one sign of life. */
  #hedgeDelayEndsAt(kind: Kind): number {
    const waitMs = this.#states.measuredWaitMs(this.#region, kind, this.#sentAt) ?? allowedSilenceMs;
    return this.#sentAt + waitMs;
  }

  /** Extra time for a replica that still works on large requests of this gateway, behind which this one may queue. */
  get #backlogMs(): number {
    const bytes = this.#states.unansweredBytes(this.#region, this.#context.now());
    return workMs(bytes, replicasOf(this.#context).length);
  }

  /** Way 2. @param firstSignBy when the answer or the first sign of life is overdue. */
  #dueWithSigns(firstSignBy: number): number {
    return Math.min(this.#longestWaitEndsAt, this.#silentAt(firstSignBy) + this.#backlogMs);
  }

  /** When the replica counts as silent: its signs in this call are overdue, and it is quiet in the other calls too. */
  #silentAt(firstSignBy: number): number {
    return Math.max(firstSignBy, this.#nextSignBy, this.#otherCallsQuietAt);
  }

  /**
   * Under load, this call may queue for long before the replica sees it and gives a sign. Answers and signs in the
   * gateway's other calls then show that the replica is alive. But this call may also have been lost, so they count for
   * at most one longest wait after it was sent.
   */
  get #otherCallsQuietAt(): number {
    const quietAt = this.#states.heardAt(this.#region) + allowedSilenceMs;
    return Math.min(quietAt, this.#sentAt + this.#longestWaitMs);
  }

  /** When the answer is late even if signs of life still arrive. */
  get #longestWaitEndsAt(): number {
    if (!this.#isWrite) return this.#sentAt + this.#longestWaitMs;

    // A replica that completes other writes is only busy, and a copy would add to the load. So each of them restarts
    // the wait of this write.
    const restartedAt = Math.max(this.#sentAt, this.#states.wroteAt(this.#region));
    return restartedAt + this.#longestWaitMs;
  }
}

/** How long the replica may hold a request on purpose: a watch waits for a change, and a claim for a job. */
export const heldMsOf = (request: ClientRequest): number =>
  request.type === "watch" || request.type === "claim" ? request.waitMs : 0;

/** The longest wait for the first copy of a request, beyond the time for which the replica may hold it. */
function hedgeMsOf(context: RequestContext, request: ClientRequest): number {
  // A local read needs no other region, so it should be quick.
  if (request.type === "read" && request.consistency.type === "local") return limits.gateway.localHedgeMs;
  // A renewal must have time to reach another replica before its lease ends.
  return isMarkedWrite(context, request) ? limits.gateway.renewalHedgeMs : limits.gateway.hedgeMs;
}

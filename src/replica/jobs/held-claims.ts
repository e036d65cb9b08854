/**
 * Claims (workers' requests for jobs) that wait at this replica until their queue has a job (SPEC J17). A held claim is
 * not stored. It enters the log as an ordinary write right behind a command that adds jobs, so both share a batch. Jobs
 * that become ready in another way are noticed in the store. The log alone decides who gets a job (J1, J4).
 *
 * Storing the waiters in the log would bill idle workers. In return, a job loses an attempt if the claim's client or
 * gateway has gone unnoticed. So a held claim never starts a job's last attempt, and a worker that stops withdraws its
 * claim through the log (J41).
 */
import { limits } from "../../support/limits.ts";
import type { Operation } from "../../store/shared/command.ts";
import type { Store } from "../../store/store.ts";
import type { ClaimRequest, Failure } from "../messages.ts";
import { failed } from "../replies.ts";
import type { Step } from "../step.ts";
import type { HeldWrite } from "../writes/version-gate.ts";

interface HeldClaim extends HeldWrite {
  readonly queue: string;
  readonly max: number;
  readonly until: number;
}

/** The claims of one queue. */
interface Waiters {
  /** The oldest first. */
  readonly claims: Set<HeldClaim>;
  /** When to examine the queue again even if it has not changed, in steady (monotonic) time. */
  examineAt: number;
  /** A revision at which a gateway saw no job in the queue. An older store may show jobs that are gone. */
  after: number;
  /**
   * How many claims to release if the queue still has jobs after its next change. The count doubles each time, because
   * the number of ready jobs is unknown.
   */
  burst: number;
}

type Queues = Pick<Store, "claimable" | "takeChangedQueues" | "revision" | "loading" | "remembered">;

/** Claims scanned per ms of pause. Each wake-up visits all claims, so with many claims wake-ups are further apart. */
const scannedPerMs = 100;

const loading = "this replica is loading a snapshot from a peer";

export class HeldClaims {
  readonly #store: Queues;
  /** By the id of the command. */
  readonly #claims = new Map<string, HeldClaim>();
  readonly #queues = new Map<string, Waiters>();
  readonly #released: HeldClaim[] = [];
  /** When to look next for claims whose wait is over, and for queues that must be examined. */
  #nextAt = Infinity;

  constructor(store: Queues) {
    this.#store = store;
  }

  /**
   * Holds a claim. A second request with the same id replaces the first, so one with `waitMs` 0 withdraws a claim.
   * @returns true if the claim waits and this replica's state may be old.
   */
  hold(
    step: Step,
    handle: number,
    { write, waitMs, after }: ClaimRequest,
    from: string,
    ageMs: number | null,
  ): boolean {
    const earlier = this.#claims.get(write.id);
    if (earlier !== undefined) this.#end(step, earlier);
    const { queue, max } = write.operation.command.claim;
    const claim = { handle, request: write, from, queue, max, until: step.now + waitMs };
    if (waitMs === 0) this.#end(step, claim);
    else if (this.#store.loading) step.reply(handle, failed("catching-up", "not-applied", loading));
    else if (this.#claims.size >= limits.jobs.heldClaims) {
      const detail = `this replica has ${limits.jobs.heldClaims} waiting claims, its limit`;
      step.reply(handle, failed("too-many-watches", "not-applied", detail));
    } else {
      const waiters = this.#queues.get(queue) ?? { claims: new Set(), examineAt: 0, after: 0, burst: 1 };
      waiters.claims.add(claim);
      waiters.after = Math.max(waiters.after, after);
      this.#queues.set(queue, waiters);
      this.#claims.set(write.id, claim);
      this.#nextAt = Math.min(this.#nextAt, claim.until);
      this.#examine(step, queue, false);
      return ageMs === null || ageMs > limits.watches.watchConfirmMs || after > this.#store.revision;
    }
    return false;
  }

  /** Called for each newly queued command. If the command adds jobs, releases enough claims to take them. */
  follow(operation: Operation): void {
    if (this.#claims.size === 0 || operation.type !== "jobs") return;
    const { command } = operation;
    const report = command.type === "exchange" ? command.report : command;
    const adds = command.type === "add" ? [command] : report?.type === "report" ? (report.adds ?? []) : [];
    for (const { queue, jobs } of adds) {
      let left = jobs.filter(({ delayMs }) => delayMs === 0).length;
      for (const claim of this.#queues.get(queue)?.claims ?? []) {
        if (left <= 0) break;
        left -= claim.max;
        this.#release(claim);
      }
    }
  }

  /** Called after every event. @returns the claims that must be written now. */
  take(step: Step): readonly HeldWrite[] {
    const changed = this.#store.takeChangedQueues();
    if (this.#store.loading) this.failAll(step, "catching-up", loading);
    if (this.#claims.size > 0) {
      for (const queue of changed ?? this.#queues.keys()) this.#examine(step, queue, true);
      if (this.#nextAt <= step.now) this.#handleDue(step);
      if (this.#claims.size > 0) step.wakeBy(this.#nextAt);
    }
    return this.#released.splice(0);
  }

  failAll(step: Step, failure: Failure, detail: string): void {
    for (const { handle } of this.#claims.values()) step.reply(handle, failed(failure, "not-applied", detail));
    this.#claims.clear();
    this.#queues.clear();
  }

  #handleDue(step: Step): void {
    this.#nextAt = Infinity;
    for (const [queue, { examineAt }] of this.#queues) {
      if (examineAt <= step.now) this.#examine(step, queue, false);
      else this.#nextAt = Math.min(this.#nextAt, examineAt);
    }
    for (const claim of this.#claims.values()) {
      if (claim.until <= step.now) this.#end(step, claim);
      else this.#nextAt = Math.min(this.#nextAt, claim.until);
    }
    this.#nextAt = Math.max(this.#nextAt, step.now + Math.floor(this.#claims.size / scannedPerMs));
  }

  #examine(step: Step, queue: string, hasChanged: boolean): void {
    const waiters = this.#queues.get(queue);
    if (waiters === undefined) return;
    const isBehind = this.#store.revision < waiters.after;
    const inMs = isBehind ? limits.log.askAgainMs : this.#store.claimable(queue, step.logNow).inMs;
    // A released claim changes the queue, and so causes the next examination.
    waiters.examineAt = inMs === null || inMs === 0 ? Infinity : step.now + inMs;
    this.#nextAt = Math.min(this.#nextAt, waiters.examineAt);
    let count = inMs !== 0 ? 0 : hasChanged ? waiters.burst : 1;
    if (hasChanged) waiters.burst = Math.min(Math.max(1, 2 * count), limits.jobs.heldClaims);
    for (const claim of waiters.claims) {
      if (count <= 0) break;
      // J41: a withdrawn claim already has a stored outcome. It takes no job, so it is not counted.
      if (this.#store.remembered(claim.request.id) === null) count -= 1;
      this.#release(claim);
    }
  }

  #release(claim: HeldClaim): void {
    this.#remove(claim);
    this.#released.push(claim);
  }

  /** Ends a claim without writing it to the log. The reply only tells when the queue has a job to claim. */
  #end(step: Step, claim: HeldClaim): void {
    this.#remove(claim);
    const result = { type: "claimable", ...this.#store.claimable(claim.queue, step.logNow) } as const;
    step.reply(claim.handle, { type: "result", result, revision: this.#store.revision, ageMs: null });
  }

  #remove(claim: HeldClaim): void {
    this.#claims.delete(claim.request.id);
    const claims = this.#queues.get(claim.queue)?.claims;
    claims?.delete(claim);
    if (claims?.size === 0) this.#queues.delete(claim.queue);
  }
}

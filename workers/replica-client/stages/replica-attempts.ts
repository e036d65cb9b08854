/**
 * The attempts to get one request answered: which replicas have a copy of it, and when the next one gets a copy. Used
 * only by `choose-replica.ts`. Each copy has an `AnswerWait`, which says when its answer is late.
 */
import { limits } from "../../../src/support/limits.ts";
import type { ClientRequest } from "../../../src/replica/messages.ts";
import { isAbandoned, type RequestContext } from "../../context.ts";
import { Copies } from "../../http/responses/outcome.ts";
import { replicasOf } from "../current-regions.ts";
import { isOpen } from "../refusals.ts";
import { withoutWaiting } from "../renewing.ts";
import { isQuiet } from "../waking.ts";
import { AnswerWait } from "./answer-wait.ts";
import { firstOf } from "./first-of.ts";
import { avoid, inOrder } from "./replica-order.ts";
import type { SendToOne, Settled } from "./stage.ts";

export class ReplicaAttempts {
  /** Counts the copies that may still be applied. */
  readonly copies = new Copies();
  readonly #next: SendToOne;
  readonly #request: ClientRequest;
  readonly #arrivedAt: number;
  readonly #until: number;
  readonly #firstCopyMs: number | undefined;
  /** The unanswered copies by region, in the order in which they were sent. */
  readonly #open = new Map<string, Promise<Settled>>();
  #newestWait: AnswerWait | undefined;
  #firstLateWait: AnswerWait | undefined;
  #context: RequestContext;
  /** The regions of the namespace from which `#untried` was computed. */
  #replicas: readonly string[];
  #untried: string[];

  /** @param order the regions in the order in which they are tried. */
  constructor(
    next: SendToOne,
    context: RequestContext,
    request: ClientRequest,
    until: number,
    order: string[],
    firstCopyMs?: number,
  ) {
    this.#next = next;
    this.#context = context;
    this.#request = request;
    this.#arrivedAt = context.now();
    this.#until = until;
    this.#firstCopyMs = firstCopyMs;
    this.#replicas = replicasOf(context);
    this.#untried = order;
  }

  get areOpen(): boolean {
    return this.#open.size > 0;
  }

  /** True for a watch whose clients have all left (N9). */
  get areAbandoned(): boolean {
    return this.#request.type === "watch" && isAbandoned(this.#context);
  }

  /** Sends a copy to the next replica, if one is left, there is time, and somebody waits for the answer. */
  sendNext(): void {
    const region = this.#untried.shift();
    if (region === undefined || this.#until <= this.#context.now() || this.areAbandoned) return;
    this.copies.sent();
    this.#open.set(region, this.#send(region));
    // The leader may delay only the first copy of a lease renewal (E10).
    this.#context = withoutWaiting(this.#context);
  }

  /** @returns null when the next copy is due, or when the time is up. */
  firstAnswer(): Promise<Settled | null> {
    return firstOf(this.#context, this.#open.values(), () => this.#nextCopyAt, this.#until);
  }

  /** Infinity if no replica is left to get a copy. */
  get #nextCopyAt(): number {
    if (this.#untried.length === 0 || this.#newestWait === undefined) return Infinity;
    const { dueAt } = this.#newestWait;

    // The lookup of a token sends its first further copy sooner, if no replica has sent anything for long (L38).
    const firstCopyMs = this.#firstCopyMs;
    const isHurried = firstCopyMs !== undefined && this.#firstLateWait === undefined && isQuiet(this.#context);
    return isHurried ? Math.min(dueAt, this.#arrivedAt + firstCopyMs) : dueAt;
  }

  /** Sends a further copy, because no replica has answered in time. */
  hedge(): void {
    this.#newestWait?.markLate();
    this.#firstLateWait ??= this.#newestWait;
    this.sendNext();
  }

  /** Records that the call with one copy has ended. */
  close({ region, reply }: Settled): void {
    const hasSucceeded = reply !== null && reply.type !== "failed";
    if (hasSucceeded && this.#open.size > 1) this.#avoidOvertakenBy(region);
    this.#open.delete(region);

    const mayStillApply = reply === null || isOpen(reply);
    if (!mayStillApply) this.copies.settled();
  }

  /** The replicas that got their copy before the winner, and have not answered, are asked last for a while. */
  #avoidOvertakenBy(winner: string): void {
    const regions = [...this.#open.keys()];
    const overtaken = regions.slice(0, regions.indexOf(winner));
    for (const region of overtaken) avoid(this.#context, region);
  }

  /** Sends a copy to another replica in place of the one that has failed. */
  replace(failed: string): void {
    if (this.#replicas !== replicasOf(this.#context)) {
      // The namespace has moved to other regions. A replica that failed before the move may serve it now (M22).
      this.#replicas = replicasOf(this.#context);
      this.#untried = inOrder(this.#context, null).filter((one) => one !== failed && !this.#open.has(one));
    }
    this.sendNext();
  }

  /**
   * Keeps this request alive with a timer until its copies are answered. A copy in another request's call has no I/O of
   * its own, and the runtime cancels a request without pending I/O as hung, despite `afterwards`.
   */
  keepRequestAlive(): void {
    if (!this.areOpen || !this.#context.coalesces) return;
    const cancel = this.#context.after(limits.gateway.sharedCallMs, () => undefined);
    void Promise.allSettled(this.#open.values()).then(cancel);
  }

  async #send(region: string): Promise<Settled> {
    const context = this.#context;
    const request = this.#nextCopy();
    const wait = new AnswerWait(context, request, region, this.#firstLateWait);
    this.#newestWait = wait;

    const reply = await this.#next(context, request, this.#until, region, wait);
    wait.answered(reply);
    return { region, reply };
  }

  /** A further copy of a watch waits only for the rest of its time. Other requests are copied as they are. */
  #nextCopy(): ClientRequest {
    const request = this.#request;
    if (request.type !== "watch" || request.waitMs === 0) return request;

    // At least 1 ms stays, because only a watch that waits can continue after a compaction (N6).
    const leftMs = Math.ceil(this.#arrivedAt + request.waitMs - this.#context.now());
    return { ...request, waitMs: Math.max(1, leftMs) };
  }
}

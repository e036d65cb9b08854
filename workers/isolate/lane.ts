/**
 * A lane: the queue in which the items of concurrent requests wait to be sent as one group. Used for calls to replicas
 * (`coalesce.ts`), and for proposals and reads of decisions (`features/decisions`).
 *
 * A Worker can do I/O only within a request, so one of the waiting requests sends the group for all. That duty falls to
 * the first in the queue, at the time that `CallPacing` chooses. The platform may cancel any request without notice, so
 * another one steps in if the group has not left in time.
 *
 * Under overload, groups wait in the receiver's queue, which further groups would only lengthen. So the lane slows down
 * (SPEC G72). A group is "taken" once the receiver answers it or shows that it works on it. It is "late" if it is still
 * not taken after a second.
 *
 * - While a group is late, the lane holds the next one back, so that more items share it. The hold ends when the late
 *   group is taken, when the next one is full, or when an item would otherwise miss its deadline.
 * - After a late group, the lane sends one group at a time, until one is taken promptly. Otherwise the groups of the
 *   next second would fill the queue again.
 *
 * Requires the runtime's `handle_cross_request_promise_resolution` (default since 2024-10-14), which resumes each
 * request in its own context.
 */
import { limits } from "../../src/support/limits.ts";
import { CallPacing } from "../../src/support/timing/call-pacing.ts";
import type { RequestContext } from "../context.ts";

/** An item that waits in a lane, or for its result. */
export interface Entry<Item, Result> {
  readonly item: Item;
  /** The item's deadline. */
  readonly until: number;
  /** The request that has sent the item's group. Null while the item waits for the next group. */
  sender: RequestContext | null;
  /** When the item's group ends at the latest. After a hold, that can be seconds after the item's own deadline. */
  groupUntil: number;
  result: Result | null;
  /** Wakes each request that waits for the result. */
  readonly wakes: (() => void)[];
}

/**
 * Sends a group in the request `context`. @param until the latest deadline of the items.
 * @param settle must be called for each item, with its position.
 * @param onTaken may be called if the receiver shows that it works on the group, which thus waits in no queue.
 */
export type SendGroup<Item, Result> = (
  context: RequestContext,
  items: readonly Item[],
  until: number,
  settle: (at: number, result: Result) => void,
  onTaken: () => void,
) => void;

/** What a waiting request must do about the next group. */
type Duty =
  /** The group is due. Any request with an item in it sends it. */
  | { readonly type: "send-now" }
  /** The request is the first in the queue, and sends the group at this time. */
  | { readonly type: "send-later"; readonly at: number }
  /** The first request should have sent the group before this time. If it has not, it was cancelled. */
  | { readonly type: "step-in"; readonly at: number }
  /** The request only waits for results: its items have left, or other requests see to the group. */
  | { readonly type: "none" };

/** A group that was sent. */
interface Group {
  readonly sentAt: number;
  /** The latest deadline of its items. */
  readonly until: number;
}

export class Lane<Item, Result> {
  readonly #maxItems: number;
  readonly #sendGroup: SendGroup<Item, Result>;
  readonly #pace = new CallPacing(limits.gateway.coalescingMs);
  /** The groups that were sent, and have no result for any of their items yet. */
  readonly #underWay = new Set<Group>();
  /** When the newest group was sent that its receiver has taken. An older one is in no queue: it was taken, or is lost. */
  #takenUpTo = -Infinity;
  /** True if that group was taken late, or its time ran out. The queue is then probably still long. */
  #wasLate = false;
  /** How long the last group took, in ms. 0 if its time ran out. */
  #lastTookMs = 0;
  /** The shortest recent time of a group, which shows the distance to the objects, and when that was last updated. */
  #quickest = { ms: 0, at: -Infinity };
  /** The items of the next group, and their size. */
  #waiting: Entry<Item, Result>[] = [];
  #bytes = 0;
  /** When the waiting items are sent, even if the previous group is still under way, unless that one is late. */
  #latestAt = 0;
  /** The earliest deadline of the waiting items. */
  #earliestUntil = Infinity;

  constructor(maxItems: number, sendGroup: SendGroup<Item, Result>) {
    this.#maxItems = maxItems;
    this.#sendGroup = sendGroup;
  }

  /** Adds an item to the next group. The caller must then call `wait`. */
  add(context: RequestContext, item: Item, bytes: number, until: number): Entry<Item, Result> {
    const now = context.now();
    if (this.#waiting.length === 0) this.#latestAt = now + limits.gateway.coalescingWaitMs;
    if (until < this.#earliestUntil) {
      this.#earliestUntil = until;
      // If the group is held back, it must now leave sooner. The first request computes that time again.
      wakeRequestsOf(this.#waiting[0]);
    }
    const entry = { item, until, sender: null, groupUntil: Infinity, result: null, wakes: [] };
    this.#waiting.push(entry);
    this.#bytes += bytes;
    this.#pace.requestsArrived(now);

    const isFull = this.#waiting.length >= this.#maxItems || this.#bytes >= limits.gateway.coalescedGroupBytes;
    if (isFull) this.#send(context);
    return entry;
  }

  /**
   * Waits until each entry has its result, and sends the next group when that falls to this request.
   * @param endsAt when to stop waiting. A request's own group is awaited to its end, unless it has a later deadline.
   */
  async wait(context: RequestContext, entries: readonly Entry<Item, Result>[], endsAt = Infinity): Promise<void> {
    // Each turn of the loop sleeps on a new promise, and points `wake` at it.
    let wake = (): void => undefined;
    for (const entry of entries) entry.wakes.push(() => wake());

    // The gateway notes that this client's request waits in a lane, until `leave` is called.
    const leave = context.client && context.memory.clients.enterLane(context.client.request, this.#quickest.ms);
    while (entries.some(({ result }) => result === null)) {
      const now = context.now();
      const duty = this.#dutyOf(entries, now, endsAt);
      if (duty.type === "send-now") {
        this.#send(context);
        continue;
      }

      // Another request may be cancelled, so only this request's own groups surely end.
      const endsByItself = entries.every(
        ({ result, sender, groupUntil }) => result !== null || (sender === context && groupUntil <= endsAt),
      );
      if (!endsByItself && now >= endsAt) break;

      // With `new Promise` instead, a busy runtime may resume this request in the context of the group's sender.
      const { promise, resolve } = Promise.withResolvers<void>();
      wake = resolve;
      const cancelTimer = endsByItself ? null : this.#setTimer(context, duty, now, endsAt, resolve);
      await promise;
      cancelTimer?.();
    }
    leave?.();
  }

  #dutyOf(entries: readonly Entry<Item, Result>[], now: number, endsAt: number): Duty {
    const areAllSent = entries.every(({ sender }) => sender !== null);
    if (areAllSent) return { type: "none" };

    const sendAt = this.#nextGroupAt(now);
    if (sendAt <= now) return { type: "send-now" };

    const [first, second] = this.#waiting;
    if (entries.some((entry) => entry === first)) return { type: "send-later", at: sendAt };

    // Timers are costly. So only the second request watches the first, besides those that need a timer anyway.
    const isSecond = entries.some((entry) => entry === second);
    const needsTimerAnyway = endsAt < Infinity;
    const justAfterLatest = Math.max(this.#latestAt, sendAt) + 1;
    if (isSecond || needsTimerAnyway) return { type: "step-in", at: justAfterLatest };
    return { type: "none" };
  }

  #nextGroupAt(now: number): number {
    // If the sender of a group was cancelled, the end of that group is never reported.
    for (const group of this.#underWay) if (group.until < now) this.#underWay.delete(group);

    const pacedAt = this.#pace.nextAt(this.#underWay.size, this.#waiting.length);
    const usualAt = Math.min(pacedAt, this.#latestAt);
    if (!this.#hasLateGroup(now)) return usualAt;

    // The cause may be a slow disk or link, and no queue. Waiting then does not help, so the items leave while they still
    // have the time that the last group took, and a margin.
    const lastChanceAt = this.#earliestUntil - this.#lastTookMs - limits.log.slowMs;
    // If the late group's sender was cancelled, nothing reports its end. So the hold also ends at the groups' deadline.
    const allEndedAt = latestDeadlineOf([...this.#underWay]) + 1;
    return Math.max(usualAt, Math.min(lastChanceAt, allEndedAt));
  }

  #hasLateGroup(now: number): boolean {
    // Only the oldest group that may still be in a queue counts. `#underWay` is sorted by age.
    for (const { sentAt } of this.#underWay) {
      if (sentAt > this.#takenUpTo) return this.#wasLate || now - sentAt >= limits.gateway.lateCallMs;
    }
    return false;
  }

  /** Wakes the request for its duty or at `endsAt`, whichever is first. @returns null if it needs no timer. */
  #setTimer(context: RequestContext, duty: Duty, now: number, endsAt: number, wake: () => void): (() => void) | null {
    const hasTimedDuty = duty.type === "send-later" || duty.type === "step-in";
    if (hasTimedDuty && duty.at < endsAt) {
      return context.after(duty.at - now, () => {
        // A late timer shows that the gateway is overloaded. The pacing then forms larger groups.
        this.#pace.timerFired(context.now() - duty.at);
        wake();
      });
    }
    return endsAt < Infinity ? context.after(endsAt - now, wake) : null;
  }

  /** Sends all waiting items as one group, in the request `context`. */
  #send(context: RequestContext): void {
    const entries = this.#waiting;
    this.#waiting = [];
    this.#bytes = 0;
    this.#earliestUntil = Infinity;

    const sentAt = context.now();
    const group = { sentAt, until: latestDeadlineOf(entries) };
    for (const entry of entries) {
      entry.sender = context;
      entry.groupUntil = group.until;
    }
    this.#underWay.add(group);
    this.#pace.callSent(sentAt, entries.length);

    let hasResult = false;
    const items = entries.map(({ item }) => item);
    const settle = (at: number, result: Result): void => {
      const entry = entries[at];
      if (entry !== undefined) entry.result = result;
      wakeRequestsOf(entry);
      if (hasResult) return;

      // The next group follows the first result, so that it does not wait for the slowest item of this group.
      hasResult = true;
      this.#endGroup(group, context.now());
    };
    this.#sendGroup(context, items, group.until, settle, () => this.#noteTaken(group, context.now()));
  }

  #endGroup(group: Group, now: number): void {
    const tookMs = now - group.sentAt;
    this.#underWay.delete(group);
    this.#lastTookMs = now < group.until ? tookMs : 0;

    // The shortest time rises slowly, so that it follows a leader that has moved away, but not a passing queue.
    const risenMs = this.#quickest.ms + (now - this.#quickest.at) * limits.gateway.quickestRise;
    if (now < group.until) this.#quickest = { ms: Math.min(tookMs, risenMs), at: now };
    this.#pace.callAnswered(now, tookMs, this.#waiting.length);
    this.#noteTaken(group, now);
  }

  #noteTaken({ sentAt }: Group, now: number): void {
    if (sentAt > this.#takenUpTo) {
      this.#takenUpTo = sentAt;
      this.#wasLate = now - sentAt >= limits.gateway.lateCallMs;
    }
    wakeRequestsOf(this.#waiting[0]);
  }
}

const latestDeadlineOf = (all: readonly { readonly until: number }[]): number =>
  Math.max(...all.map(({ until }) => until));

function wakeRequestsOf(entry: Entry<unknown, unknown> | undefined): void {
  for (const wake of entry?.wakes ?? []) wake();
}

/**
 * A lane: the queue in which the items of concurrent requests wait to be sent as one group. The first waiting request
 * sends the group, at the pace of `CallPacing`, and another one steps in if that request was cancelled. Used for calls
 * to replicas (`coalesce.ts`) and for proposals (`features/decisions/proposing/sharing.ts`). Requires the runtime's
 * `handle_cross_request_promise_resolution` (default since 2024-10-14), which resumes each request in its own context.
 */
import { limits } from "../../../src/support/limits.ts";
import { CallPacing } from "../../../src/support/timing/call-pacing.ts";
import type { RequestContext } from "../../context.ts";

/** An item that waits in a lane, or for its result. */
export interface Entry<Item, Result> {
  readonly item: Item;
  /** The item's deadline. */
  readonly until: number;
  /** The request that has sent the item's group. Null while the item waits for the next group. */
  sender: RequestContext | null;
  result: Result | null;
  /** Wakes each request that waits for the result. */
  readonly wakes: (() => void)[];
}

/**
 * Sends a group in the request `context`. @param until the latest deadline of the items.
 * @param settle must be called for each item, with its position.
 */
export type SendGroup<Item, Result> = (
  context: RequestContext,
  items: readonly Item[],
  until: number,
  settle: (at: number, result: Result) => void,
) => void;

export class Lane<Item, Result> {
  readonly #maxItems: number;
  readonly #sendGroup: SendGroup<Item, Result>;
  readonly #pace = new CallPacing(limits.gateway.coalescingMs);
  /** The groups without a result. */
  readonly #underWay = new Set<{ readonly until: number }>();
  #waiting: Entry<Item, Result>[] = [];
  #bytes = 0;
  /** When the waiting items are sent, even if the previous group has no result. */
  #latestAt = 0;

  constructor(maxItems: number, sendGroup: SendGroup<Item, Result>) {
    this.#maxItems = maxItems;
    this.#sendGroup = sendGroup;
  }

  /** Adds an item to the next group. The caller must then call `wait`. */
  add(context: RequestContext, item: Item, bytes: number, until: number): Entry<Item, Result> {
    const now = context.now();
    if (this.#waiting.length === 0) this.#latestAt = now + limits.gateway.coalescingWaitMs;
    const entry = { item, until, sender: null, result: null, wakes: [] };
    this.#waiting.push(entry);
    this.#bytes += bytes;
    this.#pace.requestsArrived(now);
    if (this.#waiting.length >= this.#maxItems || this.#bytes >= limits.gateway.coalescedGroupBytes)
      this.#send(context);
    return entry;
  }

  /**
   * Waits until each entry has its result, and sends the next group when that falls to this request.
   * @param endsAt when to stop waiting for other requests, which may be cancelled. A request's own group ends by itself.
   */
  async wait(context: RequestContext, entries: readonly Entry<Item, Result>[], endsAt = Infinity): Promise<void> {
    let wake = (): void => undefined;
    for (const entry of entries) entry.wakes.push(() => wake());
    while (entries.some(({ result }) => result === null)) {
      const now = context.now();
      const dueAt = this.#dueAt(now, entries, endsAt < Infinity);
      if (dueAt <= now) {
        this.#send(context);
        continue;
      }
      const needsOthers = entries.some(({ result, sender }) => result === null && sender !== context);
      if (needsOthers && now >= endsAt) return;
      // With `new Promise` instead, a busy runtime may resume this request in the context of the group's sender.
      const { promise, resolve } = Promise.withResolvers<void>();
      wake = resolve;
      const onTimer = (): void => {
        if (dueAt < endsAt) this.#pace.timerFired(context.now() - dueAt);
        resolve();
      };
      const wakeAt = needsOthers ? Math.min(dueAt, endsAt) : Infinity;
      const cancel = wakeAt < Infinity ? context.after(wakeAt - now, onTimer) : null;
      await promise;
      cancel?.();
    }
  }

  /** When a request with these entries must send the next group. @param hasTimer it sets a timer in any case. */
  #dueAt(now: number, entries: readonly Entry<Item, Result>[], hasTimer: boolean): number {
    if (entries.every(({ sender }) => sender !== null)) return Infinity;
    // If the sender of a group was cancelled, the end of that group is never reported.
    for (const group of this.#underWay) if (group.until < now) this.#underWay.delete(group);
    const nextAt = Math.min(this.#latestAt, this.#pace.nextAt(this.#underWay.size, this.#waiting.length));
    const [first, second] = this.#waiting;
    if (nextAt <= now || entries.some((entry) => entry === first)) return nextAt;
    // Timers are costly, so only the second request sets one just to see that the first was not cancelled.
    return hasTimer || entries.some((entry) => entry === second) ? this.#latestAt + 1 : Infinity;
  }

  #send(context: RequestContext): void {
    const [entries, sentAt] = [this.#waiting, context.now()];
    [this.#waiting, this.#bytes] = [[], 0];
    for (const entry of entries) entry.sender = context;
    const group = { until: Math.max(...entries.map(({ until }) => until)) };
    this.#underWay.add(group);
    this.#pace.callSent(sentAt, entries.length);
    let isFirst = true;
    const items = entries.map(({ item }) => item);
    this.#sendGroup(context, items, group.until, (at, result) => {
      const entry = entries[at];
      if (entry !== undefined) entry.result = result;
      for (const wake of entry?.wakes ?? []) wake();
      if (!isFirst) return;
      // The next group follows the first result, so that it does not wait for the slowest item of this group.
      isFirst = false;
      this.#underWay.delete(group);
      this.#pace.callAnswered(context.now(), context.now() - sentAt, this.#waiting.length);
      for (const wake of this.#waiting[0]?.wakes ?? []) wake();
    });
  }
}

/**
 * Batches concurrent requests with the pacing of Synod's gateways and leaders, so that the ceilings batch like Synod.
 */
import { CallPacing } from "../../../src/support/timing/call-pacing.ts";

interface Waiter<Item> {
  readonly item: Item;
  readonly since: number;
  readonly carried: () => void;
  readonly lost: (why: unknown) => void;
}

/** If the first waiting request has not sent the batch after this time, it was cancelled. The next one sends it. */
const lostMs = 200;
/** A timer that should never fire. The runtime treats a request without its own pending I/O as hung. */
const longMs = 30_000;

const pause = async (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));

export class Gathering<Item> {
  readonly #pace: CallPacing;
  #waiting: Waiter<Item>[] = [];
  #underWay = 0;

  constructor(gapMs: number) {
    this.#pace = new CallPacing(gapMs);
  }

  /** @param send sends all waiting items. @param stay keeps the call alive if this request is cancelled. */
  async carry(
    item: Item,
    send: (items: readonly Item[]) => Promise<void>,
    stay: (work: Promise<void>) => void,
  ): Promise<void> {
    const since = Date.now();
    this.#pace.requestsArrived(since);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const mine = { item, since, carried: resolve, lost: reject };
    this.#waiting.push(mine);
    const [first = mine] = this.#waiting;
    while (this.#waiting[0] === mine && this.#nextAt() > Date.now()) await pause(1);
    const waitsOn = first !== mine && since <= first.since + lostMs && this.#nextAt() > since;
    if (!waitsOn && this.#waiting.includes(mine)) return this.#leave(send, stay);
    const timer = setTimeout(() => undefined, longMs);
    return promise.finally(() => clearTimeout(timer));
  }

  #nextAt(): number {
    return this.#pace.nextAt(this.#underWay, this.#waiting.length);
  }

  async #leave(send: (items: readonly Item[]) => Promise<void>, stay: (work: Promise<void>) => void): Promise<void> {
    const waiters = this.#waiting;
    this.#waiting = [];
    const leftAt = Date.now();
    this.#underWay += 1;
    this.#pace.callSent(leftAt, waiters.length);
    const ended = (): void => {
      this.#underWay -= 1;
      const now = Date.now();
      this.#pace.callAnswered(now, now - leftAt, this.#waiting.length);
    };
    const work = send(waiters.map(({ item }) => item)).then(
      () => {
        ended();
        for (const waiter of waiters) waiter.carried();
      },
      (error: unknown) => {
        ended();
        for (const waiter of waiters) waiter.lost(error);
        throw error;
      },
    );
    stay(work);
    return work;
  }
}

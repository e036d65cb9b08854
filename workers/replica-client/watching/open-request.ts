/** The state of `shared-requests.ts`: one request for events, and the watchers that wait for it. */
import { limits } from "../../../src/support/limits.ts";
import type { EventPosition } from "../../../src/store/engine/history/events.ts";
import type { EventPage } from "./event-page.ts";

/** The result of a shared request. Null: no answer in time. */
export type SharedAnswer =
  | { readonly type: "answer"; readonly answer: EventPage }
  | { readonly type: "failed"; readonly error: unknown }
  | null;

export class SharedRequest {
  readonly from: EventPosition;
  /** After this time the reply may be lost. So a new watcher first sends a request of its own instead of joining. */
  readonly dueAt: number;
  /** After this time the sender is assumed to have been cancelled, and watchers stop waiting for the reply. */
  readonly until: number;
  /** The watchers that wait, each with the function that tells whether its client has left. */
  readonly #waiting = new Map<(result: SharedAnswer) => void, () => boolean>();

  constructor(from: EventPosition, now: number) {
    this.from = from;
    this.dueAt = now + limits.watches.watchProgressMs;
    this.until = now + limits.watches.sharedWatchMs + limits.gateway.gatewayMs;
  }

  /** @returns a function that ends the wait without a result. */
  join(settle: (result: SharedAnswer) => void, hasLeft: () => boolean): () => void {
    this.#waiting.set(settle, hasLeft);
    return () => void this.#waiting.delete(settle);
  }

  get size(): number {
    return this.#waiting.size;
  }

  get haveAllLeft(): boolean {
    return this.#waiting.values().every((hasLeft) => hasLeft());
  }

  settle(result: SharedAnswer): void {
    for (const settle of this.#waiting.keys()) settle(result);
    this.#waiting.clear();
  }
}

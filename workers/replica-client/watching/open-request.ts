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
  readonly #waiting = new Set<(result: SharedAnswer) => void>();

  constructor(from: EventPosition, now: number) {
    this.from = from;
    this.dueAt = now + limits.watches.watchProgressMs;
    this.until = now + limits.watches.sharedWatchMs + limits.gateway.gatewayMs;
  }

  /** @returns a function that ends the wait without a result. */
  join(settle: (result: SharedAnswer) => void): () => void {
    this.#waiting.add(settle);
    return () => void this.#waiting.delete(settle);
  }

  get size(): number {
    return this.#waiting.size;
  }

  settle(result: SharedAnswer): void {
    for (const settle of this.#waiting) settle(result);
    this.#waiting.clear();
  }
}

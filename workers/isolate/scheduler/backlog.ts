/**
 * Counts the requests of a busy gateway that wait for an object, by their kind. Called by `turns.ts` (SPEC G70).
 *
 * Starting a request is cheap if its work is done in other processes. So short turns alone would let thousands start,
 * and all of them would then time out behind each other. While a kind has enough requests under way, no further one starts.
 *
 * A request counts only while it is in a lane (`lane.ts`). So waits, watches and slow uploads do not count, and neither
 * do the requests of strangers.
 */
import { limits } from "../../../src/support/limits.ts";

interface Counted {
  readonly kind: string;
  readonly since: number;
}

export class Backlog {
  /** The oldest request is first. */
  readonly #requests = new Map<object, Counted>();
  readonly #kinds = new Map<string, { count: number; most: number }>();

  /** @param quickestMs the shortest recent time of a call in the request's lane. Distant objects need more requests under way. */
  add(request: object, { kind, since }: Counted, quickestMs: number): void {
    if (this.#requests.has(request)) return;
    this.#requests.set(request, { kind, since });
    const own = this.#kinds.getOrInsert(kind, { count: 0, most: 0 });
    own.count += 1;
    own.most = Math.max(limits.gateway.backlogRequests, quickestMs * limits.gateway.backlogPerMs);
  }

  /** @returns whether the request was counted. */
  remove(request: object): boolean {
    const kind = this.#requests.get(request)?.kind;
    if (kind === undefined) return false;
    this.#requests.delete(request);
    const own = this.#kinds.get(kind);
    if (own !== undefined && own.count > 1) own.count -= 1;
    else this.#kinds.delete(kind);
    return true;
  }

  /** A late request may be lost, or the platform may have cancelled it. It must not hold up the others for ever. */
  forgetLate(now: number): void {
    for (const [request, { since }] of this.#requests) {
      if (now < since + limits.gateway.backlogMs) return;
      this.remove(request);
    }
  }

  /** When the oldest request is late. Infinity if there is none. */
  get lateAt(): number {
    const [oldest] = this.#requests.values();
    return (oldest?.since ?? Infinity) + limits.gateway.backlogMs;
  }

  /** @param request is asked for its kind only if some kind can be full. */
  isFullFor(request: { kind(): string }): boolean {
    if (this.#requests.size < limits.gateway.backlogRequests) return false;
    const own = this.#kinds.get(request.kind());
    return own !== undefined && own.count >= own.most;
  }
}

/**
 * Shares the gateway's thread among requests and clients. Called for each request. `turns.ts` decides when a request
 * starts. While several clients are active (`activity.ts`), large bodies and batches are also spread over time.
 *
 * Each gateway decides alone, because quotas would need identities. Equal programs behind one address count as one
 * client, and a varying `User-Agent` counts as many.
 */
import { limits } from "../../../src/support/limits.ts";
import { Lru } from "../../../src/support/memory/lru.ts";
import { addressOf } from "../../adapters/client-address.ts";
import { Activity } from "./activity.ts";
import { Turns, type Entrant } from "./turns.ts";
import type { Verdict } from "./waiting-queue.ts";

/** Names a client by its API token. Programs that share the root token are told apart by address and `User-Agent`. */
export const clientOf = (headers: Headers, { root, id }: { readonly root: boolean; readonly id: string }): string =>
  root
    ? `${addressOf(headers) ?? ""} ${headers.get("user-agent") ?? ""}`.slice(0, limits.gateway.clientNameCharacters)
    : id;

export class FairScheduler {
  readonly #turns = new Turns((client, now) => this.isShared(client, now));
  /** For each client and limit, when its next large request may start. */
  readonly #largeAt = new Lru<number>(limits.gateway.rememberedObjects);
  /** The open requests that have started while the gateway was busy. Weak, because the platform may cancel a request. */
  readonly #counted = new WeakMap<object, Entrant>();
  readonly activity = new Activity();

  get isBusy(): boolean {
    return this.#turns.isBusy;
  }

  /** Whether any client other than `name` has been active recently. */
  isShared(name: string, now: number): boolean {
    return now < this.activity.lastAt(name) + limits.gateway.activeClientMs;
  }

  /**
   * Calls `respond` when the request may start, or must be refused.
   * @param request names the request in `enterLane`.
   * @param bodyBytes the announced size of its body.
   */
  schedule<Result>(
    request: object,
    entrant: Entrant,
    bodyBytes: number,
    respond: (verdict: Verdict) => Promise<Result>,
  ): Promise<Result> {
    const answered = this.activity.arrived(entrant.client, entrant.arrivedAt);
    const proceed = (verdict: Verdict): Promise<Result> => {
      const closed = verdict.type === "start" ? this.#turns.opened(entrant.arrivedAt) : null;
      if (closed !== null && this.#turns.isBusy) this.#counted.set(request, entrant);
      const response = respond(verdict);
      const end = (): void => {
        this.#counted.delete(request);
        closed?.();
        answered?.(entrant.now());
      };
      // The caller gets the response itself, because each further promise would delay it.
      response.then(end, end);
      return response;
    };
    const verdict = this.#admit(entrant, bodyBytes);
    return verdict instanceof Promise ? verdict.then(proceed) : proceed(verdict);
  }

  /**
   * Notes that a request waits for an object, so that further requests of its kind may have to wait for their start.
   * @param quickestMs the shortest recent time of a call in that lane.
   * @returns the function to call at the end of that wait, or null if the request does not count.
   */
  enterLane(request: object, quickestMs: number): (() => void) | null {
    const entrant = this.#counted.get(request);
    if (entrant === undefined) return null;
    this.#turns.enterBacklog(entrant, quickestMs);
    return () => this.#turns.leaveBacklog(entrant);
  }

  #admit(entrant: Entrant, bodyBytes: number): Verdict | Promise<Verdict> {
    // The size is capped, because a larger body is refused anyway.
    const gapMs = Math.min(bodyBytes, limits.requests.keysBodyBytes) / limits.gateway.sharedBytesPerMs;
    const delayMs = this.delayOf(entrant.client, "bytes", entrant.arrivedAt, gapMs);
    if (delayMs === 0) return this.#turns.admit(entrant, entrant.arrivedAt);

    const delay = new Promise<void>((resolve) => void entrant.after(delayMs, resolve));
    return delay.then(() => this.#turns.admit(entrant, entrant.now()));
  }

  /**
   * @param gapMs the time between this request and the client's next large one. Below 1 ms a request is not large.
   * @returns how long this request must wait, in ms.
   */
  delayOf(name: string, kind: "bytes" | "operations", now: number, gapMs: number): number {
    if (!(gapMs >= 1) || !this.isShared(name, now)) return 0;
    const key = `${kind} ${name}`;
    const delayMs = Math.min(limits.gateway.largeRequestWaitMs, Math.max(0, (this.#largeAt.get(key) ?? now) - now));
    this.#largeAt.set(key, now + delayMs + gapMs);
    return delayMs;
  }
}

/**
 * One request that carries several calls. Each call ends as it would alone (SPEC G12). A write moves to another
 * request only if this one has not applied it, and a call that has ended is not applied by a retry (G6).
 *
 * If Synod refuses the whole request, each call is sent alone. It then gets Synod's own error, so the library need not
 * know every rule of the server.
 */
import { isUnknownTtl, SynodError } from "../error.ts";
import { emptyOperation, probeHeaders } from "./abandoned-writes.ts";
import { newIdentity } from "./identity.ts";
import type { Fence, ReceivedResponse, Repeatable, Request } from "./request.ts";
import type { Transport } from "./transport.ts";

/** Where calls go. Only calls with equal routes share a request. */
export interface Route {
  /** With its query. */
  readonly path: string;
  /** The field of the body that lists the calls. Each operation has its own id in the log, but all jobs have one. */
  readonly list: "operations" | "jobs" | "calls" | "proposals";
  readonly repeatable: Repeatable;
  /** The most calls of one request, if the server takes fewer than `sharingLimits.requestCalls`. */
  readonly mostCalls?: number;
  /** True if a single call is sent in the list too, and not with `alone`. */
  readonly listsSingleCall?: boolean;
  /** See `Request.final`. */
  readonly final?: Request["final"];
}

/** Returned by `resultOf` if the call must be repeated in a request of its own, and cannot take effect twice. */
export const sendAlone = Symbol("send alone");

export interface Call<Result = unknown> {
  /** The call's element of the list, as JSON. */
  readonly body: string;
  readonly signal: AbortSignal | undefined;
  /** Reads the call's element of the response. @param isRetry whether the request was sent more than once. */
  readonly resultOf: (json: never, isRetry: boolean, headers?: Headers) => Result | SynodError | typeof sendAlone;
  /** Sends the call in a request of its own. @param waitedMs the part of its timeout that has passed. */
  readonly alone: (waitedMs: number) => Promise<Result>;
}

export interface OpenCall {
  readonly call: Call;
  /** When the call began, by `performance.now()`. */
  readonly began: number;
  readonly resolve: (result: never) => void;
  readonly reject: (reason: unknown) => void;
}

/** Takes the place of an ended proposal in a retry. Synod refuses the empty id, and that fails no other proposal. */
const emptyProposal = '{"id":"","value":""}';

export class SharedRequest {
  /** The total length of the calls' bodies. */
  characters = 0;
  readonly #transport: Transport;
  readonly #fence: Fence | undefined;
  readonly #route: Route;
  /** The calls that this request has yet to end, in the order in which they began. */
  readonly #open = new Set<OpenCall>();
  /** One listener serves all calls with the same signal. */
  readonly #signals = new Set<AbortSignal>();
  /** The last error of each call that may be retried. */
  readonly #errors = new Map<OpenCall, SynodError>();
  /** The further requests of calls that have moved out of this one. */
  readonly #followers: Promise<void>[] = [];
  #attempts = 0;
  /** Whether a signal has ended a call since the first attempt was prepared. */
  #wasLeft = false;
  /** Whether the queue has had no room for the whole list of jobs. */
  #wasFull = false;
  #onLeft = (): void => undefined;

  constructor(transport: Transport, fence: Fence | undefined, route: Route) {
    this.#transport = transport;
    this.#fence = fence;
    this.#route = route;
  }

  get size(): number {
    return this.#open.size;
  }

  add(open: OpenCall): void {
    const { body, signal } = open.call;
    this.#open.add(open);
    this.characters += body.length;
    if (!signal || this.#signals.has(signal)) return;
    this.#signals.add(signal);
    signal.addEventListener("abort", this.#endAborted);
  }

  /** Resolves when all calls have ended. Never rejects. */
  async send(): Promise<void> {
    // A signal of a lock may abort only when it is read.
    if (this.#signals.size > 0) this.#endAborted();
    // Programs for 0.3.0 expect that the first write after an abandoned one has a request of its own.
    const [first] = this.#open;
    if (first !== undefined && this.#route.repeatable !== "reads" && !this.#transport.abandoned.isEmpty)
      this.#sendAlone(first);
    const leastCalls = this.#route.listsSingleCall ? 1 : 2;
    if (this.size >= leastCalls) await this.#sendTogether([...this.#open]);
    for (const open of this.#open) this.#sendAlone(open);
    for (const signal of this.#signals) signal.removeEventListener("abort", this.#endAborted);
    await Promise.all(this.#followers);
  }

  readonly #endAborted = (): void => {
    for (const open of this.#open) {
      const { signal } = open.call;
      if (signal?.aborted !== true || !this.#open.delete(open)) continue;
      open.reject(signal.reason);
      this.#onLeft();
    }
  };

  /** The calls that are still open afterwards have had no effect. */
  async #sendTogether(calls: readonly OpenCall[]): Promise<void> {
    const { path, list, repeatable, final = [] } = this.#route;
    const idempotencyKey = repeatable === "once" ? newIdentity() : "";
    const fence = this.#fence && { headers: this.#fence.headers };
    const probe = list === "jobs" ? { path, body: this.#bodyOf(calls), fence } : undefined;
    const controller = this.#signals.size > 0 ? new AbortController() : undefined;
    const request: Request = {
      method: "POST",
      path,
      headers: { "content-type": "application/json" },
      prepare: () => {
        this.#countAttempt();
        if (probe === undefined) return { body: this.#bodyOf(calls) };
        // A list of jobs cannot change under its key. If it must not be added any more, only its probe is sent.
        return { body: probe.body, headers: this.#wasLeft || this.#wasFull ? probeHeaders(idempotencyKey) : {} };
      },
      size: this.characters,
      calls: calls.length,
      repeatable,
      final,
      idempotencyKey,
      ...(probe === undefined ? { operations: calls.length } : { probe }),
      // Without `onError`, which `#end` calls.
      fence,
      signal: controller?.signal,
      accept: (response) => this.#accept(calls, response),
    };
    const waited = (): number => performance.now() - (calls.at(-1)?.began ?? 0);
    this.#onLeft = () => {
      this.#wasLeft = true;
      // Recorded before the aborted call's caller continues, because its next write must wait for this one (G6).
      if (repeatable === "once" && this.#attempts > 0) this.#transport.abandoned.add(idempotencyKey, request);
      if (this.size === 0) controller?.abort();
    };
    try {
      await this.#transport.send({ ...request, waitedMs: waited(), finalIfNotApplied: ["queue-full"] });
    } catch (error) {
      // The queue may have room for some of the jobs. They can be sent alone once a probe has made the refusal final.
      this.#wasFull = SynodError.is(error, "queue-full") && error.outcome === "not-applied";
      if (!this.#wasFull) this.#fail(error);
      else await this.#transport.send({ ...request, waitedMs: waited() }).catch((last: unknown) => this.#fail(last));
    }
    if (!this.#wasLeft || this.size < 2) return;
    const next = new SharedRequest(this.#transport, this.#fence, this.#route);
    for (const open of this.#open) next.add(open);
    this.#open.clear();
    this.#followers.push(next.send());
  }

  /** @throws {SynodError} if the open calls need a request without those that have ended. */
  #countAttempt(): void {
    if (this.#wasLeft && (this.#attempts === 0 || this.#route.repeatable === "never"))
      throw new SynodError("closed", "a call of the request was aborted", { outcome: "not-applied" });
    this.#attempts += 1;
  }

  #bodyOf(calls: readonly OpenCall[]): string {
    const { list, repeatable } = this.#route;
    if (list === "proposals")
      return `{"${list}":[${calls.map((open) => (this.#open.has(open) ? open.call.body : emptyProposal)).join(",")}]}`;
    // An idempotency key covers each operation by its position, so an empty write takes the place of an ended call.
    const isReplaced = (open: OpenCall): boolean => repeatable === "once" && !this.#open.has(open);
    return `{"${list}":[${calls.map((open) => (isReplaced(open) ? emptyOperation : open.call.body)).join(",")}]}`;
  }

  /** Ends each call that has a final result. @throws {SynodError} if a call needs another attempt. */
  #accept(calls: readonly OpenCall[], { json, status, headers }: ReceivedResponse): void {
    const { results } = json as { readonly results?: readonly never[] };
    if (results?.length !== calls.length) throw this.#transport.foreign({ status });
    const isRepeated = this.#route.repeatable !== "never";
    const ended: (readonly [OpenCall, unknown])[] = [];
    const errors: SynodError[] = [];
    calls.forEach((open, at) => {
      if (!this.#open.has(open)) return;
      const result = open.call.resultOf(results[at] as never, this.#attempts > 1, headers);
      this.#errors.delete(open);
      if (result === sendAlone) return this.#sendAlone(open);
      if (!SynodError.is(result)) return void ended.push([open, result]);
      if (this.#wasDisplaced(result)) return;
      if (!isRepeated && result.retryable && result.outcome === "not-applied") return this.#sendAlone(open);
      if (!isRepeated || (!result.retryable && result.outcome !== "unknown")) return void ended.push([open, result]);
      this.#errors.set(open, result);
      errors.push(result);
    });
    this.#end(ended);
    const error = errors.find(({ retryable }) => retryable) ?? errors[0];
    if (error === undefined) return;
    throw errors.some(({ outcome }) => outcome === "unknown") ? error.withOutcome("unknown") : error;
  }

  /** Ends the open calls with the request's error, unless another request may serve them. */
  #fail(error: unknown): void {
    if (!SynodError.is(error)) {
      for (const open of this.#open) open.reject(error);
      return this.#open.clear();
    }
    const { status, code, outcome } = error;
    // Every attempt has had the same invalid field. A proxy's 413 states no outcome, but it has forwarded nothing.
    const isInvalid = code === "invalid-body" || code === "invalid-key";
    const isRefused = outcome !== "unknown" || (status === 413 && this.#attempts === 1);
    // Only an older gateway refuses a ttl. During a deployment, a newer one may have applied an earlier attempt.
    const mayConcernOne = (isInvalid && (isRefused || !isUnknownTtl(error))) || (isRefused && status === 413);
    const isUnsent = this.#wasLeft && code === "closed" && isRefused;
    if (mayConcernOne || isUnsent || this.#wasDisplaced(error)) return;
    const errorOf = (open: OpenCall): SynodError => {
      const own = this.#errors.get(open);
      if (own === undefined) return error;
      return this.#route.repeatable === "reads" ? own : (code === "closed" ? error : own).withOutcome(outcome);
    };
    this.#end([...this.#open].map((open) => [open, errorOf(open)]));
  }

  /** Whether a probe or an empty write has used up the idempotency key, so that no copy can be applied. */
  #wasDisplaced({ code }: SynodError): boolean {
    if (code === "out-of-order") return this.#route.list === "jobs";
    return this.#wasLeft && code === "idempotency-key-reused";
  }

  #end(results: readonly (readonly [OpenCall, unknown])[]): void {
    for (const [open, result] of results) {
      this.#open.delete(open);
      if (SynodError.is(result)) open.reject(result);
      else open.resolve(result as never);
    }
    // Called last, because `onError` may abort the lock's signal, which may also be the signal of these calls.
    if (this.#fence?.onError === undefined || this.#route.repeatable === "reads") return;
    for (const [, result] of results) if (SynodError.is(result)) this.#fence.onError(result);
  }

  #sendAlone(open: OpenCall): void {
    this.#open.delete(open);
    const sent = open.call.alone(performance.now() - open.began) as Promise<never>;
    this.#followers.push(sent.then(open.resolve, open.reject));
  }
}

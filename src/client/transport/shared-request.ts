/**
 * One HTTP request that carries several calls of the library. `sharing.ts` adds the calls, and then calls `send`. Each
 * call must end as it would have alone (SPEC G12). A call is "open" until it ends, or moves to another request.
 *
 * Usually the response has a result for each call, and `#accept` hands them out. Four things can go wrong:
 * - Some calls get a temporary error. The transport retries the whole request, and the other calls end at once.
 * - Synod refuses the whole request, perhaps because of one call. Each call is then sent alone, and gets its own error.
 * - A caller aborts its call. The other calls go on, but no retry may apply the aborted one (G6). See the cases below.
 * - The queue has no room for a whole list of jobs. The jobs are then sent alone, because some of them may fit.
 *
 * A write moves to another request only if this one certainly has not applied it. For a list of jobs, a "probe" makes
 * sure of that: a copy of the request that returns the earlier result, or else keeps any copy from being applied.
 *
 * `#endAborted` rejects an aborted call at once. What happens to the other calls depends on the time, and on the route:
 * 1. Before `send`: the call is simply left out.
 * 2. Before the first attempt, while the transport still waits: `#countAttempt` stops the request, and the others move.
 * 3. Later, with `repeatable: "never"` (writes without an idempotency key): the attempt in progress goes on. If it needs
 *    a retry, `#countAttempt` stops the request, and the others move.
 * 4. Later, with `repeatable: "once"` (writes with an idempotency key): a retry has a placeholder in the call's position.
 *    The request also counts as "abandoned": before its next write, the client uses up the key with an empty write
 *    (`abandoned-writes.ts`). If that write arrives first, Synod refuses this request, and the others move.
 * 5. Later, with a list of jobs: as in 4, but each retry is a probe. If Synod refuses the probe, the others move.
 * An aborted proposal also gets a placeholder. An aborted read stays in the request, and its result is ignored.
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
  /** Whether the request may be retried, and what makes a retry harmless. */
  readonly repeatable: Repeatable;
  /** The most calls of one request, if the server takes fewer than `sharingLimits.requestCalls`. */
  readonly mostCalls?: number;
  /** True if a single call is sent in the list too, and not with `alone`. */
  readonly listsSingleCall?: boolean;
  /** The errors that the transport must not retry. See `Request.final`. */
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
  /** The lock, leadership or attempt at a job that must still be valid when Synod applies these writes. */
  readonly #fence: Fence | undefined;
  readonly #route: Route;
  /** The calls that this request has yet to end, in the order in which they began. */
  readonly #open = new Set<OpenCall>();
  /** One listener serves all calls with the same signal. */
  readonly #signals = new Set<AbortSignal>();
  /** The last error of each call that may be retried. */
  readonly #errors = new Map<OpenCall, SynodError>();
  /** The further requests of calls that have moved out of this one. */
  readonly #furtherRequests: Promise<void>[] = [];
  #attempts = 0;
  /** Whether a signal has ended a call since the first attempt was prepared. */
  #hasAbortedCall = false;
  /** Whether the queue has had no room for the whole list of jobs. */
  #wasQueueFull = false;
  /** Does nothing until the request is sent. */
  #onCallAborted = (): void => undefined;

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
    // The signal of a lock may notice the lock's expiry only when it is read. So all signals are read before sending.
    if (this.#signals.size > 0) this.#endAborted();

    // An earlier write has ended with an unknown outcome. The transport settles it before any further write, shared or
    // not. So this exception serves only compatibility: version 0.3.0 shared no requests, and a program for it with its
    // own `fetch` may expect the very next write in its single form. Only that write goes alone, and the others share.
    const [first] = this.#open;
    const followsAbandonedWrite = this.#route.repeatable !== "reads" && !this.#transport.abandoned.isEmpty;
    if (first !== undefined && followsAbandonedWrite) this.#sendAlone(first);

    const minCalls = this.#route.listsSingleCall ? 1 : 2;
    if (this.size >= minCalls) await this.#sendTogether([...this.#open]);

    // What is still open is a lone call, or calls that the shared request has not applied.
    for (const open of this.#open) this.#sendAlone(open);
    for (const signal of this.#signals) signal.removeEventListener("abort", this.#endAborted);
    await Promise.all(this.#furtherRequests);
  }

  /** Rejects the open calls whose signal has aborted. */
  readonly #endAborted = (): void => {
    for (const open of this.#open) {
      const { signal } = open.call;
      if (signal?.aborted !== true || !this.#open.delete(open)) continue;
      open.reject(signal.reason);
      this.#onCallAborted();
    }
  };

  /** Sends the calls as one request, with retries. The calls that are still open afterwards have had no effect. */
  async #sendTogether(calls: readonly OpenCall[]): Promise<void> {
    const { repeatable } = this.#route;
    const idempotencyKey = repeatable === "once" ? newIdentity() : "";
    const controller = this.#signals.size > 0 ? new AbortController() : undefined;
    const request = this.#requestOf(calls, idempotencyKey, controller?.signal);

    this.#onCallAborted = () => {
      this.#hasAbortedCall = true;
      // The aborted write may still be on its way, and could overwrite its caller's next write. So it is recorded as
      // abandoned before that caller continues, which makes the next write wait for its outcome (G6).
      if (repeatable === "once" && this.#attempts > 0) this.#transport.abandoned.add(idempotencyKey, request);
      if (this.size === 0) controller?.abort();
    };

    // The timeout of the request counts from the start of its last call.
    const waited = (): number => performance.now() - (calls.at(-1)?.began ?? 0);
    try {
      await this.#transport.send({ ...request, waitedMs: waited(), finalIfNotApplied: ["queue-full"] });
    } catch (error) {
      // A full queue may have room for some of the jobs. But a delayed copy of this request could still add them all.
      // So the request is sent again, now as a probe, before the jobs are sent alone.
      this.#wasQueueFull = SynodError.is(error, "queue-full") && error.outcome === "not-applied";
      if (!this.#wasQueueFull) this.#fail(error);
      else await this.#transport.send({ ...request, waitedMs: waited() }).catch((last: unknown) => this.#fail(last));
    }

    // After an abort (cases 2 to 5), the calls that are still open were not applied. They can share a new request.
    if (!this.#hasAbortedCall || this.size < 2) return;
    const next = new SharedRequest(this.#transport, this.#fence, this.#route);
    for (const open of this.#open) next.add(open);
    this.#open.clear();
    this.#furtherRequests.push(next.send());
  }

  /** The request for the transport, which calls `prepare` before each attempt and `accept` with each response. */
  #requestOf(calls: readonly OpenCall[], idempotencyKey: string, signal: AbortSignal | undefined): Request {
    const { path, list, repeatable, final = [] } = this.#route;
    // The fence's `onError` is left out, because `#end` calls it for each call.
    const fence = this.#fence && { headers: this.#fence.headers };
    const probe = list === "jobs" ? { path, body: this.#bodyOf(calls), fence } : undefined;

    return {
      method: "POST",
      path,
      headers: { "content-type": "application/json" },
      prepare: () => {
        this.#countAttempt();
        if (probe === undefined) return { body: this.#bodyOf(calls) };

        // All jobs of a list have one id, so a retry cannot leave one out. If the list must not be added any more,
        // further attempts are probes.
        const isProbe = this.#hasAbortedCall || this.#wasQueueFull;
        return { body: probe.body, headers: isProbe ? probeHeaders(idempotencyKey) : {} };
      },
      size: this.characters,
      calls: calls.length,
      repeatable,
      final,
      idempotencyKey,
      ...(probe === undefined ? { operations: calls.length } : { probe }),
      fence,
      signal,
      accept: (response) => this.#accept(calls, response),
    };
  }

  /**
   * Counts the next attempt, or stops the request after an abort (cases 2 and 3). The transport does not retry the error
   * `closed`, so that code serves as the signal, although the client is not closed. `#mayMoveCalls` recognises it.
   * @throws {SynodError} if the open calls need a request without the aborted one.
   */
  #countAttempt(): void {
    if (this.#hasAbortedCall && (this.#attempts === 0 || this.#route.repeatable === "never"))
      throw new SynodError("closed", "a call of the request was aborted", { outcome: "not-applied" });
    this.#attempts += 1;
  }

  #bodyOf(calls: readonly OpenCall[]): string {
    const { list, repeatable } = this.#route;
    // Results are matched to calls by position, and so are the ids that follow from an idempotency key. So in a retry,
    // a placeholder without effect takes the position of a write or a proposal that has ended.
    const hasPlaceholders = list === "proposals" || repeatable === "once";
    const placeholder = list === "proposals" ? emptyProposal : emptyOperation;
    const bodies = calls.map((open) => (hasPlaceholders && !this.#open.has(open) ? placeholder : open.call.body));
    return `{"${list}":[${bodies.join(",")}]}`;
  }

  /** Ends each call that has a final result. @throws {SynodError} if a call needs another attempt. */
  #accept(calls: readonly OpenCall[], { json, status, headers }: ReceivedResponse): void {
    const { results } = json as { readonly results?: readonly never[] };
    if (results?.length !== calls.length) throw this.#transport.foreign({ status });

    const mayRetry = this.#route.repeatable !== "never";
    const ended: (readonly [OpenCall, unknown])[] = [];
    const errorsToRetry: SynodError[] = [];
    calls.forEach((open, at) => {
      if (!this.#open.has(open)) return;
      const result = open.call.resultOf(results[at] as never, this.#attempts > 1, headers);
      this.#errors.delete(open);
      if (result === sendAlone) return this.#sendAlone(open);
      if (!SynodError.is(result)) return void ended.push([open, result]);

      // The call stays open, and moves to another request when this one has ended.
      if (this.#isKeyUsedUp(result)) return;
      // A retry would apply the other writes twice. This one was not applied, so it can be retried alone.
      if (!mayRetry && result.retryable && result.outcome === "not-applied") return this.#sendAlone(open);

      const isFinal = !result.retryable && result.outcome !== "unknown";
      if (isFinal || !mayRetry) return void ended.push([open, result]);
      this.#errors.set(open, result);
      errorsToRetry.push(result);
    });
    this.#end(ended);

    // The transport decides on a retry by one error. Its outcome is unknown if that of any call is.
    const error = errorsToRetry.find(({ retryable }) => retryable) ?? errorsToRetry[0];
    if (error === undefined) return;
    throw errorsToRetry.some(({ outcome }) => outcome === "unknown") ? error.withOutcome("unknown") : error;
  }

  /** The transport has given up. Ends the open calls with an error, unless another request may serve them. */
  #fail(error: unknown): void {
    if (!SynodError.is(error)) {
      for (const open of this.#open) open.reject(error);
      return this.#open.clear();
    }
    if (this.#mayMoveCalls(error)) return;

    // A call's own last error says more than that of the request. But only the request knows the outcome of all
    // attempts.
    const errorOf = (open: OpenCall): SynodError => {
      const own = this.#errors.get(open);
      if (own === undefined) return error;
      if (this.#route.repeatable === "reads") return own;
      return (error.code === "closed" ? error : own).withOutcome(error.outcome);
    };
    this.#end([...this.#open].map((open) => [open, errorOf(open)]));
  }

  /** True if the failed request has applied none of the open calls, and they may succeed in other requests. */
  #mayMoveCalls(error: SynodError): boolean {
    const { status, code, outcome } = error;
    const isTooLarge = status === 413;
    // A proxy's 413 states no outcome, but the proxy has forwarded nothing.
    const isRefused = outcome !== "unknown" || (isTooLarge && this.#attempts === 1);
    if (isTooLarge && isRefused) return true;

    // One call may have an invalid field. Every attempt has had that field, so none was applied. The exception is a
    // ttl, which only an older gateway refuses: during a deployment, a newer one may have applied an earlier attempt.
    const isInvalid = code === "invalid-body" || code === "invalid-key";
    if (isInvalid && (isRefused || !isUnknownTtl(error))) return true;

    // `#countAttempt` has stopped the request, because one of its calls was aborted.
    const wasStopped = this.#hasAbortedCall && code === "closed" && isRefused;
    return wasStopped || this.#isKeyUsedUp(error);
  }

  /** Whether a probe or an empty write has used up the idempotency key, so that no copy can be applied. */
  #isKeyUsedUp({ code }: SynodError): boolean {
    // A probe has a wrong sequence number on purpose. If no copy was applied before it, Synod stores the refusal
    // `out-of-order` under the key, and gives it to every later copy too. Only lists of jobs are sent as probes.
    if (code === "out-of-order") return this.#route.list === "jobs";
    // After an abort, the client's empty write has reached Synod before this request (case 4).
    return this.#hasAbortedCall && code === "idempotency-key-reused";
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
    this.#furtherRequests.push(sent.then(open.resolve, open.reject));
  }
}

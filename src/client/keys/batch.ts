/**
 * Sends independent operations in one request. The request succeeds even if single operations fail. To retry those
 * operations, the whole batch is sent again. Each operation keeps its first final result, whatever a later attempt
 * says. A write's refusal is final only if Synod has stored it, because another attempt may apply the write (SPEC G7).
 */
import { SynodError } from "../error.ts";
import { mayBeUnstored } from "../errors/refusals.ts";
import type { BatchResultJson, BatchResultsJson } from "../json-types.ts";
import type { Fence, ReceivedResponse, Request, Transport } from "../transport/transport.ts";
import { queryOf, type TimedReadOptions } from "../transport/reads.ts";
import { writesOf } from "./batch-order.ts";
import type { Operation } from "./operation.ts";
import type { CallOptions } from "../arguments/options.ts";

export interface WriteOptions extends CallOptions {
  /**
   * If true, the library retries the write after a lost response, and Synod still applies the write at most once. If
   * false, Synod writes one database row fewer in each region, which lowers your Cloudflare bill. However, a lost
   * response then makes the call fail with the outcome `unknown`, and a delayed request can take effect after your next
   * write. Avoid false in browsers, because a browser or a proxy may resend the request by itself. Default: true.
   */
  readonly once?: boolean | undefined;
}

export type BatchOptions = WriteOptions &
  TimedReadOptions &
  Pick<Request, "waitedMs"> & {
    /** When the call began, by `performance.now()`. Default: now. */
    readonly began?: number;
    /** Gets the headers of each response that has results. */
    readonly onHeaders?: (headers?: Headers) => void;
  };

/** The revision that a result shows, if any. */
export const revisionIn = (json: BatchResultJson): unknown =>
  "problem" in json ? (json.problem.revision ?? json.problem.modRevision) : json.revision;

const isOpen = (result: unknown): result is SynodError => SynodError.is(result) && result.retryable;
const isUnknown = (result: unknown): result is SynodError => SynodError.is(result) && result.outcome === "unknown";

/** @returns a result or an error for each operation. @throws {SynodError} if no attempt got a result. */
export async function sendBatch(
  transport: Transport,
  fence: Fence | undefined,
  operations: readonly Operation<unknown>[],
  options: BatchOptions,
): Promise<readonly unknown[]> {
  const { once = true, signal, timeoutMs, waitedMs, began = performance.now() } = options;
  const isWrite = operations.some((one) => one.isWrite);
  const repeatable = isWrite ? (once ? "once" : "never") : "reads";
  let results: readonly unknown[] = [];
  /** True for the error of a write that another attempt may apply. */
  const isUnsettled = (result: unknown, at: number): result is SynodError =>
    SynodError.is(result) && operations[at]?.isWrite === true && (result.retryable || mayBeUnstored(result));
  const isFinal = (at: number): boolean => at < results.length && !isOpen(results[at]) && !isUnsettled(results[at], at);

  const accept = ({ json, status, headers }: ReceivedResponse, isAnotherInDoubt: boolean): void => {
    options.onHeaders?.(headers);
    const received = (json as BatchResultsJson).results;
    if (received.length !== operations.length) throw transport.foreign({ status });
    results = operations.map((one, at) => (isFinal(at) ? results[at] : one.resultOf(received[at] as BatchResultJson)));
    for (const one of received) transport.recognise(revisionIn(one));
    // Without an idempotency key, a repetition would apply the other operations twice.
    if (repeatable === "never" && operations.length > 1) return;
    const open = results.find(isOpen);
    const unknown = results.find(isUnknown);
    if (open !== undefined) throw unknown === undefined ? open : open.withOutcome("unknown");
    if (unknown !== undefined) throw unknown;

    // The request must fail, so that the transport reports the doubt, and uses up the key before the next write (G6).
    const unsettled = isAnotherInDoubt ? results.find(isUnsettled) : undefined;
    if (unsettled !== undefined) throw unsettled;
  };
  try {
    await transport.send({
      method: "POST",
      path: `/batch${queryOf(transport, options)}`,
      headers: { "content-type": "application/json" },
      // `op` has checked each field, so the bodies need no `jsonOf`.
      body: JSON.stringify({ operations: operations.map((one) => one.body) }),
      repeatable,
      operations: operations.length,
      writes: { began, list: () => operations.flatMap(({ body }) => writesOf(body)) },
      fence,
      signal,
      timeoutMs,
      waitedMs,
      accept,
    });
    return results;
  } catch (error) {
    if (results.length === 0 || !SynodError.is(error) || error === signal?.reason) throw error;
    const failure = error.code === "closed" ? error : undefined;
    // An attempt before or after the last response may have applied the writes that have no final result.
    return results.map((result, at) =>
      isUnsettled(result, at) ? (failure ?? result).withOutcome(error.outcome) : result,
    );
  } finally {
    // Called last, because `onError` may abort the lock's signal, which may also be the signal of this call.
    for (const result of results) if (SynodError.is(result)) fence?.onError?.(result);
  }
}

/**
 * Sends the operation of one `get`, `put`, `add` or `delete`, as an element of `POST /batch`.
 *
 * Usually the operation shares that request with concurrent calls (`../transport/sharing.ts`). It gets a request of its
 * own if sharing would harm it or the other calls: see `#mayShare`.
 */
import { utf8Length } from "../../support/bytes.ts";
import { requestLimits } from "../../support/limits/requests.ts";
import { sharingLimits } from "../../support/limits/sharing.ts";
import { SynodError } from "../error.ts";
import type { BatchResultJson } from "../json-types.ts";
import { queryOf } from "../transport/reads.ts";
import { sendAlone, type Route } from "../transport/shared-request.ts";
import { Sharing } from "../transport/sharing.ts";
import type { Fence, Transport } from "../transport/transport.ts";
import { revisionIn, sendBatch, type BatchOptions } from "./batch.ts";
import { writesOf } from "./batch-order.ts";
import type { Operation } from "./operation.ts";
import { Entry } from "./value.ts";

/** The fields of an operation that decide whether it may share a request. */
interface Fields {
  readonly key: string;
  readonly value?: string;
  readonly lease?: string;
  readonly if?: string | { readonly modRevision: number };
}

export class SingleOperations {
  readonly #transport: Transport;
  /** The lock or leadership that the writes depend on, if any. */
  readonly #fence: Fence | undefined;
  readonly #sharing: Sharing;
  /** Keys whose value was large at its last read. They are read alone, so that their transfer delays no other call. */
  readonly #largeKeys = new Set<string>();

  constructor(transport: Transport, fence: Fence | undefined) {
    this.#transport = transport;
    this.#fence = fence;
    this.#sharing = new Sharing(transport, fence);
  }

  /** Not `async`, which would cost each call a further promise. @throws {SynodError} for conflicting options, and by G67. */
  send<Result>(operation: Operation<Result>, options: BatchOptions): Promise<Result> {
    // The body has one property, which is named after the operation: `{ put: { key, value } }`.
    const [fields] = Object.values(operation.body) as [Fields];
    const { key } = fields;
    if (!this.#mayShare(operation, fields, options)) return this.#sendAlone(operation, key, options, 0);

    const began = performance.now();
    const writes = operation.isWrite ? { began, list: () => writesOf(operation.body) } : undefined;
    if (writes !== undefined) this.#transport.order.admit(writes);

    return this.#sharing.send(this.#routeOf(operation, options), {
      body: JSON.stringify(operation.body),
      signal: options.signal,
      writes,
      resultOf: (json: BatchResultJson, _isRetry, headers) => {
        options.onHeaders?.(headers);
        return this.#readSharedResult(operation, key, json);
      },
      // Used if no other call joins the request, or if the shared request cannot serve this call.
      alone: (waitedMs) => this.#sendAlone(operation, key, { ...options, began }, waitedMs),
    });
  }

  #mayShare({ isWrite }: Operation<unknown>, fields: Fields, options: BatchOptions): boolean {
    // All calls of a request have the same timeout.
    if (options.timeoutMs !== undefined) return false;

    // The transfer of a large value would delay the other calls.
    const isLargeWrite = (fields.value ?? "").length > sharingLimits.requestCharacters;
    const isLargeRead = !isWrite && this.#largeKeys.has(fields.key);
    if (isLargeWrite || isLargeRead) return false;

    // One invalid field would make the server refuse the whole request.
    return areValid(fields);
  }

  /** Only calls with the same route share a request: they have the same consistency, and the same rule for retries. */
  #routeOf({ isWrite }: Operation<unknown>, options: BatchOptions): Route {
    const hasQuery = (options.consistency ?? options.atLeast ?? options.maxAge) !== undefined;
    const path = hasQuery ? `/batch${queryOf(this.#transport, options)}` : "/batch";
    if (!isWrite) return { path, list: "operations", repeatable: "reads" };

    // "once": retries have the same idempotency key, so that the write is applied at most once.
    return { path, list: "operations", repeatable: options.once === false ? "never" : "once" };
  }

  /** Converts the operation's element of a shared response to the call's result or error. */
  #readSharedResult<Result>(
    operation: Operation<Result>,
    key: string,
    json: BatchResultJson,
  ): Result | SynodError | typeof sendAlone {
    // The client remembers the highest revision that it has seen, so that its `session` reads never go back.
    this.#transport.recognise(revisionIn(json));
    const result = operation.resultOf(json);
    if (operation.isWrite) return result;

    this.#rememberIfLarge(key, result);
    // If the values of other reads have filled the response, this read is repeated in a request of its own.
    return SynodError.is(result, "too-large") ? sendAlone : result;
  }

  /** Sends a batch with only this operation. @param waitedMs the part of the call's timeout that has passed. */
  async #sendAlone<Result>(
    operation: Operation<Result>,
    key: string,
    options: BatchOptions,
    waitedMs: number,
  ): Promise<Result> {
    const [result] = await sendBatch(this.#transport, this.#fence, [operation], { ...options, waitedMs });
    if (SynodError.is(result)) throw result;

    if (!operation.isWrite) this.#rememberIfLarge(key, result);
    return result as Result;
  }

  /** Updates `#largeKeys` after a read. */
  #rememberIfLarge(key: string, result: unknown): void {
    const isLarge = result instanceof Entry && result.bytes.length > sharingLimits.callCharacters;
    if (!isLarge) {
      this.#largeKeys.delete(key);
      return;
    }

    // A full set starts over. A forgotten key only shares one more request before it is remembered again.
    if (this.#largeKeys.size >= sharingLimits.largeKeys) this.#largeKeys.clear();
    this.#largeKeys.add(key);
  }
}

/** Repeats the server's checks of the fields that a caller can easily get wrong. */
function areValid({ key, lease, if: condition }: Fields): boolean {
  if (key === "" || utf8Length(key) > requestLimits.keyBytes) return false;
  if (lease !== undefined && !isLeaseId(lease)) return false;
  return typeof condition !== "object" || condition.modRevision > 0;
}

/** 2^63 - 1. */
const highestLease = "9223372036854775807";

/** A lease's id is a positive 64-bit integer in decimal. Padded to the same length, such texts compare like numbers. */
const isLeaseId = (text: string): boolean =>
  /^[1-9]\d{0,18}$/.test(text) && text.padStart(highestLease.length, "0") <= highestLease;

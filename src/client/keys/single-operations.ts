/** Sends the operation of a `get`, `put`, `add` or `delete`. Concurrent operations share a `POST /batch`. */
import { utf8Length } from "../../support/bytes.ts";
import { requestLimits } from "../../support/limits/requests.ts";
import { sharingLimits } from "../../support/limits/sharing.ts";
import { SynodError } from "../error.ts";
import type { BatchResultJson } from "../json-types.ts";
import { queryOf } from "../transport/reads.ts";
import { sendAlone } from "../transport/shared-request.ts";
import { Sharing } from "../transport/sharing.ts";
import type { Fence, Transport } from "../transport/transport.ts";
import { revisionIn, sendBatch, type BatchOptions } from "./batch.ts";
import type { Operation } from "./operation.ts";
import { Entry } from "./value.ts";

interface Fields {
  readonly key: string;
  readonly value?: string;
  readonly lease?: string;
  readonly if?: string | { readonly modRevision: number };
}

export class SingleOperations {
  readonly #transport: Transport;
  readonly #fence: Fence | undefined;
  readonly #sharing: Sharing;
  /** Keys whose value was large at its last read. They are read alone, so that their transfer delays no other call. */
  readonly #largeKeys = new Set<string>();

  constructor(transport: Transport, fence: Fence | undefined) {
    this.#transport = transport;
    this.#fence = fence;
    this.#sharing = new Sharing(transport, fence);
  }

  /** Not `async`, which would cost each call a further promise. @throws {SynodError} for conflicting options. */
  send<Result>(operation: Operation<Result>, options: BatchOptions): Promise<Result> {
    const { isWrite, body } = operation;
    const [fields] = Object.values(body) as [Fields];
    const { key } = fields;
    const alone = async (waitedMs: number): Promise<Result> => {
      const [result] = await sendBatch(this.#transport, this.#fence, [operation], { ...options, waitedMs });
      if (SynodError.is(result)) throw result;
      if (!isWrite) this.#noteSize(key, result);
      return result as Result;
    };
    if (options.timeoutMs !== undefined || !mayShare(fields) || (!isWrite && this.#largeKeys.has(key))) return alone(0);
    const resultOf = (json: BatchResultJson, _: boolean, headers?: Headers): Result | SynodError | typeof sendAlone => {
      options.onHeaders?.(headers);
      this.#transport.recognise(revisionIn(json));
      const result = operation.resultOf(json);
      if (isWrite) return result;
      this.#noteSize(key, result);
      // The values of the other reads have filled the response.
      return SynodError.is(result, "too-large") ? sendAlone : result;
    };
    const hasQuery = (options.consistency ?? options.atLeast ?? options.maxAge) !== undefined;
    const path = hasQuery ? `/batch${queryOf(this.#transport, options)}` : "/batch";
    const repeatable = isWrite ? (options.once === false ? "never" : "once") : "reads";
    const call = { body: JSON.stringify(body), signal: options.signal, resultOf, alone };
    return this.#sharing.send({ path, list: "operations", repeatable }, call);
  }

  #noteSize(key: string, result: unknown): void {
    if (!(result instanceof Entry) || result.bytes.length <= sharingLimits.callCharacters) {
      this.#largeKeys.delete(key);
      return;
    }
    if (this.#largeKeys.size >= sharingLimits.largeKeys) this.#largeKeys.clear();
    this.#largeKeys.add(key);
  }
}

const highestLease = "9223372036854775807";

/** False for a value that fills a request, and for fields that would make the server refuse the whole request. */
const mayShare = ({ key, value = "", lease, if: condition }: Fields): boolean =>
  key !== "" &&
  utf8Length(key) <= requestLimits.keyBytes &&
  value.length <= sharingLimits.requestCharacters &&
  (lease === undefined || (/^[1-9]\d{0,18}$/.test(lease) && lease.padStart(19, "0") <= highestLease)) &&
  (typeof condition !== "object" || condition.modRevision > 0);

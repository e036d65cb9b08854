/**
 * Keys of one namespace: reads, conditional writes, batches, transactions and watches. `Synod` is a store, and so is a
 * lock: its writes carry the fencing token, so the server refuses them when the lock is lost.
 */
import { traceMethods } from "../call-site.ts";
import { nullIf, type SynodError } from "../error.ts";
import { callRules, checkArgument, is, knownOptions, ttlRule, type CallOptions, type Rule } from "../options.ts";
import { queryOf, readRules, type ReadOptions } from "../reads.ts";
import type { Untyped } from "../released.ts";
import { Stream } from "../transport/stream.ts";
import type { Fence, Transport } from "../transport/transport.ts";
import { warnOnce } from "../warning.ts";
import { sendBatch, type WriteOptions } from "./batch.ts";
import { withLease } from "./expiring.ts";
import { history, type HistoryOptions } from "./history.ts";
import { getRules, listPages, pageLimit, readRange } from "./listing.ts";
import type { GetOptions, Listing, PageOptions } from "./listing.ts";
import { addOperation, addRules, deleteRules, op, putOperation, putRules } from "./operation.ts";
import type { AddOptions, DeleteOptions, Deleted, Operation, PutOptions, Unbounded, Written } from "./operation.ts";
import { SingleOperations } from "./single-operations.ts";
import { transact, type Transaction } from "./transaction.ts";
import { sendTxn, type TxnResult } from "./txn.ts";
import { prefixFields, type Bytes, type Entry } from "./value.ts";
import { Watch, type DeleteChange, type PutChange, type WatchOptions, type Watched } from "./watch.ts";

export type { CallOptions, WriteOptions };

/** With this option, a write whose condition does not hold returns null instead of throwing. */
export interface OrNull {
  readonly orElse: "null";
}

export interface Expiring {
  /** Seconds after which the key is deleted, unless it is written again. Ignored if `lease` is given. */
  readonly ttl?: number | undefined;
}

export interface PrefixDeleted {
  /** The number of keys. */
  readonly deleted: number;
  readonly revision: number;
}

/** The results of a batch, in its order. */
export type Results<Operations extends readonly Operation<unknown>[]> = {
  [At in keyof Operations]: Operations[At] extends Operation<infer Result> ? Result | SynodError : never;
};

const writeRules = { ...callRules, once: is.boolean };
const singleRules = { ...writeRules, orElse: is.oneOf("null") };
const singlePutRules = { ...putRules, ttl: ttlRule, ...singleRules };
const singleDeleteRules = { ...deleteRules, ...singleRules };
const singleAddRules = { ...addRules, ...writeRules };
const operationRule: Rule = ["made by op", (value) => "resultOf" in Object(value)];

export class Store {
  static {
    traceMethods(this.prototype);
  }

  readonly #transport: Transport;
  readonly #fence: Fence | undefined;
  readonly #single: SingleOperations;

  /** @internal */
  constructor(transport: Transport, fence?: Fence) {
    this.#transport = transport;
    this.#fence = fence;
    this.#single = new SingleOperations(transport, fence);
  }

  /** @returns null if the key does not exist. */
  async get(key: Bytes, given?: GetOptions): Promise<Entry | null> {
    const options = knownOptions("get", given, getRules);
    if (options.revision === undefined) return this.#single.send(op.get(key), options);
    return (await readRange(this.#transport, { key }, options)).entries[0] ?? null;
  }

  /** @throws {SynodError} `precondition-failed` with the key's current `revision`. */
  put(key: Bytes, value: Bytes, options: PutOptions & Expiring & WriteOptions & OrNull): Promise<Written | null>;
  /** Takes a job as the options, to use the job's `signal`. The job's `lease` is not taken for the option `lease`. */
  put(key: Bytes, value: Bytes, job: CallOptions & { readonly attempt: number } & Untyped<"lease">): Promise<Written>;
  put(key: Bytes, value: Bytes, options?: PutOptions & Expiring & WriteOptions): Promise<Written>;
  async put(key: Bytes, value: Bytes, given?: object) {
    const options = knownOptions<PutOptions & Expiring & WriteOptions & Partial<OrNull>>("put", given, singlePutRules);
    const { if: condition, ttl, signal } = options;
    const under = (lease: string | undefined): Operation<Written> => putOperation(key, value, { if: condition, lease });
    // Build the operation first, so that an invalid key or value throws before a lease is created.
    const operation = under(options.lease);
    if (ttl !== undefined && options.lease !== undefined) warnOnce("put: ttl is ignored, because lease is given");
    if (ttl === undefined || options.lease !== undefined) return orNull(this.#single.send(operation, options), options);
    const write = async (lease: string, timeoutMs: number) =>
      this.#single.send(under(lease), { ...options, timeoutMs });
    return orNull(withLease(this.#transport, ttl, { fence: this.#fence, signal }, write), options);
  }

  /**
   * Adds `by` to the integer of a key, in one request that never conflicts. A missing key counts as 0.
   * @returns the new value.
   * @throws {SynodError} `not-an-integer`, or `counter-overflow` beyond `Number.MAX_SAFE_INTEGER` in either direction.
   */
  add(key: Bytes, by: number, options?: AddOptions & Unbounded & WriteOptions): Promise<number>;
  /** @returns the new value, or null if the sum would pass `min` or `max`. Test with `=== null`, because 0 is a value. */
  add(key: Bytes, by: number, options: AddOptions & WriteOptions): Promise<number | null>;
  /** Takes a job as the options, to use the job's `signal`. */
  add(key: Bytes, by: number, job: CallOptions & Unbounded & { readonly attempt: number }): Promise<number>;
  async add(key: Bytes, by: number, given?: AddOptions & WriteOptions) {
    const options = knownOptions("add", given, singleAddRules);
    return this.#single.send(addOperation(key, by, options), options);
  }

  /** Succeeds also if the key does not exist. @throws {SynodError} `precondition-failed` as `put` does. */
  delete(key: Bytes, options: DeleteOptions & WriteOptions & OrNull): Promise<Deleted | null>;
  delete(key: Bytes, options?: DeleteOptions & WriteOptions): Promise<Deleted>;
  async delete(key: Bytes, given?: DeleteOptions & WriteOptions & Partial<OrNull>) {
    const options = knownOptions("delete", given, singleDeleteRules);
    return orNull(this.#single.send(op.delete(key, { if: options.if }), options), options);
  }

  /** Deletes all keys with a prefix at one revision. @throws {SynodError} `too-many-keys` above 10,000. */
  async deletePrefix(prefix: Bytes, given: CallOptions = {}): Promise<PrefixDeleted> {
    const options = knownOptions("deletePrefix", given, callRules);
    // oxlint-disable-next-line unicorn/no-thenable -- a list, not a function
    const { results, revision } = await this.txn({ then: [{ delete: prefixFields(prefix) }] }, options);
    const [result] = results ?? [];
    return { deleted: result !== undefined && "delete" in result ? result.delete.deleted : 0, revision };
  }

  /** All keys with a prefix, in byte order, at one revision. */
  async list(prefix: Bytes, given: GetOptions = {}): Promise<Listing> {
    const options = knownOptions("list", given, getRules);
    return readRange(this.#transport, { prefix }, options);
  }

  /** Like `list`, but reads each page when the loop asks for it. There is at least one page. */
  pages(prefix: Bytes, given: PageOptions = {}): Stream<Listing> {
    const options = knownOptions("pages", given, { ...getRules, limit: is.integer(1, pageLimit) });
    const pages = (signal: AbortSignal) => listPages(this.#transport, prefix, { ...options, signal });
    return new Stream(this.#transport.lifetime, options.signal, pages, true);
  }

  /** The stored changes of a key, a prefix or a range, from the oldest to the newest. */
  history(watched: Watched, options: HistoryOptions = {}): Stream<PutChange | DeleteChange> {
    return history(this.#transport, watched, options);
  }

  /** Independent operations in one request: up to 1,000. Each has a result or an error. */
  async batch<const Operations extends readonly Operation<unknown>[]>(
    operations: Operations,
    given: WriteOptions & ReadOptions = {},
  ): Promise<Results<Operations>> {
    checkArgument("batch: the operations", operations, is.listOf(operationRule));
    const options = knownOptions("batch", given, { ...writeRules, ...readRules });
    return (await sendBatch(this.#transport, this.#fence, operations, options)) as Results<Operations>;
  }

  /**
   * Runs `work`, and commits its writes if nothing that it read has changed. After a conflict it runs again, so it must
   * have no other effects. @throws {SynodError} `conflict` if the deadline passes first.
   */
  async transact<Result>(
    work: (transaction: Transaction) => Promise<Result> | Result,
    given: CallOptions = {},
  ): Promise<Result> {
    checkArgument("transact: the work", work, is.function);
    const options = knownOptions("transact", given, callRules);
    return transact(this.#transport, this.#fence, work, options.signal);
  }

  /** One transaction in the JSON of `POST /txn`. `consistency` is allowed only if the transaction has no writes. */
  async txn(transaction: object, given: ReadOptions = {}): Promise<TxnResult> {
    checkArgument("txn: the transaction", transaction, is.object);
    const options = knownOptions("txn", given, readRules);
    const limits = { fence: this.#fence, signal: options.signal };
    return sendTxn(this.#transport, transaction, limits, queryOf(this.#transport, options));
  }

  /**
   * Follows a key, a prefix or a range. Resumes after every interruption. Ends when the loop does, or when the
   * client is closed.
   */
  watch(watched: Watched, options: WatchOptions & CallOptions = {}): Watch {
    return new Watch(this.#transport, watched, options);
  }
}

const orNull = <Result>(writing: Promise<Result>, { orElse }: Partial<OrNull>): Promise<Result | null> =>
  orElse === undefined ? writing : writing.catch(nullIf("precondition-failed"));

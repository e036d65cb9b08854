/**
 * Keys of one namespace: reads, conditional writes, batches, transactions and watches. `Synod` is a store, and so is a
 * lock: its writes carry the token, so the server refuses them when the lock is lost.
 */
import { SynodError } from "../error.ts";
import { sendBatch } from "./batch.ts";
import type { WriteOptions } from "./batch.ts";
import type { CallOptions } from "../options.ts";
import { op } from "./operation.ts";
import type { DeleteOptions, Deleted, Operation, PutOptions, Written } from "./operation.ts";
import { readRange } from "./listing.ts";
import type { Listing } from "./listing.ts";
import { Stream } from "../stream.ts";
import { transact } from "./transaction.ts";
import type { Transaction } from "./transaction.ts";
import type { Fence, Transport } from "../transport.ts";
import { sendTxn } from "./txn.ts";
import type { TxnResult } from "./txn.ts";
import type { Bytes, Entry } from "./value.ts";
import { followed } from "./watch.ts";
import type { Change, WatchOptions, Watched } from "./watch.ts";

export type { CallOptions, WriteOptions };

/** Instead of an error, a condition that does not hold gives null. */
export interface OrNull {
  readonly orElse: "null";
}

/** The results of a batch, in its order. */
export type Results<Operations extends readonly Operation<unknown>[]> = {
  [At in keyof Operations]: Operations[At] extends Operation<infer Result> ? Result | SynodError : never;
};

export class Store {
  readonly #transport: Transport;
  readonly #fence: Fence | undefined;

  /** @internal */
  constructor(transport: Transport, fence?: Fence) {
    this.#transport = transport;
    this.#fence = fence;
  }

  /** @returns null if the key does not exist. */
  async get(key: Bytes, options: CallOptions = {}): Promise<Entry | null> {
    return this.#one(op.get(key), options);
  }

  /** @throws {SynodError} `precondition-failed` with the key's current `revision`. */
  put(key: Bytes, value: Bytes, options: PutOptions & WriteOptions & OrNull): Promise<Written | null>;
  put(key: Bytes, value: Bytes, options?: PutOptions & WriteOptions): Promise<Written>;
  async put(key: Bytes, value: Bytes, options: PutOptions & WriteOptions & Partial<OrNull> = {}) {
    return this.#one(op.put(key, value, options), options);
  }

  /** Succeeds also if the key does not exist. @throws {SynodError} `precondition-failed` as `put` does. */
  delete(key: Bytes, options: DeleteOptions & WriteOptions & OrNull): Promise<Deleted | null>;
  delete(key: Bytes, options?: DeleteOptions & WriteOptions): Promise<Deleted>;
  async delete(key: Bytes, options: DeleteOptions & WriteOptions & Partial<OrNull> = {}) {
    return this.#one(op.delete(key, options), options);
  }

  /** All keys with a prefix, in byte order, at one revision. */
  async list(prefix: Bytes, options: CallOptions = {}): Promise<Listing> {
    return readRange(this.#transport, { prefix }, options.signal);
  }

  /** Independent operations in one request: up to 1,000. Each has a result or an error. */
  async batch<const Operations extends readonly Operation<unknown>[]>(
    operations: Operations,
    options: WriteOptions = {},
  ): Promise<Results<Operations>> {
    return (await sendBatch(this.#transport, this.#fence, operations, options)) as Results<Operations>;
  }

  /**
   * Runs `work`, and commits its writes if nothing that it read has changed. After a conflict it runs again, so it must
   * have no other effects. @throws {SynodError} `conflict` if the deadline passes first.
   */
  async transact<Result>(
    work: (transaction: Transaction) => Promise<Result> | Result,
    options: CallOptions = {},
  ): Promise<Result> {
    return transact(this.#transport, this.#fence, work, options.signal);
  }

  /** One transaction in the JSON of `POST /txn`. */
  async txn(transaction: object, options: CallOptions = {}): Promise<TxnResult> {
    return sendTxn(this.#transport, transaction, { fence: this.#fence, signal: options.signal });
  }

  /**
   * Follows one key, or all keys with a prefix. Resumes after every interruption. Ends when the loop does, or when the
   * client is closed.
   */
  watch(watched: Watched, options: WatchOptions & CallOptions = {}): Stream<Change> {
    const { signal } = options;
    return new Stream(this.#transport.lifetime, signal, (own) => followed(this.#transport, watched, options, own));
  }

  async #one<Result>(
    operation: Operation<Result>,
    { orElse, ...options }: WriteOptions & Partial<OrNull>,
  ): Promise<Result> {
    const [result] = await this.batch([operation], options);
    if (!SynodError.is(result)) return result;
    if (orElse === "null" && result.code === "precondition-failed") return null as Result;
    throw result;
  }
}

/**
 * Reads key ranges of any size, alone or in a read-only transaction. Synod returns one page for each request, and all
 * pages of a call are read at one revision. Synod divides a range of many keys into parts. The first page of each part
 * has the part's `count`, and its end as `next_key`. Upholds I4.
 *
 * Synod adds three fields to `kv/range` for this, which any JSON client may use:
 * - `max_bytes`: Synod stops reading once the result has reached this size, so a page can be somewhat larger. A value
 *   above 8 MiB counts as 8 MiB. The field works only in ascending order of keys.
 * - `skip_count`: a further page gets no `count`, so Synod need not count the remaining keys again. The field works
 *   only with `max_bytes`.
 * - `in_parts`: Synod looks only at the first 200,000 keys, including deleted ones. If there are more, the response has
 *   `next_key`, where the next part begins. That key need not exist. `kvs`, `more` and `count` describe only this part.
 *   Synod refuses another order than ascending keys if there are several parts, or if `limit` is so large that it would
 *   sort more than 200,000 keys. So to sort a larger range, the bridge downloads all of it.
 *
 * To read a whole range:
 * 1. Request it with `max_bytes` and `in_parts`. In all later requests, set `revision` to the first `header.revision`.
 * 2. While the response has `more`, request the next page with `skip_count`. Its `key` is the last returned key plus a
 *    zero byte. If step 1 returned a `next_key`, that is its `range_end`.
 * 3. If step 1 returned a `next_key`, repeat from step 1, with that `key` and the original `range_end`.
 */
import type { Caller } from "./calls.ts";
import { encode } from "./codec.ts";
import { codes, failing, isCompacted, isInFuture, isTooLarge, RpcError } from "./errors.ts";
import { etcdLimits } from "./limits.ts";
import type { Header, KeyValue, RangeRequest, RangeResponse, RequestOp, TxnRequest, TxnResponse } from "./messages.ts";
import type { Upstream } from "./upstream.ts";

export const onlyReads = ({ success = [], failure = [] }: TxnRequest): boolean =>
  [...success, ...failure].every((operation) => {
    if (Object.keys(operation).length !== 1) return false;
    return operation.request_txn === undefined
      ? operation.request_range !== undefined
      : onlyReads(operation.request_txn);
  });

/** The revision that the bridge chose for a call was compacted before the last page. */
class Overtaken extends Error {}

/** The state of a transaction whose ranges are read one by one. */
interface Reading {
  readonly revision: string;
  /** The size of the ranges that have been read so far. */
  bytes: number;
}

export class Ranges {
  readonly #upstream: Pick<Upstream, "call">;
  #paging = 0;
  /** For each call that waits for its turn to read pages, the function that starts or fails it. Oldest first. */
  readonly #waiting = new Set<(error: RpcError | null) => void>();

  constructor(upstream: Pick<Upstream, "call">) {
    this.#upstream = upstream;
  }

  /** @returns a `RangeResponse`, which may be encoded. */
  async range(request: RangeRequest, caller: Caller): Promise<object> {
    const isPaged = isInKeyOrder(request) && request.range_end !== undefined && request.count_only !== true;
    const sent = isPaged ? pageOf(request) : partOf(request);
    const first = await this.#send<RangeResponse>("kv/range", sent, caller).catch(ifTooLarge);
    const isWhole = first !== null && first.next_key === undefined;
    if (isWhole && (!isPaged || isLast(first, first.kvs?.length ?? 0, limitOf(request)))) return first;
    // `known` holds the first page for the first attempt only. A call that must wait drops the page to save memory.
    const known = first === null || !isInKeyOrder(request) || this.#paging >= etcdLimits.pagedRanges ? [] : [first];
    return this.#inTurn(caller, async () => this.#whole(request, caller, known.pop() ?? null, undefined));
  }

  /** @param request must only read. @returns a `TxnResponse`, whose ranges may be encoded. */
  async transaction(request: TxnRequest, caller: Caller): Promise<object> {
    const whole = await this.#send<TxnResponse>("kv/txn", request, caller).catch(ifTooLarge);
    if (whole !== null) return whole;
    return this.#inTurn(caller, async () => {
      const outline = await this.#send<TxnResponse>("kv/txn", withoutResults(request), caller);
      return this.#filled(request, outline, { revision: outline.header?.revision ?? "0", bytes: 0 }, caller);
    });
  }

  async #send<T>(name: string, request: object, { token, signal }: Caller): Promise<T> {
    return this.#upstream.call<T>(name, request, { token, signal, onlyReads: true });
  }

  /** Runs `read` when fewer than `pagedRanges` calls read pages, and retries it if its revision is compacted. */
  async #inTurn(caller: Caller, read: () => Promise<object>): Promise<object> {
    if (this.#paging >= etcdLimits.pagedRanges) await this.#turn(caller.signal);
    else this.#paging += 1;
    try {
      for (let attempt = 1; attempt <= etcdLimits.rangeAttempts; attempt += 1) {
        try {
          return await read();
        } catch (error) {
          // In an outage all waiting calls fail. Otherwise each would wait for the timeouts of all earlier calls.
          if (error instanceof RpcError && error.code === codes.unavailable)
            for (const end of this.#waiting) end(error);
          if (!(error instanceof Overtaken)) throw error;
        }
      }
      throw failing.tooManyRequests();
    } finally {
      const [next] = this.#waiting;
      if (next === undefined) this.#paging -= 1;
      else next(null);
    }
  }

  async #turn(signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const end = (error: RpcError | null): void => {
        this.#waiting.delete(end);
        signal.removeEventListener("abort", cancel);
        if (error === null) resolve();
        else reject(error);
      };
      const cancel = (): void => end(failing.cancelled());
      this.#waiting.add(end);
      signal.addEventListener("abort", cancel);
    });
  }

  /** Reads the ranges of the transaction's chosen branch, and adds them to `outline`, its response without keys. */
  async #filled(request: TxnRequest, outline: TxnResponse, reading: Reading, caller: Caller): Promise<object> {
    const responses: object[] = [];
    for (const [at, operation] of ((outline.succeeded === true ? request.success : request.failure) ?? []).entries()) {
      const { response_range: range = {}, response_txn: nested = {} } = outline.responses?.[at] ?? {};
      if (operation.request_txn === undefined) {
        const part = { ...reading, header: range.header };
        const encoded = await this.#whole(operation.request_range ?? {}, caller, null, part);
        reading.bytes += encoded.length;
        responses.push({ response_range: encoded });
      } else responses.push({ response_txn: await this.#filled(operation.request_txn, nested, reading, caller) });
    }
    return { ...outline, responses };
  }

  /**
   * Reads all pages of a range, and returns the encoded `RangeResponse`.
   * @param known the first page, if it was already read.
   * @param part the revision, size so far and header to use if the range belongs to a transaction.
   */
  async #whole(
    request: RangeRequest,
    caller: Caller,
    known: RangeResponse | null,
    part: (Reading & { readonly header: Header | undefined }) | undefined,
  ): Promise<Buffer> {
    const named = Number(request.revision ?? 0) > 0 ? request.revision : undefined;
    const read = async (page: RangeRequest): Promise<RangeResponse> =>
      this.#send<RangeResponse>("kv/range", pageOf(page), caller).catch(async (error: unknown) => {
        // A serializable read may reach a replica that lacks the first page's revision. It is retried linearizably.
        if (page.serializable === true && isInFuture(error)) return read({ ...page, serializable: false });
        throw named === undefined && isCompacted(error) ? new Overtaken() : error;
      });
    const result = new Result(request);
    const query = { ...result.query, revision: named ?? part?.revision ?? "0" };
    const first = known ?? (await read(query));
    const revision = named ?? part?.revision ?? first.header?.revision ?? "0";
    const limit = limitOf(query);
    let [page, next, count] = [first, first.next_key, Number(first.count ?? 0)];
    let [taken, more] = [0, false];
    for (;;) {
      const { kvs = [] } = page;
      const kept = kvs.slice(0, limit - taken);
      const bytes = result.add(kept) + (part?.bytes ?? 0);
      if (bytes > etcdLimits.responseBytes) throw failing.responseTooLarge(bytes, etcdLimits.responseBytes);
      taken += kept.length;
      more ||= kept.length < kvs.length || (taken === limit && page.more === true);
      // After the limit, the remaining parts are still counted. One entry is requested from each, to compute `more`.
      const rest = { ...query, limit: limit === Infinity ? "0" : String(Math.max(1, limit - taken)), revision };
      if (!isLast(page, taken, limit)) {
        const end = next ?? query.range_end ?? "";
        // Counting the remaining keys again for each page would take quadratic time.
        page = await read({ ...rest, skip_count: true, key: successorOf(kvs.at(-1)), range_end: end });
      } else if (next !== undefined) {
        page = await read({ ...rest, key: next });
        next = page.next_key;
        count += Number(page.count ?? 0);
      } else return result.finish(part?.header ?? first.header, more, count === 0 ? undefined : String(count));
    }
  }
}

function ifTooLarge(error: unknown): null {
  if (isTooLarge(error)) return null;
  throw error;
}

const partOf = (request: RangeRequest): object =>
  request.range_end === undefined ? request : { ...request, in_parts: true };
const pageOf = (request: RangeRequest): object => ({ ...partOf(request), max_bytes: String(etcdLimits.pageBytes) });
const successorOf = (entry: KeyValue | undefined): string =>
  Buffer.concat([Buffer.from(entry?.key ?? "", "base64"), Buffer.alloc(1)]).toString("base64");
/** A limit above the safe integers counts as none: no range reaches it, and after rounding it could exceed int64. */
const limitOf = ({ limit = "0" }: RangeRequest): number =>
  Number(limit) > 0 && Number.isSafeInteger(Number(limit)) ? Number(limit) : Infinity;
const isLast = ({ more }: RangeResponse, count: number, limit: number): boolean => more !== true || count >= limit;

/**
 * True if the result is sorted by ascending key. etcd ignores an unknown `sort_order`, and sorts ascending without one.
 * Synod refuses an unknown `sort_target`.
 */
const isInKeyOrder = ({ sort_order: order, sort_target: target = "KEY" }: RangeRequest): boolean =>
  typeof order === "number" || (target === "KEY" && order !== "DESCEND");

/** The same transaction, but each range only counts its first key. */
function withoutResults(request: TxnRequest): TxnRequest {
  const emptied = ({ request_txn: nested, request_range: range }: RequestOp): RequestOp =>
    nested === undefined
      ? { request_range: { ...range, range_end: "", count_only: true } }
      : { request_txn: withoutResults(nested) };
  return { ...request, success: request.success?.map(emptied) ?? [], failure: request.failure?.map(emptied) ?? [] };
}

const fields = { VERSION: "version", CREATE: "create_revision", MOD: "mod_revision" } as const;

interface Ranked {
  /** The encoded entry, as a field of `RangeResponse`. */
  readonly bytes: Buffer;
  readonly rank: number | Buffer;
}

/** Collects entries that arrive in key order, and returns them in the order and up to the limit of a request. */
class Result {
  readonly #request: RangeRequest;
  readonly #isSorted: boolean;
  #parts: Ranked[] = [];
  #bytes = 0;
  #seen = 0;

  constructor(request: RangeRequest) {
    this.#request = request;
    this.#isSorted = !isInKeyOrder(request);
  }

  /** The request to send to Synod. It reads in key order, and any other order is applied here. */
  get query(): RangeRequest {
    const request = this.#request;
    const byKey = { ...request, sort_order: "NONE", sort_target: "KEY" } as const;
    if (!this.#isSorted) return byKey;
    const { min_mod_revision, max_mod_revision, min_create_revision, max_create_revision } = request;
    const bounds = [min_mod_revision, max_mod_revision, min_create_revision, max_create_revision];
    // With `sort_target` but no `sort_order` and no filter, etcd sorts only the first `limit` + 1 keys.
    const sortsFirstKeys = (request.sort_order ?? "NONE") === "NONE" && bounds.every((one) => Number(one ?? 0) === 0);
    const limit = sortsFirstKeys && limitOf(request) < Number.MAX_SAFE_INTEGER ? limitOf(request) + 1 : 0;
    return { ...byKey, limit: String(limit), keys_only: request.keys_only === true && request.sort_target !== "VALUE" };
  }

  /** @returns the size of the entries that are held. */
  add(kvs: readonly KeyValue[]): number {
    if (this.#isSorted) for (const entry of kvs) this.#hold([this.#shown(entry)], this.#rankOf(entry));
    else this.#hold(kvs, 0);
    // Entries beyond the limit are dropped early, so that memory use stays proportional to the response.
    if (this.#isSorted && this.#parts.length > 2 * limitOf(this.#request)) this.#sort();
    return this.#bytes;
  }

  finish(header: Header | undefined, more: boolean, count: string | undefined): Buffer {
    if (this.#isSorted) this.#sort();
    const end = { more: (this.#isSorted ? this.#seen > limitOf(this.#request) : more) || undefined, count };
    // Protobuf decodes concatenated messages as one merged message.
    const parts = this.#parts.map(({ bytes }) => bytes);
    return Buffer.concat([encode("RangeResponse", { header }), ...parts, encode("RangeResponse", end)]);
  }

  #shown(entry: KeyValue): object {
    return this.#request.keys_only === true ? { ...entry, value: undefined } : entry;
  }

  #hold(kvs: readonly object[], rank: Ranked["rank"]): void {
    const bytes = encode("RangeResponse", { kvs });
    this.#parts.push({ bytes, rank });
    this.#bytes += bytes.length;
    this.#seen += kvs.length;
  }

  #rankOf(entry: KeyValue): Ranked["rank"] {
    const { sort_target: target = "KEY" } = this.#request;
    if (target === "VALUE") return Buffer.from(entry.value ?? "", "base64");
    return typeof target === "number" || target === "KEY" ? this.#seen : Number(entry[fields[target]] ?? 0);
  }

  /** The sort is stable, so equal entries stay in key order. */
  #sort(): void {
    const sign = this.#request.sort_order === "DESCEND" ? -1 : 1;
    const compare = ({ rank: a }: Ranked, { rank: b }: Ranked): number =>
      sign * (typeof a === "number" || typeof b === "number" ? Number(a) - Number(b) : a.compare(b));
    this.#parts = this.#parts.toSorted(compare).slice(0, limitOf(this.#request));
    this.#bytes = this.#parts.reduce((sum, { bytes }) => sum + bytes.length, 0);
  }
}

/** Reads the keys of a range page by page, all at the revision of the first page. */
import { byteString } from "../../support/bytes.ts";
import type { EntryJson, KeyPageJson, TxnResultJson } from "../json-types.ts";
import { is } from "../arguments/options.ts";
import {
  queryOf,
  readPages,
  readRules,
  type QueryValues,
  type TimedReadOptions,
  type ReadOptions,
} from "../transport/reads.ts";
import type { Transport } from "../transport/transport.ts";
import { readOnly, sendTxn } from "./txn.ts";
import { bytesFrom, percent, type Bytes } from "./encoding.ts";
import { refusePattern } from "./patterns.ts";
import { Entry } from "./value.ts";
import { remedies } from "../arguments/mistakes.ts";

/** The keys that `list` has read, or one page of `pages`. */
export interface Listing {
  /** The keys with their values, sorted by the bytes of the keys. */
  readonly entries: readonly Entry[];
  /**
   * The revision at which the keys were read. To follow all later changes without missing one, pass it to `watch` as
   * the option `after`.
   */
  readonly revision: number;
}

export interface GetOptions extends ReadOptions {
  /**
   * Reads the data as it was at this revision. This option cannot be combined with `consistency`. Default: the current
   * revision.
   */
  readonly revision?: number | undefined;
}

export interface PageOptions extends GetOptions {
  /** The maximum number of keys in one page, from 1 to 1,000. Default: 1,000. */
  readonly limit?: number | undefined;
}

export const pageLimit = 1_000;
export const getRules = { ...readRules, revision: is.integer(1) } as const;

/**
 * Selects one key, all keys with a prefix, or the keys from `from` up to but not including `to`. The prefix `""`
 * selects every key.
 */
export type Watched =
  | { readonly key: Bytes }
  | { readonly prefix: Bytes }
  | { readonly from: Bytes; readonly to?: Bytes | undefined };

/** The fields of a range, each encoded. */
export const encodedRange = (range: Watched, encode: (bytes: Bytes, what: string) => string): QueryValues =>
  Object.fromEntries(Object.entries(range).map(([name, bytes]) => [name, encode(bytes as Bytes, `the ${name}`)]));

export async function* listPages(
  transport: Transport,
  prefix: Bytes,
  options: PageOptions & TimedReadOptions,
): AsyncGenerator<Listing, void> {
  refusePattern(prefix);
  const query = {
    prefix: percent(prefix, "the prefix", remedies.prefixOfList),
    limit: options.limit ?? pageLimit,
    revision: options.revision,
  };
  for await (const { keys, revision } of readPages<KeyPageJson>(transport, "/kv", options, query)) {
    yield { entries: keys.map((json) => new Entry(json)), revision };
  }
}

/** The entries that a `get` of a transaction has read. */
export const entriesIn = (result: TxnResultJson | undefined): readonly EntryJson[] =>
  result !== undefined && "get" in result ? (result.get.keys ?? []) : [];

/** All keys of the range, and the revision at which they were read. */
export async function readRange(
  transport: Transport,
  range: Watched,
  options: GetOptions & TimedReadOptions,
): Promise<Listing> {
  if (!("prefix" in range)) {
    const { signal, timeoutMs } = options;
    // Older phones lack `toBase64`.
    const keys = encodedRange(range, (bytes, what) => btoa(byteString(bytesFrom(bytes, what))));
    const get = { ...keys, keyEncoding: "base64", revision: options.revision };
    const query = queryOf(transport, options);
    const { revision, results } = await sendTxn(transport, readOnly(get), { signal, timeoutMs }, query);
    return { entries: entriesIn(results?.[0]).map((json) => new Entry(json)), revision };
  }
  const entries: Entry[] = [];
  let revision = 0;
  for await (const page of listPages(transport, range.prefix, options)) {
    entries.push(...page.entries);
    ({ revision } = page);
  }
  return { entries, revision };
}

/** Reads the keys of a range page by page, all at the revision of the first page. */
import type { EntryJson, KeyPageJson, TxnResponseJson, TxnResultJson } from "../json-types.ts";
import type { Transport } from "../transport.ts";
import { Entry, keyFields, percent } from "./value.ts";
import type { Bytes } from "./value.ts";

export interface Listing {
  readonly entries: readonly Entry[];
  /** The state that was read. A watch from `{ after: revision }` continues without a gap. */
  readonly revision: number;
}

/** One key, or all keys with a prefix. `""`: all keys. */
export type Range = { readonly key: Bytes } | { readonly prefix: Bytes };

const pageLimit = 1_000;

async function* readPages(
  transport: Transport,
  range: { readonly prefix: Bytes },
  signal: AbortSignal | undefined,
): AsyncGenerator<Listing> {
  let cursor: string | null = null;
  do {
    const from: string = cursor === null ? "" : `&cursor=${encodeURIComponent(cursor)}`;
    const path = `/kv?prefix=${percent(range.prefix, "the prefix")}&limit=${pageLimit}${from}`;
    const page = (await transport.send({ method: "GET", path, repeatable: "reads", signal })).json as KeyPageJson;
    yield { entries: page.keys.map((json) => new Entry(json)), revision: page.revision };
    ({ cursor } = page);
  } while (cursor !== null);
}

/** The entries that a `get` of a transaction has read. */
export const entriesIn = (result: TxnResultJson | undefined): readonly EntryJson[] =>
  result !== undefined && "get" in result ? (result.get.keys ?? []) : [];

/** All keys of the range, and the revision at which they were read. */
export async function readRange(transport: Transport, range: Range, signal: AbortSignal | undefined): Promise<Listing> {
  if ("key" in range) {
    const body = JSON.stringify({ then: [{ get: keyFields(range.key) }] });
    const headers = { "content-type": "application/json" };
    const answer = await transport.send({ method: "POST", path: "/txn", headers, body, repeatable: "reads", signal });
    const { revision, results } = answer.json as TxnResponseJson;
    return { entries: entriesIn(results[0]).map((json) => new Entry(json)), revision };
  }
  const entries: Entry[] = [];
  let revision = 0;
  for await (const page of readPages(transport, range, signal)) {
    entries.push(...page.entries);
    ({ revision } = page);
  }
  return { entries, revision };
}

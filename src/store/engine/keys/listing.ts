/** A request for the keys with a prefix, and the store's answers to it. */
import { assert } from "../../../support/assert.ts";
import type { ByteString, Revision } from "../../../support/brand.ts";
import { prefixEnd } from "../../../support/bytes.ts";
import type { Entry } from "../../shared/entry.ts";
import type { KeySpan } from "./key-spans.ts";
import type { Keys, PageBounds, Rows } from "./keys.ts";

export type Unreadable =
  /** The history before `compactedRevision` is deleted. That revision and later ones are readable. */
  | { readonly type: "compacted"; readonly compactedRevision: Revision }
  /** This store has not reached the revision. Its own is `revision`. */
  | { readonly type: "future"; readonly revision: Revision };

export interface Listing {
  /** Must not be empty. */
  readonly prefix: ByteString;
  readonly after?: ByteString;
  readonly limit: number;
  readonly maxBytes: number;
  readonly revision?: Revision;
  /** The result of `sparseKeys` for this listing. The deleted keys are then not passed again. */
  readonly among?: readonly ByteString[] | undefined;
}

export interface KeyPage {
  readonly type: "page";
  readonly entries: readonly Entry[];
  readonly more: boolean;
  /** The revision at which all entries were read. */
  readonly revision: Revision;
}

export function spanOf(prefix: ByteString, after?: ByteString): KeySpan {
  assert(prefix.length > 0, "a listing stays within one key space");
  const exclusive = after !== undefined && after >= prefix;
  return { from: exclusive ? after : prefix, exclusive, until: prefixEnd(prefix) };
}

/** The same as `keys.page`, for keys that `findSparseKeys` has found at this revision. */
export function pageOf(keys: Keys, found: readonly ByteString[], at: Revision, bounds: PageBounds): Rows<Entry> {
  const rows: Entry[] = [];
  let bytes = 0;
  for (const key of found.slice(0, bounds.limit)) {
    const entry = keys.at(key, at);
    assert(entry !== null, "a key disappeared within one turn");
    bytes += key.length + entry.value.length;
    if (rows.length > 0 && bytes > bounds.maxBytes) break;
    rows.push(entry);
  }
  return { rows, more: rows.length < found.length };
}

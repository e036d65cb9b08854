/**
 * Reads a page of the newest entries without flushing the rows that `write-behind.ts` delays. A busy key has many
 * delayed rows, which are cheaper to write later, with their neighbours. No cached row is used, so damage to the table
 * shows in the result. For the digest that compares replicas.
 */
import type { ByteString, Revision } from "../../../support/brand.ts";
import type { Entry } from "../../shared/entry.ts";
import type { KeySpan } from "./key-spans.ts";
import type { Keys, PageBounds, Rows } from "./keys.ts";
import type { UnreadEntry } from "./row.ts";

/** The same result as `keys.page`. @param newest the store's revision. */
export function currentPage(keys: Keys, span: KeySpan, newest: Revision, bounds: PageBounds): Rows<Entry> {
  const rows: Entry[] = [];
  let bytes = 0;
  const delayed = keys.delayedEntries(span);
  if (delayed === null) return keys.page(span, newest, bounds);
  // No delayed row removes a stored entry, so `limit + 1` stored entries are enough.
  const stored = keys.storedEntries(span, newest, bounds.limit + 1);
  for (const { key, size, read } of merged(keys, stored, delayed)) {
    bytes += key.length + size;
    if (rows.length > 0 && (rows.length === bounds.limit || bytes > bounds.maxBytes)) return { rows, more: true };
    rows.push(read());
  }
  return { rows, more: false };
}

/** Merges stored and delayed entries in key order. The newer entry of a key wins. @param delayed in reverse order. */
function* merged(keys: Keys, entries: readonly UnreadEntry[], delayed: Entry[]): Generator<UnreadEntry, void> {
  /** The delayed entries before `end`. Their keys have no entry in the table, but may have a newer deletion there. */
  function* delayedBefore(end: ByteString | null): Generator<UnreadEntry, void> {
    for (let next = delayed.at(-1); next !== undefined && (end === null || next.key < end); next = delayed.at(-1)) {
      delayed.pop();
      if (!keys.hasStoredRowSince(next.key, next.modRevision)) yield unread(next);
    }
  }
  for (const stored of entries) {
    yield* delayedBefore(stored.key);
    const same = delayed.at(-1)?.key === stored.key ? delayed.pop() : undefined;
    yield same !== undefined && same.modRevision > stored.modRevision ? unread(same) : stored;
  }
  yield* delayedBefore(null);
}

const unread = (entry: Entry): UnreadEntry => ({
  key: entry.key,
  modRevision: entry.modRevision,
  size: entry.value.length,
  read: () => entry,
});

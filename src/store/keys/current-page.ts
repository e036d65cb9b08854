/**
 * Reads a page of the newest entries without writing delayed rows. A busy key has many of them, which are written
 * more cheaply later, together with their neighbours. It uses no cached row, so it shows a damaged table.
 * Used by the digest between two batches.
 */
import type { ByteString, Revision } from "../../support/brand.ts";
import type { Entry } from "./entry.ts";
import type { Span } from "./key-spans.ts";
import type { Keys, PageBounds, Rows } from "./keys.ts";

/** The same result as `keys.page`. @param newest the store's revision. */
export function currentPage(keys: Keys, span: Span, newest: Revision, bounds: PageBounds): Rows<Entry> {
  const rows: Entry[] = [];
  let bytes = 0;
  for (const entry of entriesOf(keys, span, newest, bounds)) {
    bytes += entry.key.length + entry.value.length;
    if (rows.length > 0 && (rows.length === bounds.limit || bytes > bounds.maxBytes)) return { rows, more: true };
    rows.push(entry);
  }
  return { rows, more: false };
}

function* entriesOf(keys: Keys, span: Span, newest: Revision, bounds: PageBounds): Generator<Entry, void> {
  const delayed = keys.delayedEntries(span);
  /** These keys have no entry in the table, but may have a newer deletion. */
  function* delayedBefore(end: ByteString | null): Generator<Entry, void> {
    for (let next = delayed.at(-1); next !== undefined && (end === null || next.key < end); next = delayed.at(-1)) {
      delayed.pop();
      if (!keys.hasStoredRowAfter(next.key, next.modRevision)) yield next;
    }
  }
  for (let [rest, more] = [span, true]; more;) {
    const page = keys.storedPage(rest, newest, bounds);
    for (const stored of page.rows) {
      yield* delayedBefore(stored.key);
      const same = delayed.at(-1)?.key === stored.key ? delayed.pop() : undefined;
      yield same !== undefined && same.modRevision > stored.modRevision ? same : stored;
      rest = { ...span, from: stored.key, exclusive: true };
    }
    ({ more } = page);
  }
  yield* delayedBefore(null);
}

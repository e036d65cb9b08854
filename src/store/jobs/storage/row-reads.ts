/** Lets watches, lists and read-only transactions see the rows of `rows.ts` as if they were keys. */
import { revision, type ByteString, type Revision } from "../../../support/brand.ts";
import { limits } from "../../../support/limits.ts";
import { pageOf, spanOf, type Listing } from "../../engine/keys/listing.ts";
import type { Keys, PageBounds, Rows } from "../../engine/keys/keys.ts";
import type { Entry } from "../../shared/entry.ts";
import { startOf, type EventQuery, type Events, type StoreEvent } from "../../engine/history/events.ts";
import { isOfRunOrSchedule, jobSpaceOf } from "../../shared/key-space.ts";
import type { ChosenBranch } from "../../engine/transactions/execute.ts";
import type { KeyRange, TxnResponse } from "../../shared/transaction.ts";
import { entryOfRow, type JobRows } from "./rows.ts";

/** The most rows of one watch. Gateways watch one job or run, or a queue's settings and its wake-up key. */
const watchedRows = 2;

/**
 * A row has no history, so a watch gets only its current value, if it has changed since the position of the watch. Gateways
 * use the event as a signal, and read again. @returns null if no row gives an event. A job that is a key may still do so.
 */
export function rowEvents(rows: JobRows, { range, from }: EventQuery, present: Revision): Events | null {
  const { key, end } = range;
  if (!rows.holds(key) || from.revision > present) return null;
  const keys =
    end === null ? [key] : rows.rowsIn({ from: key, exclusive: false, until: end }, watchedRows).map((row) => row.key);
  const entries = keys.flatMap((one) => rows.entry(one) ?? []);
  const events = entries
    .filter(({ modRevision }) => modRevision >= from.revision)
    .toSorted((a, b) => a.modRevision - b.modRevision)
    .map((entry): StoreEvent => ({ type: "put", entry, previous: null }));
  if (end === null && entries.length === 0 && jobSpaceOf(key) === "job") {
    const gone = { value: new Uint8Array(0), createRevision: revision(0), version: 0, lease: null };
    events.push({ type: "delete", entry: { key, modRevision: present, ...gone }, previous: null });
  }
  return events.length === 0 ? null : { type: "events", events, next: startOf(present + 1) };
}

/** J90: true if the key or prefix belongs to runs or schedules, and their rows of this revision are no longer known. */
export const isForgotten = (rows: JobRows, key: ByteString, at: Revision | null): boolean =>
  at !== null && at < rows.replaced.oldestRevision && isOfRunOrSchedule(key) && rows.holds(key);

/**
 * J90: one page of the records of runs or schedules at a revision.
 * @param keys the page of ordinary keys with the same range, revision and bounds.
 */
function withRunRows(
  rows: JobRows,
  keys: Rows<Entry>,
  range: KeyRange,
  at: Revision,
  { limit, maxBytes }: PageBounds,
): Rows<Entry> {
  const replaced = rows.replaced.at(range, at);
  const current =
    range.end === null
      ? [rows.row(range.key) ?? []].flat()
      : rows.rowsIn({ from: range.key, exclusive: false, until: range.end }, limit + 1 + replaced.size);
  const found = new Map<ByteString, Entry>();
  for (const row of current) if (!replaced.has(row.key)) found.set(row.key, entryOfRow(row));
  for (const [key, row] of replaced) if (row !== null) found.set(key, entryOfRow({ ...row, key }));
  for (const entry of keys.rows) found.set(entry.key, entry);
  const page: Entry[] = [];
  let bytes = 0;
  for (const entry of [...found.values()].toSorted((a, b) => (a.key < b.key ? -1 : 1)).slice(0, limit)) {
    bytes += entry.key.length + entry.value.length;
    if (page.length > 0 && bytes > maxBytes) break;
    page.push(entry);
    // The next key was not read, and may come before the next row.
    if (keys.more && entry === keys.rows.at(-1)) break;
  }
  return { rows: page, more: keys.more || page.length < found.size };
}

/** One page of the entries with a prefix. The rows of jobs and queues are the current ones, whatever `at` is. */
export function listedWithRows(rows: JobRows, keys: Keys, listing: Listing, at: Revision): Rows<Entry> {
  const { prefix, after, limit, maxBytes } = listing;
  if (rows.holds(prefix) && !isOfRunOrSchedule(prefix)) return rows.page(prefix, after, limit, maxBytes);
  const span = spanOf(prefix, after);
  const page = listing.among === undefined ? keys.page(span, at, listing) : pageOf(keys, listing.among, at, listing);
  if (!rows.holds(prefix)) return page;
  const first = span.exclusive ? (`${span.from}\0` as ByteString) : span.from;
  return withRunRows(rows, page, { key: first, end: span.until }, at, listing);
}

/** The only range of rows that gateways read in a transaction has the steps of one run, which are fewer. */
const rangeBounds: PageBounds = { limit: limits.requests.pageKeys, maxBytes: Infinity };

/** Adds the rows to a transaction's reads: of runs, and of single keys such as a queue's counts. */
export const withRows = (
  rows: JobRows,
  { steps }: ChosenBranch,
  responses: readonly TxnResponse[],
  present: Revision,
): readonly TxnResponse[] =>
  responses.map((response, index) => {
    const step = steps[index];
    if (step?.type !== "range" || response.type !== "range" || !rows.holds(step.query.range.key)) return response;
    const { range, revision: past } = step.query;
    if (isOfRunOrSchedule(range.key)) {
      const keys = { rows: response.entries, more: response.more };
      const page = withRunRows(rows, keys, range, past ?? present, rangeBounds);
      return { type: "range", entries: page.rows, more: page.more, count: page.rows.length };
    }
    if (range.end !== null) return response;
    const entry = rows.entry(range.key);
    const entries = entry === null ? [] : [entry];
    return { type: "range", entries, more: false, count: entries.length };
  });

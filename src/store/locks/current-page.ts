/** Reads the current entries of a wait list without passing over its deleted ones (SPEC K21). */
import { assert } from "../../support/assert.ts";
import type { Revision } from "../../support/brand.ts";
import type { Keys, PageBounds } from "../engine/keys/keys.ts";
import type { Entry } from "../shared/entry.ts";
import { isWaitListKey } from "../shared/key-space.ts";
import { prefixRange, type RangeQuery, type RangeResult } from "../shared/transaction.ts";
import { waitListOf, type WaitListEntries } from "./entries.ts";

interface Tables {
  readonly keys: Keys;
  readonly waitLists: WaitListEntries;
}

/** @returns the query's first page. Null unless the query reads the front of one wait list as it is now, sorted by key. */
export function currentWaitListPage(
  tables: Tables,
  query: RangeQuery,
  current: Revision,
  bounds: PageBounds,
): RangeResult | null {
  const { key: prefix, end } = query.range;
  if (!isWaitListKey(prefix) || waitListOf(prefix) !== prefix || end === null || !isPlain(query)) return null;
  if (!end.startsWith(prefix) && end !== prefixRange(prefix).end) return null;
  const keys = tables.waitLists.of(prefix, current).filter((key) => key < end);
  if (query.sort.descending) keys.reverse();
  const entries: Entry[] = [];
  let bytes = 0;
  for (const key of keys.slice(0, query.limit === 0 ? bounds.limit : Math.min(query.limit, bounds.limit))) {
    const entry = tables.keys.current(key);
    assert(entry !== null, "K21 a cached entry of a wait list exists");
    const value = query.keysOnly ? new Uint8Array(0) : entry.value;
    bytes += key.length + value.length;
    if (entries.length > 0 && bytes > bounds.maxBytes) break;
    entries.push({ ...entry, value });
  }
  return { entries, more: entries.length < keys.length, count: keys.length };
}

const isPlain = ({ revision, sort, countOnly, minMod, maxMod, minCreate, maxCreate }: RangeQuery): boolean =>
  revision === null && sort.target === "key" && !countOnly && Math.max(minMod, maxMod, minCreate, maxCreate) === 0;

/**
 * Lists a prefix like a directory: its keys with their sizes, and its folders. One seek skips a folder, however many
 * keys it has. A wait list (the holder and the waiters of a lock or election) is a folder whose name ends with a zero
 * byte. Reads only, and the work for a page is limited (SPEC L11).
 */
import type { ByteString, Revision } from "../../../support/brand.ts";
import { prefixEnd } from "../../../support/bytes.ts";
import { limits } from "../../../support/limits.ts";
import type { Entry } from "../../shared/entry.ts";
import type { SizedRow } from "./row.ts";
import type { Keys } from "./keys.ts";
import type { Ranges } from "./ranges.ts";

export interface PageWanted {
  readonly prefix: ByteString;
  /** `next` of the previous page. */
  readonly from: ByteString | null;
  readonly limit: number;
  /** Null: the current revision. */
  readonly revision: Revision | null;
}

export interface OutlineWanted extends PageWanted {
  /** A key with these bytes after the prefix is in a folder. Null: there are no folders. */
  readonly separator: ByteString | null;
  readonly keysOnly: boolean;
}

export interface Outline {
  /** With `keysOnly` the values are empty. `size` is that of the stored value. */
  readonly keys: readonly { readonly entry: Entry; readonly size: number }[];
  /** Each ends with the separator. */
  readonly folders: readonly ByteString[];
  /** The first key of the next page, or null at the end. A short or empty page need not be the last. */
  readonly next: ByteString | null;
}

export interface WaitLists {
  /** For each wait list: its first entry, which is the holder, and the number of entries that wait behind it. */
  readonly lists: readonly { readonly first: Entry; readonly waiting: number }[];
  readonly next: ByteString | null;
}

type Tables = { readonly keys: Keys; readonly ranges: Ranges };

/** A key, or the first key of a folder. */
interface Item {
  readonly row: SizedRow;
  readonly folder: ByteString | null;
}

const noBytes = new Uint8Array(0);

export function findOutline(tables: Tables, wanted: OutlineWanted, at: Revision): Outline {
  const keys: Outline["keys"][number][] = [];
  const folders: ByteString[] = [];
  const next = walk(
    tables,
    wanted,
    at,
    (key) => folderOf(key, wanted),
    ({ row, folder }) => {
      if (folder !== null) {
        folders.push(folder);
        return folder.length;
      }
      const { size, ...rest } = row;
      const value = wanted.keysOnly ? noBytes : tables.keys.value(row.key, row.modRevision);
      keys.push({ entry: { ...rest, value }, size });
      return row.key.length + value.length;
    },
  );
  return { keys, folders, next };
}

export function findWaitLists(tables: Tables, wanted: PageWanted, at: Revision): WaitLists {
  const lists: WaitLists["lists"][number][] = [];
  const next = walk(tables, wanted, at, waitListOf, ({ row: { size, ...row }, folder }) => {
    if (folder === null) return 0;
    const entries = { key: row.key, end: prefixEnd(folder) };
    const { keys } = tables.ranges.scan(entries, at, limits.store.waitListEntries, limits.store.rangeKeys);
    lists.push({ first: { ...row, value: tables.keys.value(row.key, row.modRevision) }, waiting: keys - 1 });
    return row.key.length + size;
  });
  return { lists, next };
}

/**
 * Calls `take` with each item of one page, in order.
 * @param take returns the bytes that the item adds to the page. @returns the first key of the next page.
 */
function walk(
  { ranges }: Tables,
  { prefix, from, limit }: PageWanted,
  at: Revision,
  folderFor: (key: ByteString) => ByteString | null,
  take: (item: Item) => number,
): ByteString | null {
  const end = prefixEnd(prefix);
  const lastExamined = ranges.examined + limits.requests.outlineKeys;
  let [items, bytes] = [0, 0];
  let key = from !== null && from > prefix ? from : prefix;
  // `step` is the number of keys per read. It restarts at 1 after a folder, as the next folder is skipped, too.
  for (let step = 1; ;) {
    const rows = ranges.sizes({ key, end }, at, step);
    const [first] = rows;
    if (first === undefined) return null;
    if (ranges.examined > lastExamined) return first.key;
    step = Math.min(2 * step, limits.requests.pageKeys);
    for (const row of rows) {
      if (row.key < key) continue;
      key = `${row.key}\0` as ByteString;
      if (row.version === 0) continue;
      if (items === limit || bytes >= limits.requests.pageBytes) return row.key;
      const folder = folderFor(row.key);
      bytes += take({ row, folder });
      items += 1;
      if (folder === null) continue;
      // Skips the folder. Its end is never null, because the first byte of a key is a letter.
      key = prefixEnd(folder) ?? key;
      step = 1;
    }
  }
}

const waitListOf = (key: ByteString): ByteString | null => folderOf(key, { prefix: "", separator: "\0" });

/** The key up to the first separator after the prefix. Null if the key is in no folder. */
export function folderOf(
  key: ByteString,
  { prefix, separator }: { readonly prefix: string; readonly separator: string | null },
): ByteString | null {
  const at = separator === null ? -1 : key.indexOf(separator, prefix.length);
  return at < 0 ? null : (key.slice(0, at + (separator?.length ?? 0)) as ByteString);
}

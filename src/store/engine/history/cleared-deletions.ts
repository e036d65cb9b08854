/**
 * Remembers the newest revisions of deletions whose rows were cleared from the history. Otherwise the last change of a
 * range would fall back to an earlier revision, and a client with an old revision would be told that nothing has
 * changed (SPEC S5). Deletions are grouped by the key's first byte and a hash of its name (`nameOf`). So a range may
 * report the deletion of another name, but never misses its own. All groups share one row.
 */
import { revision, type ByteString, type Revision } from "../../../support/brand.ts";
import { prefixEnd } from "../../../support/bytes.ts";
import { textIn, type Sql } from "../../../support/storage/sql.ts";
import type { KeyRange } from "../../shared/transaction.ts";

/** The number of groups per first byte. */
const parts = 64;
/** The group for deletions that another replica had cleared before it sent its snapshot. It counts for all names. */
const all = "";

export class ClearedDeletions {
  readonly #sql: Sql;
  readonly #marks: Map<string, number>;
  #isChanged = false;

  constructor(sql: Sql, exists: boolean) {
    this.#sql = sql;
    const [row] = exists ? sql.all("SELECT value FROM store_meta WHERE name = 'forgotten'") : [];
    this.#marks = new Map(row === undefined ? [] : marksIn(textIn(row, "value")));
  }

  note(key: ByteString, mod: Revision): void {
    this.#raise(partOf(nameOf(key)), mod);
  }

  /** Notes that deletions up to this revision may have been cleared before the snapshot was loaded. */
  noteAll(upTo: Revision): void {
    this.#raise(all, upTo);
  }

  #raise(part: string, to: Revision): void {
    if ((this.#marks.get(part) ?? 0) >= to) return;
    this.#marks.set(part, to);
    this.#isChanged = true;
  }

  flush(): void {
    if (!this.#isChanged) return;
    this.#isChanged = false;
    const value = JSON.stringify([...this.#marks]);
    this.#sql.all("INSERT OR REPLACE INTO store_meta (name, value) VALUES ('forgotten', ?)", value);
  }

  /** @returns a revision that is not below the newest cleared deletion in the range, or 0 if there is none. */
  lastDeletion(range: KeyRange): Revision {
    if (range.end !== null && range.end <= range.key) return revision(0);
    const name = nameOf(range.key);
    const isOfName = range.end === null || (name.endsWith("\0") && range.end <= (prefixEnd(name) ?? ""));
    if (isOfName) return revision(Math.max(this.#marks.get(partOf(name)) ?? 0, this.#marks.get(all) ?? 0));
    const space = range.key.slice(0, 1);
    const isOfSpace = space !== "" && range.end !== null && range.end <= (prefixEnd(space as ByteString) ?? "");
    const marks = [...this.#marks].filter(([part]) => !isOfSpace || part === all || part.startsWith(space));
    return revision(Math.max(0, ...marks.map(([, mark]) => mark)));
  }
}

/** The key up to its first zero byte, which ends a name. A key without one is a name itself. */
function nameOf(key: ByteString): ByteString {
  const end = key.indexOf("\0", 1);
  return (end < 0 ? key : key.slice(0, end + 1)) as ByteString;
}

function partOf(name: ByteString): string {
  let hash = 0;
  for (let i = 0; i < name.length; i += 1) hash = (Math.imul(hash, 31) + name.charCodeAt(i)) | 0;
  return `${name.slice(0, 1)}${(hash >>> 0) % parts}`;
}

function marksIn(text: string): readonly (readonly [string, number])[] {
  const found: unknown = JSON.parse(text);
  return Array.isArray(found) ? found.filter(isMark) : [];
}

const isMark = (one: unknown): one is readonly [string, number] =>
  Array.isArray(one) && one.length === 2 && typeof one[0] === "string" && Number.isSafeInteger(one[1]);

/**
 * Changed rows that are not in their tables yet. A small batch stores its changes of five tables in the column `pending`
 * of its own row, and a later flush writes each changed row once. NULL in that column means that the tables were complete
 * after the batch. Replicas flush at different times, so no result may depend on a flush. Upholds SPEC L28-L31.
 */
import type { ByteString, LogTime, Revision, Slot } from "../../../support/brand.ts";
import { limits } from "../../../support/limits.ts";
import { numberIn, textIn, type Sql, type SqlRow, type SqlValue } from "../../../support/storage/sql.ts";
import { PendingTable, type StoredChanges } from "./pending-table.ts";
import type { Cells } from "./table-writes.ts";

type Table<Key extends Cells, Others extends Cells[number][]> = PendingTable<Key, readonly [...Key, ...Others]>;

const selectPending = `SELECT slot, pending FROM batches
  WHERE slot > coalesce((SELECT slot FROM batches WHERE pending IS NULL ORDER BY slot DESC LIMIT 1), 0) ORDER BY slot`;

/** SQLite does not return half of a surrogate pair as it was bound, and may take it for U+FFFD. */
const inexactText = /[\p{Cs}\ufffd]/u;

export class PendingRows implements Sql {
  readonly jobRows: Table<readonly [key: ByteString], [mod: Revision, value: string]>;
  readonly jobOrder: Table<
    readonly [queue: string, list: number, group: string, rank: number, name: string],
    [entries: string]
  >;
  readonly leases: Table<readonly [id: string], Cells[number][]>;
  readonly leaseKeys: Table<readonly [lease: string, key: ByteString], []>;
  readonly rateLimits: Table<readonly [id: string], [expires: number, state: string]>;
  /** The tables without the pending rows, for readers that merge these themselves. */
  readonly unmerged: Sql;
  readonly #tables: Pick<Table<Cells, []>, "name" | "size" | "takeBatch" | "restore" | "write" | "clear">[] = [];
  readonly #tableNames: RegExp;
  /** The batches since the last flush, and the length of their stored changes. Null: there are none. */
  #stored: { readonly first: number; readonly last: number; readonly characters: number } | null = null;
  #isInBatch = false;
  /** The characters that the current batch may still add. At 0, and between batches, rows are written directly. */
  #room = 0;
  /** L31: the characters that batches may still store until a log time. */
  #budget = { until: 0, characters: 0 };

  constructor(sql: Sql, exists: boolean) {
    this.unmerged = sql;
    this.jobRows = this.#add("job_rows", ["key"], ["mod", "value"]);
    this.jobOrder = this.#add("job_order", ["queue", "list", "grp", "rank", "name"], ["entries"]);
    this.leases = this.#add("leases", ["id"], ["ttl_ms", "renewal", "renewed_at", "granted", "herd", "held_until"]);
    this.leaseKeys = this.#add("lease_keys", ["lease", "key"], []);
    this.rateLimits = this.#add("rate_limits", ["id"], ["expires", "state"]);
    this.#tableNames = new RegExp(`\\b(${this.#tables.map(({ name }) => name).join("|")})\\b`);
    for (const row of exists ? sql.all(selectPending) : []) {
      const text = textIn(row, "pending");
      const changes = JSON.parse(text) as Readonly<Record<string, StoredChanges>>;
      for (const table of this.#tables) table.restore(changes[table.name] ?? [[], []]);
      this.#noteStored(numberIn(row, "slot"), text);
    }
  }

  /** L29: runs a statement that does not merge pending rows. If it names one of their tables, they are flushed first. */
  all(statement: string, ...bindings: readonly SqlValue[]): readonly SqlRow[] {
    if (this.#size > 0 && this.#tableNames.test(statement)) this.flush();
    return this.unmerged.all(statement, ...bindings);
  }

  /** True while the changes of the current batch become pending. */
  get isCollecting(): boolean {
    return this.#room > 0;
  }

  /** @param mayCollect false if the batch must write its rows directly. */
  beginBatch(now: LogTime, mayCollect: boolean): void {
    const { pendingBatchCharacters, pendingCharactersPerMinute } = limits.store;
    if (now >= this.#budget.until) this.#budget = { until: now + 60_000, characters: pendingCharactersPerMinute };
    this.#isInBatch = true;
    this.#room = mayCollect && this.#budget.characters > 0 ? pendingBatchCharacters : 0;
  }

  /** @returns the column `pending` of the batch's row. */
  endBatch(at: Slot): string | null {
    const { first = at, characters = 0 } = this.#stored ?? {};
    if (at - first >= limits.store.pendingBatches || characters > limits.store.pendingCharacters) this.flush();
    this.#isInBatch = false;
    this.#room = 0;
    if (this.#size === 0) return null;
    const changes: Record<string, StoredChanges> = {};
    for (const table of this.#tables) {
      const taken = table.takeBatch();
      if (taken !== null) changes[table.name] = taken;
    }
    const text = JSON.stringify(changes);
    this.#noteStored(at, text);
    this.#budget.characters -= text.length;
    return text;
  }

  /** L30: called in the transaction that may have deleted batch rows before this slot. */
  clearedBefore(firstKept: Slot): void {
    // A restart also needs the row with NULL before the first batch. Without it, it would read outdated changes.
    if (this.#stored !== null && firstKept >= this.#stored.first) this.flush();
  }

  /** Flushes, and writes directly for up to a minute, because changes in the rows of batches take space. */
  pause(): void {
    this.flush();
    this.#budget.characters = 0;
  }

  /** Writes the pending rows to their tables. It needs no transaction, because repeating a part of it is harmless. */
  flush(): void {
    // The rest of a batch writes directly, so that its row gets NULL.
    this.#room = 0;
    if (this.#size === 0) return;
    for (const table of this.#tables) table.write();
    if (!this.#isInBatch && this.#stored !== null)
      this.unmerged.all("UPDATE batches SET pending = NULL WHERE slot = ?", this.#stored.last);
    for (const table of this.#tables) table.clear();
    this.#stored = null;
  }

  get #size(): number {
    return this.#tables.reduce((sum, { size }) => sum + size, 0);
  }

  #add<Key extends Cells, Row extends readonly [...Key, ...Cells]>(
    name: string,
    primaryKey: readonly string[],
    others: readonly string[],
  ): PendingTable<Key, Row> {
    const table = new PendingTable<Key, Row>(this.unmerged, { name, primaryKey, others }, (rows) => this.#admit(rows));
    this.#tables.push(table);
    return table;
  }

  #admit(rows: readonly Cells[]): boolean {
    const fits = (cell: Cells[number]): boolean => {
      // A number has at most 16 digits.
      this.#room -= typeof cell === "string" ? cell.length : 16;
      return this.#room > 0 && !(typeof cell === "string" && inexactText.test(cell));
    };
    const hasRoom = this.isCollecting && this.#size + rows.length <= limits.store.pendingRows;
    if (hasRoom && rows.every((row) => row.every(fits))) return true;
    this.flush();
    return false;
  }

  #noteStored(at: number, text: string): void {
    const { first = at, characters = 0 } = this.#stored ?? {};
    this.#stored = { first, last: at, characters: characters + text.length };
  }
}

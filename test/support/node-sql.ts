/** The `Sql` port over `node:sqlite`. It replaces a Durable Object's storage in Node tests. */
import { DatabaseSync, type StatementSync } from "node:sqlite";
import type { Sql, SqlRow, SqlValue } from "../../src/support/storage/sql.ts";
import { checkPlatformLimits } from "./platform-limits.ts";

export class NodeSql implements Sql {
  readonly #database: DatabaseSync;
  readonly #prepared = new Map<string, StatementSync>();
  /** Null outside of `bytesReadBy`. */
  #bytesRead: number | null = null;

  /** @param path a database file that another instance can reopen. The default is in memory. */
  constructor(path = ":memory:") {
    this.#database = new DatabaseSync(path);
  }

  /** @throws {RangeError} where the platform would refuse. */
  all(statement: string, ...bindings: readonly SqlValue[]): readonly SqlRow[] {
    checkPlatformLimits(statement, bindings);
    const rows = this.#prepare(statement).all(...bindings) as unknown as readonly SqlRow[];
    if (this.#bytesRead === null) return rows;
    for (const row of rows) {
      for (const value of Object.values(row)) if (value instanceof Uint8Array) this.#bytesRead += value.length;
    }
    return rows;
  }

  /** Rows changed by every statement since the database was opened. */
  get changes(): number {
    return Number(this.all("SELECT total_changes() AS n")[0]?.["n"] ?? 0);
  }

  /** The bytes of keys and values that the database returns during `work`. */
  bytesReadBy(work: () => void): number {
    this.#bytesRead = 0;
    work();
    const bytes = this.#bytesRead;
    this.#bytesRead = null;
    return bytes;
  }

  /** Names of all tables: empty as long as nothing was written. */
  get tables(): readonly string[] {
    return this.all("SELECT name FROM sqlite_master ORDER BY name").map((row) => String(row["name"]));
  }

  /** Changes bytes of the database, as a disk does. SQLite is not told. */
  changeFile(change: (file: Buffer) => void): void {
    const file = this.serialize();
    change(file);
    this.replaceFile(file);
  }

  serialize(): Buffer {
    return Buffer.from(this.#database.serialize());
  }

  replaceFile(file: Buffer): void {
    this.#prepared.clear();
    this.#database.deserialize(file);
  }

  close(): void {
    this.#database.close();
  }

  #prepare(statement: string): StatementSync {
    const known = this.#prepared.get(statement);
    if (known !== undefined) return known;
    const prepared = this.#database.prepare(statement);
    this.#prepared.set(statement, prepared);
    return prepared;
  }
}

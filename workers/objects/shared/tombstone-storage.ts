/**
 * The tombstone of an object whose namespace is deleted (SPEC F12). It replaces the object's main table with one that has
 * no column `id`. Every release reads that column first, so an older one fails there, and changes nothing.
 */
import type { SetObjects } from "../../../src/paxos/membership.ts";
import { hasTable, textIn, type Sql } from "../../../src/support/storage/sql.ts";
import type { DeletionReply, ObjectKind } from "../../adapters/port.ts";

interface Database {
  readonly sql: Sql;
  transaction(work: () => void): void;
  /** Empties the database before it returns. It is atomic, but cannot be part of a transaction. */
  deleteAll(): Promise<void>;
}

export class TombstoneStorage {
  readonly #database: Database;
  readonly #table: ObjectKind;

  constructor(database: Database, table: ObjectKind) {
    this.#database = database;
    this.#table = table;
  }

  /** @returns null if the object is not closed. */
  read(): DeletionReply | null {
    const { sql } = this.#database;
    // Every start of an object asks this. A query of `sqlite_master` would be billed for each table and index.
    const [column] = sql.all(`PRAGMA table_info(${this.#table})`);
    const [row] = column?.["name"] === "tombstone" ? sql.all(`SELECT tombstone FROM ${this.#table}`) : [];
    return row === undefined ? null : (JSON.parse(textIn(row, "tombstone")) as DeletionReply);
  }

  /** The reply of an object that is not closed. */
  probe(sets: readonly SetObjects[]): DeletionReply {
    return { state: hasTable(this.#database.sql, this.#table) ? "used" : "empty", sets };
  }

  /** The caller must restart the object before it handles another event. */
  close(sets: readonly SetObjects[]): void {
    this.#write({ state: "closed", sets });
  }

  /** Dropping the tables instead would visit every page of the database. */
  async erase(closed: DeletionReply): Promise<DeletionReply> {
    if (closed.state === "erased") return closed;
    const erased: DeletionReply = { ...closed, state: "erased" };
    // No await separates these two writes. Even so, a crash of workerd between them leaves an empty object.
    const deleting = this.#database.deleteAll();
    this.#write(erased);
    await deleting;
    return erased;
  }

  #write(tombstone: DeletionReply): void {
    const { sql } = this.#database;
    this.#database.transaction(() => {
      sql.all(`DROP TABLE IF EXISTS ${this.#table}`);
      sql.all(`CREATE TABLE ${this.#table} (tombstone TEXT NOT NULL)`);
      sql.all(`INSERT INTO ${this.#table} VALUES (?)`, JSON.stringify(tombstone));
    });
  }
}

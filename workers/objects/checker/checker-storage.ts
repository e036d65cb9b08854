/**
 * Stores the state of a Checker, the object that runs health checks, in SQLite: its address, until when it expects new
 * registrations (`armedUntil`), and the progress of single checks. A standby Checker, which replaces a silent one, also
 * stores whether it has taken over. A Checker without checks has no tables.
 */
import { migrate, recordFormat, type StoredKind } from "../../../src/support/storage/formats.ts";
import { hasTable, numberIn, textIn, type Sql } from "../../../src/support/storage/sql.ts";
import type { StoredProgress } from "../../../src/services/checks/check-scheduler.ts";
import type { Standby } from "../../../src/services/checks/standby.ts";
import type { ObjectAddress } from "../../adapters/port.ts";

export interface CheckerRows {
  readonly address: ObjectAddress;
  readonly armedUntil: number;
  readonly kept: ReadonlyMap<string, StoredProgress>;
  /** Null if this is the region's own Checker, and not a standby. */
  readonly standby: Standby | null;
}

const checkerKind: StoredKind = { name: "checker", format: 1, migrations: [] };
const standbyKind: StoredKind = { name: "standby", format: 1, migrations: [] };

const schema = [
  `CREATE TABLE IF NOT EXISTS checker (
     id INTEGER PRIMARY KEY CHECK (id = 1), namespace TEXT NOT NULL, region TEXT NOT NULL, armed_until INTEGER NOT NULL)`,
  "CREATE TABLE IF NOT EXISTS kept (name TEXT PRIMARY KEY, kept TEXT NOT NULL) WITHOUT ROWID",
];
const standbySchema = `CREATE TABLE IF NOT EXISTS standby (
  id INTEGER PRIMARY KEY CHECK (id = 1), standby_for TEXT NOT NULL, wait_ms INTEGER NOT NULL, record INTEGER)`;

export class CheckerStorage {
  readonly #sql: Sql;

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  #isMade(table = "checker"): boolean {
    return hasTable(this.#sql, table);
  }

  load(): CheckerRows | null {
    const [row] = this.#isMade() ? this.#sql.all("SELECT * FROM checker WHERE id = 1") : [];
    if (row === undefined) return null;
    migrate(this.#sql, checkerKind);
    const kept = this.#sql
      .all("SELECT name, kept FROM kept")
      .map((one) => [textIn(one, "name"), JSON.parse(textIn(one, "kept")) as StoredProgress] as const);
    const [own] = this.#isMade("standby") ? this.#sql.all("SELECT * FROM standby WHERE id = 1") : [];
    const standbyFor = own === undefined ? {} : { standbyFor: textIn(own, "standby_for") };
    return {
      address: { namespace: textIn(row, "namespace"), region: textIn(row, "region"), ...standbyFor },
      armedUntil: numberIn(row, "armed_until"),
      kept: new Map(kept),
      standby:
        own === undefined
          ? null
          : { waitMs: numberIn(own, "wait_ms"), record: own["record"] === null ? null : numberIn(own, "record") },
    };
  }

  /** Stores the state of a standby. `arm` must have stored the standby's address before. */
  standBy({ standbyFor }: ObjectAddress, { waitMs, record }: Standby): void {
    if (!this.#isMade("standby")) {
      this.#sql.all(standbySchema);
      recordFormat(this.#sql, standbyKind);
    }
    this.#sql.all(
      "INSERT OR REPLACE INTO standby (id, standby_for, wait_ms, record) VALUES (1, ?, ?, ?)",
      standbyFor ?? "",
      waitMs,
      record,
    );
  }

  arm({ namespace, region }: ObjectAddress, armedUntil: number): void {
    if (!this.#isMade()) {
      for (const statement of schema) this.#sql.all(statement);
      recordFormat(this.#sql, checkerKind);
    }
    this.#sql.all(
      "INSERT OR REPLACE INTO checker (id, namespace, region, armed_until) VALUES (1, ?, ?, ?)",
      namespace,
      region,
      armedUntil,
    );
  }

  keep(name: string, kept: StoredProgress | null): void {
    if (kept === null) this.#sql.all("DELETE FROM kept WHERE name = ?", name);
    else this.#sql.all("INSERT OR REPLACE INTO kept (name, kept) VALUES (?, ?)", name, JSON.stringify(kept));
  }

  drop(): void {
    for (const table of ["checker", "kept", "standby", "formats"]) this.#sql.all(`DROP TABLE IF EXISTS ${table}`);
  }
}

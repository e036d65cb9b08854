/**
 * The newest semantics (version of the log's rules) of all batches that this store has applied. A leader proposes new
 * semantics only after every replica has reported that it knows them (SPEC L4). So every replica supports what was
 * applied once, and a replica that has just started need not ask. The row is written only when the value grows.
 */
import { recordFormat } from "../../../support/formats.ts";
import { textIn, type Sql } from "../../../support/sql.ts";
import { logSemantics, oldestSemantics } from "../../shared/semantics.ts";

/**
 * L15: the format of a store whose log has the semantics of 0.4.0. Its tables are those of format 7. The number keeps
 * version 0.3.0 away, which would apply the same job commands by its own rules.
 */
export const upgradedStoreKind = { name: "store", format: 8 } as const;

export class AppliedSemantics {
  readonly #sql: Sql;
  #newest: number = oldestSemantics;

  constructor(sql: Sql, exists: boolean) {
    this.#sql = sql;
    const [row] = exists ? sql.all("SELECT value FROM store_meta WHERE name = 'semantics'") : [];
    if (row !== undefined) this.#newest = Number(textIn(row, "value"));
  }

  get newest(): number {
    return this.#newest;
  }

  note(semantics: number): void {
    if (semantics <= this.#newest) return;
    this.#newest = semantics;
    this.#sql.all("INSERT OR REPLACE INTO store_meta (name, value) VALUES ('semantics', ?)", String(semantics));
    if (semantics >= logSemantics.jobRulesOf040) recordFormat(this.#sql, upgradedStoreKind);
  }
}

/**
 * An acceptor's record of the decisions that other regions have missed (SPEC P10). Safety does not depend on it.
 * An acceptor of any storage format may have these tables, or lack them.
 */
import { BEFORE_DECISIONS } from "../../../../src/paxos/change/pages.ts";
import type { Missed, Subject } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { hasTable, numberIn, textIn, type Sql } from "../../../../src/support/storage/sql.ts";

const schema = [
  `CREATE TABLE backlogs (
     region TEXT PRIMARY KEY, was_silent INTEGER NOT NULL, failures INTEGER NOT NULL, compare_after TEXT) WITHOUT ROWID`,
  `CREATE TABLE missed_decisions (
     region TEXT, id TEXT, counter INTEGER NOT NULL, PRIMARY KEY (region, id)) WITHOUT ROWID`,
];

/** The work that is left for one region. */
export interface Backlog {
  readonly region: string;
  /** The tries that have failed in a row. */
  readonly failures: number;
  /** Where the comparison of all decisions continues, or null if there is none. */
  readonly compareAfter: Subject | null;
}

export class BacklogStorage {
  readonly #sql: Sql;
  #hasTables: boolean;
  /** The result of `all`, until the next change. The acceptor asks for it with every vote. */
  #known: readonly Backlog[] | null = null;

  constructor(sql: Sql) {
    this.#sql = sql;
    this.#hasTables = hasTable(sql, "backlogs");
  }

  /** False if the acceptor was stored without this record, so that any region may have missed any decision. */
  get hasTables(): boolean {
    return this.#hasTables;
  }

  /** @param toCompare the regions whose decisions must all be compared with those of this acceptor. */
  create(toCompare: readonly string[]): void {
    for (const statement of schema) this.#change(statement);
    for (const region of toCompare) this.#change("INSERT INTO backlogs VALUES (?, 0, 0, ?)", region, BEFORE_DECISIONS);
    this.#hasTables = true;
  }

  /** Deletes an incomplete record. The acceptor's next use then compares all decisions. */
  drop(): void {
    if (this.#hasTables) for (const table of ["backlogs", "missed_decisions"]) this.#change(`DROP TABLE ${table}`);
    this.#hasTables = false;
  }

  all(): readonly Backlog[] {
    if (!this.#hasTables) return [];
    this.#known ??= this.#sql.all("SELECT * FROM backlogs").map((row) => ({
      region: textIn(row, "region"),
      failures: numberIn(row, "failures"),
      compareAfter: row["compare_after"] === null ? null : (textIn(row, "compare_after") as Subject),
    }));
    return this.#known;
  }

  /** The regions to warn of. One that has answered is left out until a try fails: its vote may just have been late. */
  behind(): readonly string[] {
    if (this.all().length === 0) return [];
    const statement = `SELECT region FROM backlogs WHERE (was_silent OR failures > 0)
      AND EXISTS (SELECT 1 FROM missed_decisions WHERE missed_decisions.region = backlogs.region)`;
    return this.#sql.all(statement).map((row) => textIn(row, "region"));
  }

  /** @param counter the acceptor's counter of writes, which orders reports and tries. */
  add({ region, subjects, wasSilent }: Omit<Missed, "type">, counter: number): void {
    this.#change(
      `INSERT INTO backlogs VALUES (?, ?, 0, NULL)
       ON CONFLICT (region) DO UPDATE SET was_silent = 1 WHERE excluded.was_silent > was_silent`,
      region,
      Number(wasSilent),
    );
    for (const subject of subjects)
      this.#change("INSERT OR REPLACE INTO missed_decisions VALUES (?, ?, ?)", region, subject, counter);
  }

  /** One group of the decisions that the region has missed. */
  missedBy(region: string): readonly Subject[] {
    const statement = `SELECT id FROM missed_decisions WHERE region = ? LIMIT ${limits.decisions.groupDecisions}`;
    return this.#sql.all(statement, region).map((row) => textIn(row, "id") as Subject);
  }

  /** @param counter the acceptor's counter when the try began. A decision that was reported again since then stays. */
  remove(region: string, subjects: readonly Subject[], counter: number): void {
    const statement = "DELETE FROM missed_decisions WHERE region = ? AND id = ? AND counter <= ?";
    for (const subject of subjects) this.#change(statement, region, subject, counter);
  }

  /** Stores the backlog, or deletes it if no work is left. */
  update({ region, failures, compareAfter }: Backlog): void {
    if (compareAfter === null && this.missedBy(region).length === 0)
      return this.#change("DELETE FROM backlogs WHERE region = ?", region);
    const statement = "UPDATE backlogs SET failures = ?, compare_after = ? WHERE region = ?";
    this.#change(statement, failures, compareAfter, region);
  }

  #change(...statement: Parameters<Sql["all"]>): void {
    this.#known = null;
    this.#sql.all(...statement);
  }
}

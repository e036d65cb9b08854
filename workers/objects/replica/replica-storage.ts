/**
 * Stores the one row that a replica has besides its key-value store: its address, the highest Paxos round that it has
 * used (B2), and the set of acceptors that it works with. The first write creates the row, so reads leave no rows.
 */
import { hasTable, numberIn, textIn, type Sql } from "../../../src/support/storage/sql.ts";
import { firstSet, membersOf, type Member } from "../../../src/paxos/membership.ts";
import type { Followed, StepEffects } from "../../../src/replica/step.ts";

export interface ReplicaRow {
  readonly namespace: string;
  readonly region: string;
  readonly round: number;
  readonly followed: Followed | null;
}

/**
 * The first set of acceptors is stored as the list of its members, which all versions can read. A later set has another
 * format. Versions that cannot follow a later set (M20) fail to read that format, which is intended.
 */
const textOf = (followed: Followed): string =>
  JSON.stringify(followed.set.epoch === 0 ? followed.set.members : followed);

function followedIn(text: string): Followed {
  const stored = JSON.parse(text) as Member[] | Followed;
  return Array.isArray(stored) ? { set: firstSet(membersOf(stored)), isHandedOver: true, untold: [] } : stored;
}

export class ReplicaStorage {
  readonly #sql: Sql;
  #saved = false;

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  load(): ReplicaRow | null {
    const [row] = hasTable(this.#sql, "replica") ? this.#sql.all("SELECT * FROM replica WHERE id = 1") : [];
    if (row === undefined) return null;
    this.#saved = true;
    return {
      namespace: textIn(row, "namespace"),
      region: textIn(row, "region"),
      round: numberIn(row, "round"),
      followed: row["members"] === null ? null : followedIn(textIn(row, "members")),
    };
  }

  /**
   * Loads the row of the replica at this address, or returns a new one. Rows with another address are a copy of another
   * replica. All of them are dropped, because otherwise the copy would count as that replica (L5, L8).
   */
  loadFor({ namespace, region }: Pick<ReplicaRow, "namespace" | "region">): ReplicaRow {
    const row = this.load();
    if (row?.namespace === namespace && row.region === region) return row;
    if (row !== null) this.drop();
    return { namespace, region, round: 0, followed: null };
  }

  /** Drops all tables of the object. */
  drop(): void {
    this.#saved = false;
    // The platform's own tables begin with `_cf_`.
    const tables = this.#sql.all(
      "SELECT type, name FROM sqlite_master WHERE type IN ('table', 'view') AND name NOT GLOB '_cf_*' AND name NOT GLOB 'sqlite_*'",
    );
    for (const table of tables) this.#sql.all(`DROP ${textIn(table, "type")} "${textIn(table, "name")}"`);
  }

  /**
   * Stores a changed round or set of acceptors. Also creates the row as soon as the store has data, because a replica
   * that an alarm has woken has no other way to find its address.
   * @returns the current row.
   */
  keep(row: ReplicaRow, { round, followed }: StepEffects["persist"], storeExists: boolean): ReplicaRow {
    if (round === null && followed === null && (this.#saved || !storeExists)) return row;
    const kept = { ...row, round: round ?? row.round, followed: followed ?? row.followed };
    this.#save(kept);
    this.#saved = true;
    return kept;
  }

  #save({ namespace, region, round, followed }: ReplicaRow): void {
    this.#sql.all(
      `CREATE TABLE IF NOT EXISTS replica (
         id INTEGER PRIMARY KEY CHECK (id = 1), namespace TEXT NOT NULL, region TEXT NOT NULL, round INTEGER NOT NULL, members TEXT)`,
    );
    this.#sql.all(
      "INSERT OR REPLACE INTO replica (id, namespace, region, round, members) VALUES (1, ?, ?, ?, ?)",
      namespace,
      region,
      round,
      followed === null ? null : textOf(followed),
    );
  }
}

/** Numbered storage formats, shown with a made-up kind of store: migrated wholly or not at all, never downgraded. */
import { describe, expect, it } from "vitest";
import {
  migrate,
  NewerFormat,
  recordFormat,
  type Migration,
  type StoredKind,
} from "../../../src/support/storage/formats.ts";
import { hasTable, type Sql, type SqlRow } from "../../../src/support/storage/sql.ts";
import { NodeSql } from "../../support/node-sql.ts";

const renamed: Migration = {
  to: 2,
  run(sql) {
    sql.all("ALTER TABLE notes RENAME TO letters");
  },
};
const counted: Migration = {
  to: 4,
  run(sql) {
    sql.all("ALTER TABLE letters ADD COLUMN characters INTEGER");
    sql.all("UPDATE letters SET characters = length(text)");
  },
};
const first: StoredKind = { name: "letters", format: 1, migrations: [] };
const newest: StoredKind = { name: "letters", format: 4, migrations: [renamed, counted] };

/** A store without a format number. */
function unnumbered(): NodeSql {
  const sql = new NodeSql();
  sql.all("CREATE TABLE notes (text TEXT)");
  sql.all("INSERT INTO notes VALUES ('one'), ('three')");
  return sql;
}

const contents = (sql: Sql): readonly SqlRow[] =>
  sql
    .all("SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY name")
    .flatMap((table) => [table, ...sql.all(`SELECT * FROM ${String(table["name"])}`)]);

class Killed extends Error {}

/** Simulates a crash before the statement with this number. Uncommitted writes are lost. */
function killedBefore(sql: Sql, statement: number): boolean {
  let left = statement;
  const dying: Sql = {
    all(text, ...bindings) {
      if (left === 0) throw new Killed();
      left -= 1;
      return sql.all(text, ...bindings);
    },
  };
  sql.all("BEGIN");
  try {
    migrate(dying, newest);
    sql.all("COMMIT");
    return false;
  } catch (error) {
    if (!(error instanceof Killed)) throw error;
    sql.all("ROLLBACK");
    return true;
  }
}

describe("storage formats", () => {
  it("a store without a number has format 1, and is brought up to date once", () => {
    const sql = unnumbered();
    expect(migrate(sql, newest)).toBe(true);
    expect(sql.all("SELECT * FROM letters")).toMatchObject([
      { text: "one", characters: 3 },
      { text: "three", characters: 5 },
    ]);
    expect(migrate(sql, newest)).toBe(false);
  });

  it("a store of a format in between takes only the steps that are left", () => {
    const sql = unnumbered();
    renamed.run(sql);
    recordFormat(sql, { ...newest, format: 2 });
    expect(migrate(sql, newest)).toBe(true);
    expect(sql.all("SELECT characters FROM letters")).toHaveLength(2);
  });

  it("a migration that is killed at any statement leaves the store as it was, and can be finished", () => {
    let kills = 0;
    for (let statement = 0; ; statement += 1) {
      const sql = unnumbered();
      const before = contents(sql);
      if (!killedBefore(sql, statement)) break;
      kills += 1;
      expect(contents(sql)).toEqual(before);
      expect(migrate(sql, newest)).toBe(true);
      expect(sql.all("SELECT characters FROM letters")).toHaveLength(2);
    }
    expect(kills).toBeGreaterThan(4);
  });

  it("a store with a newer format is left alone, and the error names the version to run", () => {
    const sql = unnumbered();
    migrate(sql, newest);
    const before = contents(sql);
    expect(() => migrate(sql, first)).toThrow(NewerFormat);
    expect(() => migrate(sql, first)).toThrow(/format 4, written by Synod \d+\.\d+\.\d+.* Run Synod \d+\.\d+\.\d+/);
    expect(contents(sql)).toEqual(before);
  });
});

it("a view does not count as a table", () => {
  const sql = new NodeSql();
  sql.all("CREATE TABLE notes (text TEXT)");
  sql.all("CREATE VIEW letters AS SELECT text FROM notes");
  expect(["notes", "letters", "missing"].filter((name) => hasTable(sql, name))).toEqual(["notes"]);
});

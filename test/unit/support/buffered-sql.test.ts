/** Tests the buffering of SQL writes. */
import { describe, expect, test } from "vitest";
import { BufferedSql } from "../../../src/support/storage/buffered-sql.ts";
import type { Sql } from "../../../src/support/storage/sql.ts";

/** Records the statements that reach the database. `[` and `]` enclose a transaction. */
function open() {
  const said: string[] = [];
  const real: Sql = {
    all(statement, ...bindings) {
      said.push([statement, ...bindings].join(" "));
      return [];
    },
  };
  const sql = new BufferedSql(real, (work) => {
    said.push("[");
    work();
    said.push("]");
  });
  return { sql, said };
}

describe("buffered writes", () => {
  test("nothing is buffered outside a step", () => {
    const { sql, said } = open();
    sql.all("INSERT INTO a VALUES (?)", 1);
    expect(said).toEqual(["INSERT INTO a VALUES (?) 1"]);
    expect(sql.hasBuffered).toBe(false);
  });

  test("stay buffered while another id of their table is read, and only then", () => {
    const insert = "INSERT OR REPLACE INTO a (id, x) VALUES (?, ?), (?, ?)";
    const staysAfter = (read: string, id: string | number, ...writes: readonly string[]): boolean => {
      const { sql } = open();
      for (const write of writes) sql.buffer(() => sql.all(write, "1", "value", "2", "value"));
      sql.all(read, id);
      return sql.hasBuffered;
    };
    const read = "SELECT x FROM a WHERE id = ?";
    expect(["1", "2", 1, "3", "value"].map((id) => staysAfter(read, id, insert))).toEqual([
      false,
      false,
      false,
      true,
      true,
    ]);
    for (const other of ["SELECT x FROM a WHERE id > ?", "SELECT x FROM a WHERE x = ?", `${read} OR x = 1`])
      expect(staysAfter(other, "3", insert)).toBe(false);
    for (const other of ["DELETE FROM a WHERE x < ?", insert.replace("id, x", "x, id"), insert.replace("(?,", "('3',")])
      expect([staysAfter(read, "3", other, insert), staysAfter(read, "3", insert, other)]).toEqual([false, false]);
  });

  test("of several steps are written together and in order", () => {
    const { sql, said } = open();
    sql.buffer(() => sql.all("INSERT OR REPLACE INTO a VALUES (?)", 1));
    sql.buffer(() => {
      sql.all("DELETE FROM b WHERE x = ?", 2);
      sql.all("UPDATE a SET x = ?", 3);
    });
    expect(said).toEqual([]);
    expect(sql.hasBuffered).toBe(true);
    sql.flush();
    sql.flush();
    expect(said).toEqual([
      "[",
      "INSERT OR REPLACE INTO a VALUES (?) 1",
      "DELETE FROM b WHERE x = ? 2",
      "UPDATE a SET x = ? 3",
      "]",
    ]);
  });

  test("are flushed by a read of their table, but not of another table", () => {
    const { sql, said } = open();
    sql.buffer(() => sql.all("INSERT INTO a VALUES (1)"));
    sql.buffer(() => sql.all("SELECT * FROM b"));
    expect(said).toEqual(["SELECT * FROM b"]);
    sql.all("SELECT * FROM b JOIN a");
    expect(said.slice(1)).toEqual(["[", "INSERT INTO a VALUES (1)", "]", "SELECT * FROM b JOIN a"]);
  });

  test("of one step are buffered all together or not at all", () => {
    const { sql, said } = open();
    sql.buffer(() => {
      sql.all("INSERT INTO a VALUES (1)");
      sql.all("SELECT * FROM a");
      sql.all("INSERT INTO b VALUES (2)");
    });
    expect(sql.hasBuffered).toBe(false);
    expect(said).toEqual(["INSERT INTO a VALUES (1)", "SELECT * FROM a", "INSERT INTO b VALUES (2)"]);
    // Flushing earlier writes does not force the step's own later writes to be flushed.
    sql.buffer(() => sql.all("INSERT INTO a VALUES (3)"));
    sql.buffer(() => {
      sql.all("SELECT * FROM a");
      sql.all("INSERT INTO a VALUES (4)");
    });
    expect(said.at(-1)).toBe("SELECT * FROM a");
    expect(sql.hasBuffered).toBe(true);
  });

  test("are flushed by a statement that does more than write rows", () => {
    const { sql, said } = open();
    sql.buffer(() => {
      sql.all("CREATE TABLE a (x)");
      sql.all("INSERT INTO a VALUES (1)");
    });
    expect(said).toEqual(["CREATE TABLE a (x)", "INSERT INTO a VALUES (1)"]);
  });

  test("are bounded in number and in size", () => {
    const { sql, said } = open();
    for (let n = 0; n < 10_000; n += 1) sql.buffer(() => sql.all("INSERT INTO a VALUES (?)", n));
    expect(said.length).toBeGreaterThan(5_000);
    said.length = 0;
    sql.flush();
    said.length = 0;
    sql.buffer(() => sql.all("INSERT INTO a VALUES (?, ?)", "x".repeat(600_000), new Uint8Array(600_000)));
    expect(said).toHaveLength(1);
  });

  test("a failed step does not affect the next", () => {
    const { sql, said } = open();
    expect(() =>
      sql.buffer(() => {
        throw new Error("no");
      }),
    ).toThrow("no");
    sql.all("INSERT INTO a VALUES (1)");
    expect(said).toEqual(["INSERT INTO a VALUES (1)"]);
  });
});

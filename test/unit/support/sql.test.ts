import { describe, expect, it } from "vitest";
import { forRows, type SqlValue } from "../../../src/support/storage/sql.ts";

/** Runs `forRows` on a database that returns one row for each statement: its text and its bound values. */
function statementsFor(rows: readonly (readonly SqlValue[])[], shared: readonly SqlValue[] = []) {
  const bound: SqlValue[][] = [];
  const all = (statement: string, ...bindings: readonly SqlValue[]) => {
    bound.push([...bindings]);
    return [{ statement }];
  };
  return {
    texts: forRows({ all }, rows, (values) => `VALUES ${values}`, shared).map((row) => row["statement"]),
    bound,
  };
}

describe("a statement for many rows", () => {
  it("does not run without a row", () => {
    expect(statementsFor([]).texts).toEqual([]);
  });

  it("binds at most 100 values, and each row once", () => {
    const rows = Array.from({ length: 68 }, (_, at) => [at, `id${at}`, null]);
    const { texts, bound } = statementsFor(rows);
    expect(bound.map(({ length }) => length)).toEqual([99, 99, 6]);
    expect(bound.flat()).toEqual(rows.flat());
    expect(texts.at(-1)).toBe("VALUES (?, ?, ?), (?, ?, ?)");
  });

  it("binds shared values once for each statement, within the 100", () => {
    const rows = Array.from({ length: 51 }, (_, at) => [at, "v"]);
    const { texts, bound } = statementsFor(rows, ["a", "b"]);
    expect([bound[0]?.length, bound[1]]).toEqual([100, ["a", "b", 49, "v", 50, "v"]]);
    expect(texts[1]).toBe("VALUES (?1, ?2, ?, ?), (?1, ?2, ?, ?)");
  });

  it.each(["x".repeat(200_000), new Uint8Array(200_000)])("ends early after large values (%#)", (value) => {
    expect(statementsFor([[value], [value], [value]]).bound.map(({ length }) => length)).toEqual([2, 1]);
  });
});

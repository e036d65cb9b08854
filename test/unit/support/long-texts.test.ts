/** Texts that exceed a row. `NodeSql` refuses a row of more than 2 MB. */
import { expect, it } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import { LongTexts } from "../../../src/support/storage/long-texts.ts";
import { hasTable, textIn } from "../../../src/support/storage/sql.ts";
import { NodeSql } from "../../support/node-sql.ts";

const { pieceBytes } = limits.log;

function fresh() {
  const sql = new NodeSql();
  const pieces = (): unknown => (hasTable(sql, "pieces") ? sql.all("SELECT id FROM pieces").length : "no table");
  return { sql, pieces, texts: new LongTexts(sql, "pieces") };
}

it.each([
  ["one piece", "x".repeat(pieceBytes), "no table"],
  ["one byte more", "x".repeat(pieceBytes + 1), 1],
  ["two whole pieces", "x".repeat(2 * pieceBytes), 1],
  ["characters across the end of a piece", "€".repeat(Math.ceil(pieceBytes / 3)), 1],
  ["a byte order mark and the largest batch", "\ufeff".padEnd(limits.log.largeBatchBytes - 2, "0123456"), 3],
])("[L17] a text comes back whole: %s", (_, text, expected) => {
  const { sql, pieces, texts } = fresh();
  const value = texts.pack(7, text);
  expect(pieces()).toBe(expected);
  expect(new LongTexts(sql, "pieces").unpack(7, { value }, "value") === text).toBe(true);
});

it("[L17] a first piece cannot be mistaken for the text", () => {
  const value = fresh().texts.pack(1, "x".repeat(pieceBytes + 1));
  expect(() => textIn({ value }, "value")).toThrow(TypeError);
});

it("[L17] a text replaces all pieces of a longer one, and removing one leaves its neighbours", () => {
  const { sql, pieces, texts } = fresh();
  texts.remove(0, 9);
  texts.pack(2, "x".repeat(2 * pieceBytes + 1));
  const values = [1, 2, 3].map((id) => texts.pack(id, String(id).repeat(pieceBytes + id)));
  const lengthOf = (id: number): number => texts.unpack(id, { value: values[id - 1] ?? null }, "value").length;
  expect(lengthOf(2)).toBe(pieceBytes + 2);
  texts.remove(2, 2);
  expect([lengthOf(1), lengthOf(3)]).toEqual([pieceBytes + 1, pieceBytes + 3]);
  expect(() => lengthOf(2)).toThrow("L17");
  new LongTexts(sql, "pieces").remove(1, 3);
  expect(pieces()).toBe(0);
});

/** The committed table shows what each call of the library does in trouble. `npm run trouble` writes it again. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { calls } from "./calls.ts";
import { publicNames, withoutRow } from "./methods.ts";
import { currentLibrary, measureRows, tableFile, tableText } from "./table.ts";

it("table.md shows what the library does now", async () => {
  const rows = await measureRows(currentLibrary, calls);

  const silent = rows.filter(({ entries }) => entries.every(({ cell }) => cell === null || cell.requests === 0));
  expect(
    silent.map(({ title }) => title),
    "these rows send no request",
  ).toEqual([]);

  const advice = "a call behaves differently: run `npm run trouble`, and judge the diff of table.md";
  expect(tableText(rows), advice).toBe(readFileSync(tableFile, "utf8"));
});

it("each public method has a row or a reason", async () => {
  const { methods, members } = await publicNames();
  const withRow = calls.map(({ title }) => title.replace(/,.*/, ""));
  const withReason = Object.values(withoutRow).flat();
  const listed = [...withRow, ...withReason];

  expect(
    methods.filter((name) => !listed.includes(name)),
    "add a row to test/sim/trouble/calls.ts or a reason to methods.ts, and run `npm run trouble`",
  ).toEqual([]);
  expect(
    listed.filter((name) => !members.includes(name)),
    "the library lacks these",
  ).toEqual([]);
  expect(
    withReason.filter((name) => withRow.includes(name)),
    "these need no reason",
  ).toEqual([]);
});

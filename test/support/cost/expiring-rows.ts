/** Counts the rows that a replica will delete some day. Cloudflare bills each deletion as a written row. */
import { tableNames } from "../../../src/store/engine/schema.ts";
import type { Counts } from "./counts.ts";

type Query = (statement: string) => readonly Readonly<Record<string, unknown>>[];

/** By table. The row of a batch that changed a key is reused instead of deleted. */
export function expiringRows(all: Query): Counts {
  const existing = all("SELECT name FROM sqlite_master").map(({ name }) => name);
  const rowsOf = (table: string): number =>
    Number(
      all(`SELECT count(*) AS n FROM ${table} WHERE ${table === "batches" ? "before = revision" : "true"}`)[0]?.["n"],
    );
  return Object.fromEntries(
    [...tableNames, "outcome_groups"]
      .filter((table) => existing.includes(table))
      .map((table) => [table, rowsOf(table)]),
  );
}

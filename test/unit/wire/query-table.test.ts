/** The facts about queries that no codec test shows. */
import { expect, it } from "vitest";
import { queryTable } from "../../../src/wire/query-table.ts";

it("gateways coalesce only the queries whose results are short", () => {
  expect(Object.entries(queryTable).flatMap(([type, { coalesces }]) => (coalesces ? [type] : []))).toEqual([
    "get",
    "claimable",
    "rate-limit",
  ]);
});

/** The facts about queries that no codec test shows. */
import { expect, it } from "vitest";
import { queryTable, semanticsOfQuery } from "../../../src/wire/query-table.ts";

it("[L10] queries keep the semantics of their release", () => {
  const since = (semantics: number): string =>
    Object.entries(queryTable)
      .flatMap(([type, kind]) => (kind.since === semantics ? [type] : []))
      .toSorted()
      .join(" ");
  expect(since(1)).toBe(
    "check checks get instance instances last-changes lease leases list node nodes range services transaction",
  );
  expect(since(2)).toBe("claimable jobs named-jobs");
  expect(since(5)).toMatch(/outline.* wait-lists/);
});

it("[L10] only a list of services with counts, or with a prefix outside DNS, needs an upgraded replica", () => {
  const query = { type: "services", after: null, limit: 1 } as const;
  expect([semanticsOfQuery(query), semanticsOfQuery({ ...query, counts: true })]).toEqual([1, 5]);
  expect(semanticsOfQuery({ ...query, counts: true, withoutMaintenance: true })).toBe(7);
  expect(["", "billing-", "billing."].map((prefix) => semanticsOfQuery({ ...query, prefix }))).toEqual([1, 1, 11]);
});

it("gateways coalesce only the queries whose results are short", () => {
  expect(Object.entries(queryTable).flatMap(([type, { coalesces }]) => (coalesces ? [type] : []))).toEqual([
    "get",
    "claimable",
    "rate-limit",
  ]);
});

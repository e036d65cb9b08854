import { expect, test } from "vitest";
import { bindingTable } from "../../../bench/start/tables.ts";

test("the share of an app with a binding compares the loads of the same round", () => {
  const firstMs = { proposal: [], lookup: [], time: [] };
  const samples = [100, 400, 200].map((loadMs) => ({ loadMs, firstMs }));
  const [, row] = bindingTable([10, 20, 30], { title: "`init`", bytes: 0, samples });
  expect(row?.slice(1)).toEqual(["20", "0.10"]);
});

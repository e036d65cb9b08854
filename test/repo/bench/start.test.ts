import { expect, test } from "vitest";
import { bindingTable, firstRequestsTable, loadsTable, requestSharesTable } from "../../../bench/start/tables.ts";

test("the share of an app with a binding compares the loads of the same round", () => {
  const firstMs = { proposal: [], lookup: [], time: [] };
  const samples = [100, 400, 200].map((loadMs) => ({ loadMs, firstMs }));
  const [, row] = bindingTable([10, 20, 30], { title: "`init`", bytes: 0, samples });
  expect(row?.slice(1)).toEqual(["20", "0.10"]);
});

const measured = (loadMs: number) => ({
  title: "`init`",
  bytes: 0,
  samples: [{ loadMs, firstMs: { proposal: [10, 20, 30], lookup: [40, 50, 60], time: [70, 80, 90] } }],
});

test("the gateway, the acceptor and the replica each have a column", () => {
  expect(firstRequestsTable([measured(100)]).map((row) => row.slice(1))).toEqual([
    ["First request", "Gateway", "Acceptor", "Replica"],
    ["proposal", "10", "20", "30"],
    ["lookup", "40", "50", "60"],
    ["time", "70", "80", "90"],
  ]);
});

test("the total has three loads and the first proposal of each role", () => {
  expect(loadsTable([measured(100)])[1]).toEqual(["`init`", "100", "360"]);
});

test("the share of a release's time includes the load", () => {
  const [, proposal] = requestSharesTable("1.0.0", [[measured(10), measured(70)]]);
  expect(proposal).toEqual(["`init`", "proposal", "0.25", "0.33", "0.40"]);
});

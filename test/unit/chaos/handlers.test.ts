/** Each check of the times of handlers fails for the evidence that breaks it, and for no other. */
import { expect, it } from "vitest";
import type { Handler, Observation, Stored } from "../../support/handlers/evidence.ts";
import { judgeHandlers } from "../../support/handlers/judge.ts";

function ran(id: string, token: number, at: number, until: number, more: Partial<Handler> = {}): Observation[] {
  const handler = { id, token, queue: id.split(":")[0] ?? "", ...more };
  return [
    { type: "started", handler, at },
    { type: "ran", id, token, until },
  ];
}

const run = "order:2-0";
const charge = ran("payments:2-1", 3, 0, 10, { run, step: "charge" });
const refund = (at: number, result: unknown = null): Observation[] =>
  ran("payments:5-0", 6, at, at + 5, { run, step: "refund", results: { charge: result } });
const charged = { id: "payments:2-1", state: "done", run, step: "charge", result: 7 } as const;
const forced = (at: number): Observation[] => [{ type: "forced", id: "single:2-0", at }];
const overlapping = [ran("single:2-0", 3, 0, 10), ran("single:2-1", 4, 9, 20)];
const [key, group] = ["a", "a"];

it.each<[string, Observation[][], RegExp, Stored["jobs"]?]>([
  ["handlers that follow each other", [ran("single:2-0", 3, 0, 10), ran("single:2-1", 4, 10, 20)], /^$/],
  ["two handlers in a queue for one", overlapping, /`concurrency`/],
  ["the same after a forced cancel", [...overlapping, forced(8)], /^$/],
  ["the same before a forced cancel", [...overlapping, forced(10)], /`concurrency`/],
  ["two groups at once", [ran("grouped:2-0", 3, 0, 9, { group }), ran("grouped:2-1", 3, 0, 9, { group: "b" })], /^$/],
  ["one group twice", [ran("grouped:2-0", 3, 0, 9, { group }), ran("grouped:2-1", 3, 0, 9, { group })], /`perGroup`/],
  ["one job twice", [ran("keyed:2-0", 3, 0, 10), ran("keyed:2-0", 4, 9, 20)], /a job has one/],
  ["one key twice", [ran("keyed:2-0", 3, 0, 10, { key }), ran("keyed:4-0", 5, 9, 20, { key })], /a key has one/],
  [
    "a job that is claimed after its successor was added",
    [[{ type: "added", id: "keyed:4-0", queue: "keyed", key }], ran("keyed:2-0", 5, 0, 10, { key })],
    /superseded/,
  ],
  ["one step twice", [charge, ran("payments:4-0", 5, 9, 20, { run, step: "charge" })], /a step has one/],
  ["a clean-up that sees a result", [charge, refund(10, 7)], /^$/, [charged]],
  ["a clean-up that misses a result", [charge, refund(10)], /gets the result/, [charged]],
  ["a clean-up beside a step", [charge, refund(9)], /starts after/],
  ["a clean-up that ends before a step starts", [charge, refund(-20)], /starts after/],
  ["a deleted job that was running", [[{ type: "spared", id: "bulk:2-0" }]], /bulk deletion/],
  ["a job that a deletion has missed", [[{ type: "covered", id: charged.id }]], /bulk deletion/, [charged]],
])("judges %s", (_, seen, expected, jobs = []) => {
  const broken = judgeHandlers(seen.flat(), { jobs, runs: [] }).filter(({ complaints }) => complaints.length > 0);
  expect(broken.map(({ check }) => check).join()).toMatch(expected);
  expect(broken.length).toBeLessThan(2);
});

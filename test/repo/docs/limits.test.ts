/** The manual's tables of limits are written by hand, so they can fall behind the code. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { limits } from "../../../src/support/limits.ts";

const page = readFileSync(resolve(import.meta.dirname, "../../../docs/reference/guarantees-and-limits.md"), "utf8");
const { requests, store, jobs } = limits;

const count = (value: number): string => value.toLocaleString("en");
const kib = (bytes: number): string => `${bytes / 1024} KiB`;
const mib = (bytes: number): string => `${bytes / 1024 ** 2} MiB`;

it.each([
  ["A key", `${count(requests.keyBytes)} bytes`],
  ["A value", mib(requests.valueBytes)],
  ["A decision", `an id of ${requests.decisionIdBytes} bytes, and a value of ${kib(requests.decisionValueBytes)}`],
  ["The name of a lock, an election or a rate limit", `${store.lockNameBytes} bytes`],
  ["The data, the result and the checkpoint of a job", `${kib(jobs.jobDataBytes)} each`],
  ["The `key` and the `group` of a job", `${jobs.jobKeyBytes} bytes each`],
  ["The keys that one request deletes", count(store.deletedKeys)],
  ["The keys that one transaction compares or reads", count(store.transactionKeys)],
  ["The result of one transaction", mib(store.transactionResultBytes)],
  ["The keys that one read examines, including recently deleted ones", count(store.rangeKeys)],
  ["The clients that hold or wait for one lock", count(store.waitListEntries)],
  ["The waiting jobs of one queue", count(jobs.waitingJobs)],
])("the manual has the code's limit: %s", (what, limit) => {
  expect(page.split("\n").find((line) => line.startsWith(`| ${what} |`))).toBe(`| ${what} | ${limit} |`);
});

import { expect, it } from "vitest";
import { messagesOf } from "../../../../../src/support/text/warnings.ts";
import { slot } from "../../../../../src/support/brand.ts";
import { decisionWarnings, storageOf, storageWarnings } from "../../../../../workers/features/status/routes/storage.ts";

const details = { version: "0.3.0", reloading: null, lastReload: null, disputed: null };
const replica = (applied: number, usedBytes: number, quotaBytes: number) => ({
  applied: slot(applied),
  details: { ...details, usage: { usedBytes, quotaBytes } },
});

it("the storage has the size of the largest replica, and the quota of the newest", () => {
  const replicas = [replica(1, 9e6, 5e6), null, { applied: slot(9), details }, replica(2, 1e6, 1e7)];
  expect(storageOf(replicas)).toEqual({ usedBytes: 9e6, quotaBytes: 1e7, state: "near" });
  expect(storageOf([null, { applied: slot(9), details }])).toBeNull();
});

it.each([
  [1e6, []],
  [9e6, ["the namespace stores 9 MB, and its quota is 10 MB: writes that add data will soon be refused"]],
  [1e7, ["the namespace stores 10 MB, and its quota is 10 MB: writes that add data are refused"]],
])("%i of 10,000,000 bytes give the warnings %j", (usedBytes, warnings) => {
  expect(messagesOf(storageWarnings(storageOf([replica(1, usedBytes, 1e7)])))).toEqual(warnings);
});

it("a replica that may have no room for a snapshot gives a warning, also below its quota", () => {
  const warnings = (usedBytes: number) => messagesOf(storageWarnings(storageOf([replica(1, usedBytes, 9e9)])));
  expect([4.7e9, 4.7e9 + 1].map(warnings)).toEqual([[], [expect.stringContaining("more than 4.7 GB")]]);
});

it.each([
  [{ decisionBytes: 8e6 - 1, databaseBytes: 6.8e9 - 1 }, /^$/],
  [{ decisionBytes: 8e6 }, /^the decisions take 8 MB of 10 MB allowed: new decisions will soon be refused/],
  [{ decisionBytes: 1e7 }, /new decisions are refused. Raise the quota/],
  [{ databaseBytes: 6.8e9 }, /^an acceptor stores 6.8 GB of 8.5 GB allowed: new decisions will soon be refused/],
  [{ databaseBytes: 8.5e9 }, /new decisions are refused. Use another namespace/],
])("[O9, O10] the largest acceptor, with %j, decides the warning about decisions", (largest, warning) => {
  const usage = { usedBytes: 1, quotaBytes: 1e7, boundsDecisions: true } as const;
  const replicas = [replica(1, 1, 9e9), { applied: slot(2), details: { ...details, usage } }];
  const acceptors = [{ decisionBytes: 1, databaseBytes: 1 }, null, largest];
  expect(messagesOf(decisionWarnings(storageOf(replicas, acceptors), acceptors, "default")).join()).toMatch(warning);
});

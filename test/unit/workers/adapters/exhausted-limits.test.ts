/** What `/status` says of full disks and of the limits of Cloudflare's plans. */
import { expect, it, onTestFinished } from "vitest";
import { messagesOf } from "../../../../src/support/text/warnings.ts";
import { limits } from "../../../../src/support/limits.ts";
import { exhaustedLimits, noteFailure, withRecentCauses } from "../../../../workers/adapters/exhausted-limits.ts";
import { noMajority } from "../../../../workers/features/decisions/proposing/decide.ts";
import {
  accountWarnings,
  freePlanWarnings,
  fullDiskWarnings,
} from "../../../../workers/features/status/routes/plan-limits.ts";

it("a full disk is reported for a while after the last write that failed for it, and no other error", () => {
  noteFailure("weur", new Error("database or disk is full: SQLITE_FULL"), 1_000);
  noteFailure("enam", new Error("Network connection lost."), 1_000);
  expect(exhaustedLimits(3_000)).toEqual({ fullDisks: { weur: 2_000 }, accountLimits: {} });
  expect(messagesOf(fullDiskWarnings([{ weur: 2_000 }, {}, { weur: 9_000 }]))).toEqual([
    expect.stringMatching(
      /^a write in weur failed 2 s ago, because its disk or its database is full\..* free plan 1 GB/,
    ),
  ]);
  expect(exhaustedLimits(1_001 + limits.log.fullDiskMs).fullDisks).toEqual({});
});

it.each([
  [1, "Exceeded allowed volume of requests in Durable Objects free tier.", "100,000 calls of objects a day"],
  [2, "Exceeded allowed duration in Durable Objects free tier.", "13,000 GB-s"],
  [3, "Exceeded allowed rows written in Durable Objects free tier.", "100,000 written rows a day"],
  [4, "Exceeded allowed rows read in Durable Objects free tier.", "5 million read rows a day"],
  [5, "Exceeded allowed something else in Durable Objects free tier.", "the free plan does not allow more"],
  [6, "Exceeded the account's spending cap for Durable Objects.", "its spending limit"],
])("error %d of an account's limits is explained: %s", (turn, error, explanation) => {
  // Each case begins after the failure of the one before is forgotten.
  const now = 2 * turn * limits.log.fullDiskMs;
  noteFailure("weur", new Error(error), now);
  expect(messagesOf(accountWarnings([exhaustedLimits(now + 1_000).accountLimits]))).toEqual([
    expect.stringContaining(explanation),
  ]);
  expect(withRecentCauses("silence", now + 1_000)).toMatch(/^silence\. .*account has reached a limit$/);
  expect(withRecentCauses("silence", now + limits.log.fullDiskMs + 1)).toBe("silence");
  expect(withRecentCauses("silence", -2 * limits.log.fullDiskMs)).toBe("silence");
});

it("[G58] the error of a proposal names a full disk", () => {
  noteFailure("weur", new Error("SQLITE_FULL"), Date.now());
  // Other test files share this module.
  onTestFinished(() => noteFailure("weur", new Error("SQLITE_FULL"), 0));
  expect(noMajority("unknown").message).toContain("its disk or its database is full");
});

it("a namespace without a quota of its own is warned before it fills an object of the free plan", () => {
  const isWarned = (usedBytes: number, quotaBytes: number = limits.store.defaultQuotaBytes): boolean =>
    freePlanWarnings({ usedBytes, quotaBytes }).length > 0;
  expect([0.79e9, 0.8e9, 1e9, 1.01e9].map((used) => isWarned(used))).toEqual([false, true, true, false]);
  expect(isWarned(0.9e9, 4e9)).toBe(false);
});

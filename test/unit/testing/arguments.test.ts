import { expect, it } from "vitest";
import { advanceArguments, regionArgument, resetArgument } from "../../../src/testing/arguments.ts";

it.each<[string, () => unknown]>([
  ["advance: the duration must be a number", () => advanceArguments(["60"])],
  ["advance: the options must be an object", () => advanceArguments([60, 5])],
  ["advance: wait must be a number", () => advanceArguments([60, { wait: "5" }])],
  ["advance: the option timeout is unknown", () => advanceArguments([60, { timeout: 5 }])],
  ["hang: the region must be a string", () => regionArgument("hang", [["wnam"]])],
  ["pass { now }", () => resetArgument(["2030-01-31T09:00:00Z"])],
  ["pass { now }", () => resetArgument([new Date(0)])],
  ["reset: the option time is unknown", () => resetArgument([{ time: 0 }])],
  ["reset: now must be a Date", () => resetArgument([{ now: true }])],
])("[G59] a helper for tests refuses a mistake: %s", (message, call) => {
  expect(call).toThrow(message);
});

it("[G59] reset takes a time, and ignores the context of a test runner", (context) => {
  const now = new Date(5);
  const calls = [[{ now }], [], [null], [context, {}], [new AbortController()]];
  expect(calls.map(resetArgument)).toEqual([now, undefined, undefined, undefined, undefined]);
});

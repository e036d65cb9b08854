/** What the checker of G7 excuses: only a refusal that may be unstored, of a request that a proxy has doubled. */
import { expect, it } from "vitest";
import { SynodError, type ErrorCode } from "../../../src/client/index.ts";
import { isExcused } from "./writes.ts";

it.each<[ErrorCode, number, boolean]>([
  ["quota-exceeded", 507, true],
  ["forbidden", 403, true],
  ["overloaded", 503, true],
  ["precondition-failed", 412, false],
  ["out-of-bounds", 409, false],
  ["lock-held", 409, false],
  ["conflict", 0, false],
])("[G7] the checker excuses a wrong %s (%i) of a doubled request: %s", (code, status, excused) => {
  const error = new SynodError(code, "refused", { status, retryable: true, outcome: "not-applied" });
  expect(isExcused(error, "#a#", ["#a#"])).toBe(excused);
  expect(isExcused(error, "#a#", ["#b#"])).toBe(false);
});

/** The bytes of a replica's unanswered calls. */
import { expect, it } from "vitest";
import { LargeCalls } from "../../../../../workers/replica-client/memory/large-calls.ts";

it("each large call counts until its own end or timeout", () => {
  const calls = new LargeCalls();
  const endFirst = calls.begin(0, 100, 5000);
  calls.begin(0, 20, 1000);
  calls.begin(0, 100, 5000);
  expect([calls.unansweredBytes(0), calls.unansweredBytes(2000)]).toEqual([220, 200]);
  endFirst();
  expect(calls.unansweredBytes(2000)).toBe(100);
});

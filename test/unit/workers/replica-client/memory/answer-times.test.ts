/** The bytes of a replica's unanswered calls. */
import { expect, it } from "vitest";
import { AnswerTimes } from "../../../../../workers/replica-client/memory/answer-times.ts";

it("each large call counts until its own end or timeout", () => {
  const times = new AnswerTimes();
  const endFirst = times.beginLargeCall(0, 100, 5000);
  times.beginLargeCall(0, 20, 1000);
  times.beginLargeCall(0, 100, 5000);
  expect([times.unansweredBytes(0), times.unansweredBytes(2000)]).toEqual([220, 200]);
  endFirst();
  expect(times.unansweredBytes(2000)).toBe(100);
});

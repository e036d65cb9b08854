/** When a proposer's call to an acceptor counts as lost. */
import { expect, it } from "vitest";
import { OpenCalls } from "../../../../../workers/features/decisions/proposing/open-calls.ts";
import { Fixture } from "../../fixture.ts";

it.each([
  [100, 2_000],
  [1_500, 3_000],
])("[P14] if another acceptor answers after %i ms, a call is lost after %i ms", async (answerMs, lostMs) => {
  const fixture = new Fixture();
  const calls = new OpenCalls(fixture.context);
  const answer = Promise.withResolvers<string>();
  let isLost = false;
  void calls.watch(answer.promise, 2_000);
  void calls.watch(new Promise<never>(() => undefined), 2_000).then(() => (isLost = true));

  await fixture.pass(answerMs);
  answer.resolve("promise");
  await fixture.pass(0);
  await fixture.pass(lostMs - answerMs - 1);
  expect(isLost).toBe(false);
  await fixture.pass(1);
  expect(isLost).toBe(true);
});

/** When a source may be asked again. */
import { expect, it } from "vitest";
import { Pacing } from "../../../../src/time/estimator/pacing.ts";

it("the pause doubles once for each round in which the source answers RATE", () => {
  const pacing = new Pacing();
  const pollMs = 1_000;
  for (const { now, pauseMs } of [
    { now: 0, pauseMs: 2_000 },
    { now: 2_000, pauseMs: 4_000 },
  ]) {
    expect(pacing.beginRound(now, false)).toBe(true);
    for (let answer = 0; answer < 2; answer += 1) pacing.noteRateLimit(now, 0, pollMs);
    expect([pacing.mayAsk(now + pauseMs - 1, false), pacing.mayAsk(now + pauseMs, false)]).toEqual([false, true]);
  }
});

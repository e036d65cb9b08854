/** When a source may be asked again. */
import { expect, it } from "vitest";
import { Pacing } from "../../../../src/time/estimator/pacing.ts";
import { EstimatedSource } from "../../../../src/time/estimator/source.ts";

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

/** Runs rounds with these responses. @returns after each round the pause in seconds, and the size of a burst. */
function pausesAfter(rounds: readonly (readonly ("time" | "rate" | "lost")[])[]): readonly string[] {
  const source = new EstimatedSource("a", 1);
  const noDrift = { low: 0, high: 0 };
  return rounds.map((responses, round) => {
    const now = round * 1_000_000;
    const wasAsked = source.begin(now);
    const stamps = { t1: now, t2: now + 5, t3: now + 5, t4: now + 10 };
    const answer = { ...stamps, tickMs: 1, leap: 0, stratum: 3, rootDelayMs: 0, rootDispersionMs: 0 };
    for (const response of responses) {
      if (response === "time") source.answer(answer, noDrift, noDrift);
      else source.failure(response === "rate" ? { type: "rate", retryAfterMs: 0 } : { type: "lost" }, now, 16_000);
    }
    source.end(wasAsked);
    const pause = [0, 16, 32, 64, 128].find((seconds) => source.pacing.mayAsk(now + seconds * 1000, false));
    return `${pause} s, ${source.pacing.burstSize(3)}`;
  });
}

it("each good round halves the pause after RATE, until the source is asked as before", () => {
  const pauses = pausesAfter([["rate"], ["rate"], ["rate"], ["rate"], ["time"], ["time"], ["time"], ["time"]]);
  expect(pauses.slice(3)).toEqual(["128 s, 1", "64 s, 1", "32 s, 1", "16 s, 1", "0 s, 3"]);
});

it("the pause does not shrink in a silent round, or while the source refuses a part of each burst", () => {
  expect(pausesAfter([["time", "rate"], ["lost"], ["rate", "time"]])).toEqual(["32 s, 1", "32 s, 1", "64 s, 1"]);
});

it("a source that refuses the shorter pause again keeps the longer one for 16 rounds", () => {
  const pauses = pausesAfter([["rate"], ["time"], ["rate"], ...Array.from({ length: 17 }, () => ["time"] as const)]);
  expect([pauses[1], pauses[2], ...pauses.slice(-2)]).toEqual(["16 s, 1", "32 s, 1", "32 s, 1", "16 s, 1"]);
});

/** Which failed runs are repeated, with timers that fire at once and a clock that shows only their times. */
import { expect, it } from "vitest";
import { repeatAfterStalls } from "../../../../workers/objects/checker/check-attempts.ts";

const timeoutMs = 5_000;

/** The target hangs. @returns how far the own clock was behind at each attempt, in ms. */
async function attemptsWith(pauseMs: number, otherLeadMs: number): Promise<readonly number[]> {
  let [own, real] = [0, 0];
  const timers = {
    clock: () => own,
    otherClock: async () => real + otherLeadMs,
    after(ms: number, then: () => void): () => void {
      // The ticks are all on time.
      if (ms < 500) return () => undefined;
      own += ms;
      real = Math.max(real, own);
      then();
      return () => undefined;
    },
  };
  const behind: number[] = [];
  await repeatAfterStalls(timers, timeoutMs, async (isRepeat) => {
    behind.push(real - own);
    real += isRepeat ? 0 : pauseMs;
    // Less than a stall, because no tick fires here.
    own += 300;
    real = Math.max(real, own);
    return { status: "critical", output: "no answer" };
  });
  return behind;
}

it.each([
  ["is not repeated without a pause", 0, 0, [0]],
  ["is repeated after a pause, when the clock has caught up", 100_000, 0, [0, 0]],
  ["is repeated at most twice if the other clock is an hour ahead", 0, 3_600_000, [0, 0, 0]],
  ["is not repeated if the other clock is behind", 0, -3_600_000, [0]],
])("[S7] a failed run %s", async (_, pauseMs, otherLeadMs, behind) => {
  expect(await attemptsWith(pauseMs, otherLeadMs)).toEqual(behind);
});

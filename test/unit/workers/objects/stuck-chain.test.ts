/** Which refused calls restart an object. `test/e2e/strict/faults.slow.test.ts` has real objects. */
import { expect, it } from "vitest";
import { StuckChain } from "../../../../workers/objects/shared/stuck-chain.ts";

const tooDeep = "Subrequest depth limit exceeded. This request recursed through Workers too many times.";

it.each([
  [1, "rang leaves", tooDeep],
  [1, "rang leaves called", tooDeep],
  [0, "leaves", tooDeep],
  [0, "leaves rang", tooDeep],
  [0, "rang called leaves", tooDeep],
  [0, "rang leaves", "Too many subrequests."],
  [0, "rang leaves", "Network connection lost."],
])("[W2] an object restarts %i times after the events `%s` and the error: %s", (expected, events, error) => {
  let restarts = 0;
  const chain = new StuckChain(() => void (restarts += 1));
  const receivers: ((error: unknown) => void)[] = [];
  for (const event of events.split(" ")) {
    if (event === "leaves") receivers.push(chain.leaving());
    else chain[event as "rang" | "called"]();
  }
  for (const receive of receivers) receive(new Error(error));
  expect(restarts).toBe(expected);
});

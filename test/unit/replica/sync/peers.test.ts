/** Which peers get a digest after they have sent slots to this replica. */
import { expect, it } from "vitest";
import { instant, slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import type { ChosenValue } from "../../../../src/replica/messages.ts";
import { Calls, Step } from "../../../../src/replica/step.ts";
import { Peers } from "../../../../src/replica/sync/peers.ts";

it.each([
  ["a follower does not announce slots to the peer that sent them", false, 2, 0],
  ["a follower announces later slots", false, 3, 1],
  ["a leader still asks, because trimming needs the durable slot", true, 2, 1],
])("[W2] [L5] %s", (_, leading, applied, messages) => {
  const peers = new Peers("wnam", ["wnam", "enam"], new Calls(), seededRandom(1));
  peers.observe("enam", slot(1), null);
  peers.offered("enam", [{ slot: slot(2) } as ChosenValue]);
  peers.activity(new Step(instant(0)));
  const step = new Step(instant(limits.log.gossipMs));
  peers.sendProgress(step, { applied: slot(applied), leading, entriesFrom: () => null });
  expect(step.sends).toHaveLength(messages);
  expect(peers.appliedByMajority(slot(applied))).toBe(1);
});

it("[M12] the slots of a peer that stays in a new set count only after its next report", () => {
  const regions = ["wnam", "enam", "weur"];
  const peers = new Peers("wnam", regions, new Calls(), seededRandom(1));
  peers.observe("enam", slot(5), null);
  peers.moved(regions, regions);
  expect(peers.appliedByMajority(slot(5))).toBe(0);
  peers.observe("enam", slot(4), null);
  expect(peers.appliedByMajority(slot(5))).toBe(4);
});

it("a peer that stays in a new set gets no second call while one is open", () => {
  const regions = ["wnam", "enam"];
  const peers = new Peers("wnam", regions, new Calls(), seededRandom(1));
  const callsAt = (ms: number): number => {
    const step = new Step(instant(ms));
    peers.sendProgress(step, { applied: slot(5), leading: true, entriesFrom: () => null });
    return step.sends.length;
  };
  expect(callsAt(1000)).toBe(1);
  peers.moved(regions, regions);
  expect(callsAt(2000)).toBe(0);
});

it("[L35] a peer that makes no progress is asked less often, until it advances", () => {
  const peers = new Peers("wnam", ["wnam", "enam"], new Calls(), seededRandom(1));
  const source = { applied: slot(5), leading: true, entriesFrom: () => null };
  const callsInMinute = (minute: number, applied: number): number => {
    let calls = 0;
    for (let ms = 0; ms < 60_000; ms += 50) {
      const step = new Step(instant(minute * 60_000 + ms));
      peers.sendProgress(step, source);
      for (let answered = 0; answered < step.sends.length; answered += 1)
        peers.answered(step, "enam", { type: "progress", applied: slot(applied), knows: 1 }, source);
      calls += step.sends.length;
    }
    return calls;
  };
  expect([0, 1, 2].map((minute) => callsInMinute(minute, 0)).at(-1)).toBe(15);
  expect(callsInMinute(3, 1)).toBeGreaterThan(40);
});

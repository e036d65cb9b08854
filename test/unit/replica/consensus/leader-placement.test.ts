/** Chooses the leader's region from the origins of commands. */
import { beforeEach, describe, expect, it } from "vitest";
import { instant, requestId } from "../../../../src/support/brand.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { LeaderPlacement, type PlacementRule } from "../../../../src/replica/consensus/leader-placement.ts";
import { encodeCommand } from "../../../../src/store/commands/command-codec.ts";
import { Driver, put } from "../../../support/store/driver.ts";
import { ReplicaHarness, members, write } from "../harness.ts";

const rule: PlacementRule = { windowMs: 1_000, commands: 20, share: 0.75, restMs: 3_000 };
const began = 1_800_000_000_000;

it("a leader counts direct writes by their gateway's region, and tells that region to take over", () => {
  const harness = new ReplicaHarness(seededRandom(1), members, { windowMs: 100, commands: 10, share: 0.9, restMs: 0 });
  harness.ask(1, write);
  harness.acceptorsHaveNothing();
  harness.acceptorsPromise();
  expect(["enam", "weur"].map((region) => harness.replica.leaderFor(region))).toEqual(["wnam", "wnam"]);
  for (let handle = 2; handle < 22; handle += 1) {
    if (handle === 21) harness.now += 100;
    harness.step({ type: "client", handle, request: { ...write, id: requestId(`w${handle}`) }, from: "enam" });
  }
  expect(["enam", "weur"].map((region) => harness.replica.leaderFor(region))).toEqual(["enam", "wnam"]);
});

it.each([
  ["a forward", false, "enam"],
  ["a request to relay, whose sender may be cut off", true, "wnam"],
])("a leader with a successor answers %s (relay: %s) with the leader %s", (_, relay, leader) => {
  const harness = new ReplicaHarness(seededRandom(1), members, { windowMs: 100, commands: 10, share: 0.9, restMs: 0 });
  harness.takeOver(1);
  for (let handle = 2; handle < 22; handle += 1) {
    if (handle === 21) harness.now += 100;
    harness.step({ type: "client", handle, request: { ...write, id: requestId(`w${handle}`) }, from: "enam" });
    harness.acceptorsVote();
  }
  const commands = [encodeCommand(new Driver().command(put("a", "1"), { deadline: harness.now + 5_000 }))];
  harness.step({ type: "peer", handle: 22, from: "enam", request: { type: "forward", commands, relay } });
  harness.acceptorsVote();
  expect(harness.answer(22)).toMatchObject({ type: "results", leader });
});

let placement: LeaderPlacement;
beforeEach(() => {
  placement = new LeaderPlacement(rule, "wnam");
  placement.begin(instant(began));
});

/** Fills one window with commands. A local command in the next window then triggers the evaluation. */
function window(start: number, from: Readonly<Record<string, number>>): string | null {
  for (const [region, commands] of Object.entries(from)) placement.onCommands(region, commands, instant(began + start));
  placement.onCommands("wnam", 1, instant(began + start + rule.windowMs));
  return placement.successor;
}

describe("a leader", () => {
  it("chooses the region that sends most commands", () => {
    expect(window(4_000, { weur: 19, wnam: 2, enam: 1 })).toBe("weur");
  });

  it("chooses no successor shortly after a leader change", () => {
    expect(window(0, { weur: 100 })).toBeNull();
    expect(window(1_900, { weur: 100 })).toBeNull();
    expect(window(3_000, { weur: 100 })).toBe("weur");
  });

  it("forgets its successor when it begins to lead again", () => {
    expect(window(4_000, { weur: 100 })).toBe("weur");
    placement.begin(instant(began + 10_000));
    expect(placement.successor).toBeNull();
  });

  it("chooses no successor for too few commands or too small a share", () => {
    expect(window(4_000, { weur: 18 })).toBeNull();
    expect(window(6_000, { weur: 74, enam: 26 })).toBeNull();
    expect(window(8_000, { weur: 76, enam: 24 })).toBe("weur");
  });

  it("stays if its own clients send the commands", () => {
    expect(window(4_000, { wnam: 100, weur: 1 })).toBeNull();
  });

  it("evaluates each window separately", () => {
    expect(window(4_000, { weur: 100 })).toBe("weur");
    expect(window(6_000, { weur: 10, wnam: 10 })).toBeNull();
  });

  it("chooses no successor if placement is disabled", () => {
    placement = new LeaderPlacement(null, "wnam");
    expect(window(4_000, { weur: 100 })).toBeNull();
  });
});

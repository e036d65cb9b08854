/** Read barriers in isolation: which reads share one, which slot they wait for, and failure without a majority. */
import { beforeEach, describe, expect, it } from "vitest";
import { instant, slot, type Slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { ballot } from "../../../../src/paxos/ballot.ts";
import { firstSet, membersOf } from "../../../../src/paxos/membership.ts";
import type { ProtocolReply } from "../../../../src/paxos/messages.ts";
import { AcceptorGroup } from "../../../../src/replica/consensus/acceptor-group.ts";
import { Barriers } from "../../../../src/replica/reads/barriers.ts";
import { Log } from "../../../../src/replica/consensus/log.ts";
import { AcceptorLatency } from "../../../../src/replica/consensus/acceptor-latency.ts";
import { Calls, Step } from "../../../../src/replica/step.ts";

const regions = ["wnam", "enam", "weur"];
const members = membersOf(regions.map((region) => ({ region, incarnation: `i-${region}` })));
const place = { cluster: "c", namespace: "n", region: "wnam", lists: [regions] };
const low = ballot(1, "enam", "x");

const standing = (highest: number, votes: number[] = [], floor = 0): ProtocolReply => ({
  type: "standing",
  promised: low,
  votes: votes.map((at) => ({ slot: slot(at), ballot: low, value: `v${at}` })),
  next: null,
  floor: slot(floor),
  highest: slot(highest),
});

let barriers: Barriers<string>;
let log: Log;
let acceptorLatency: AcceptorLatency;
const applied = (n: number): Slot => slot(n);
const start = (at: number, upTo = 0): Step => {
  const step = new Step(instant(at));
  barriers.start(step, applied(upTo));
  return step;
};

const asked = ({ sends }: Step): readonly string[] => sends.map(({ to }) => to.region);
const others = (at: number): Step => {
  const step = new Step(instant(at));
  barriers.askOthers(step, applied(0));
  return step;
};

beforeEach(() => {
  const group = new AcceptorGroup(place, new Calls(), firstSet(members));
  log = new Log(place, group, String(seededRandom(1).next()), 0);
  acceptorLatency = new AcceptorLatency("wnam");
  barriers = new Barriers(group, log, acceptorLatency);
});

describe("a read barrier", () => {
  it("asks every acceptor once, for all readers that wait", () => {
    barriers.join("a");
    barriers.join("b");
    expect(start(10).sends).toHaveLength(3);
    expect(start(11).sends).toHaveLength(0);
  });

  it("[R1] is met only once everything a majority reported is applied", () => {
    barriers.join("a");
    start(10);
    barriers.answered("wnam", 1, standing(4), applied(2));
    expect(barriers.target).toBeNull();
    expect(barriers.answered("enam", 1, standing(7), applied(2))).toBe("answered");
    expect(barriers.target).toBe(7);
    expect(barriers.met(applied(6))).toEqual([]);
    expect(barriers.met(applied(7))).toEqual([{ readers: ["a"], startedAt: 10 }]);
  });

  it("[R1] waits for what was trimmed, too", () => {
    barriers.join("a");
    start(10);
    barriers.answered("wnam", 1, standing(0, [], 9), applied(2));
    barriers.answered("enam", 1, standing(0), applied(2));
    expect(barriers.met(applied(8))).toEqual([]);
    expect(barriers.met(applied(9))).toHaveLength(1);
  });

  it("[R2] a read that comes after its first message left waits for the next barrier", () => {
    barriers.join("early");
    start(10);
    barriers.join("late");
    barriers.answered("wnam", 1, standing(0), applied(0));
    barriers.answered("enam", 1, standing(0), applied(0));
    expect(barriers.met(applied(0)).flatMap((b) => b.readers)).toEqual(["early"]);
    expect(start(20).sends).toHaveLength(3);
  });

  it("[Q2] a late reply to an earlier barrier does not count for the next", () => {
    barriers.join("early");
    start(10);
    for (const region of ["wnam", "enam"]) barriers.answered(region, 1, standing(0), applied(0));
    barriers.met(applied(0));
    barriers.join("late");
    start(20);
    barriers.answered("wnam", 2, standing(0), applied(0));
    barriers.answered("weur", 1, standing(0), applied(0));
    expect(barriers.met(applied(0))).toEqual([]);
  });

  it("[Q1] one acceptor that answers twice is no majority", () => {
    barriers.join("a");
    start(10);
    barriers.answered("wnam", 1, standing(0), applied(0));
    expect(barriers.answered("wnam", 1, standing(0), applied(0))).toBe("nothing");
    expect(barriers.met(applied(0))).toEqual([]);
  });

  it("[C1] learns a slot that a majority voted for under one ballot, without the leader", () => {
    barriers.join("a");
    start(10);
    barriers.answered("wnam", 1, standing(1, [1]), applied(0));
    expect(log.nextChosen(applied(0))).toBeNull();
    barriers.answered("enam", 1, standing(1, [1]), applied(0));
    expect(log.nextChosen(applied(0))).toEqual({ slot: 1, value: "v1" });
  });

  it("ends without a majority as soon as none can come", () => {
    barriers.join("a");
    start(10);
    expect(barriers.answered("wnam", 1, null, applied(0))).toBe("nothing");
    expect(barriers.answered("enam", 1, null, applied(0))).toEqual({ readers: ["a"], startedAt: 10 });
    expect(barriers.readers).toBe(0);
  });

  it("asks only the nearest majority, and the other one when it is late", () => {
    for (const [region, ms] of [
      ["wnam", 0],
      ["enam", 80],
      ["weur", 30],
    ] as const)
      acceptorLatency.answered(region, ms);
    barriers.join("first");
    expect(asked(start(10))).toHaveLength(3);
    barriers.join("second");
    const step = start(20);
    expect(asked(step)).toEqual(["wnam", "weur"]);
    const late = 20 + limits.log.nearestTimeoutMs + 60;
    expect(step.effects(null).wakeAt).toBe(late);
    expect(asked(others(late - 1))).toEqual([]);
    expect(asked(others(late))).toEqual(["enam"]);
    expect(asked(others(late + 1))).toEqual([]);
    barriers.answered("wnam", 2, standing(0), applied(0));
    expect(barriers.answered("enam", 2, standing(0), applied(0))).toBe("answered");
  });

  it("asks the other one at once when one of the nearest cannot say, and counts it out", () => {
    for (const region of regions) acceptorLatency.answered(region, 1);
    barriers.join("first");
    start(10);
    barriers.join("second");
    expect(asked(start(20))).toEqual(["wnam", "enam"]);
    barriers.answered("enam", 2, null, applied(0));
    expect(asked(others(21))).toEqual(["weur"]);
    barriers.answered("weur", 2, standing(0), applied(0));
    expect(barriers.answered("wnam", 2, standing(0), applied(0))).toBe("answered");
    barriers.join("third");
    expect(asked(start(30))).toHaveLength(2);
  });

  /** Starts barrier 2, which asks wnam and enam. Only enam has voted for `open`. */
  function halfVoted(open: number, thirdMs = 2): void {
    for (const region of regions) acceptorLatency.answered(region, region === "weur" ? thirdMs : 1);
    barriers.join("first");
    start(10);
    barriers.join("second");
    start(20);
    barriers.answered("wnam", 2, standing(0), applied(0));
    barriers.answered("enam", 2, standing(open, [open]), applied(0));
  }
  const askedAgain = (upTo = 0): readonly string[] => {
    const step = new Step(instant(21));
    barriers.askAboutOpenSlots(step, applied(upTo));
    return asked(step);
  };

  it("[R7] asks a further acceptor once about an open slot, and takes the majority with the lowest reports", () => {
    halfVoted(1);
    expect(askedAgain(1)).toEqual([]);
    expect([askedAgain(), askedAgain()]).toEqual([["weur"], []]);
    expect(barriers.answered("weur", 2, standing(0), applied(0))).toBe("nothing");
    expect(barriers.met(applied(0))).toEqual([{ readers: ["second"], startedAt: 20 }]);
  });

  it("[R7] [R1] still waits for a slot that two of three acceptors report", () => {
    halfVoted(1);
    barriers.answered("weur", 2, standing(2, [1, 2]), applied(0));
    expect(barriers.target).toBe(1);
  });

  it("[R7] [R1] takes the third lowest report of five acceptors, whatever its digits", () => {
    const five = [...regions, "eeur", "apac"];
    const set = firstSet(membersOf(five.map((region) => ({ region, incarnation: `i-${region}` }))));
    const group = new AcceptorGroup({ ...place, lists: [five] }, new Calls(), set);
    barriers = new Barriers(group, new Log(place, group, "x", 0), acceptorLatency);
    barriers.join("a");
    start(10);
    const targets = five.map((region, at) => {
      barriers.answered(region, 1, standing([100, 9, 11, 10, 8][at] ?? 0), applied(0));
      return barriers.target;
    });
    expect(targets).toEqual([null, null, 100, 11, 10]);
  });

  it("[R7] keeps its target if further acceptors fail", () => {
    halfVoted(1);
    for (const region of ["weur", "wnam"]) expect(barriers.answered(region, 2, null, applied(0))).toBe("nothing");
    expect(barriers.met(applied(1))).toHaveLength(1);
  });

  it("[R7] [M20] counts no acceptor of a later set", () => {
    halfVoted(1);
    barriers.moved();
    expect(askedAgain()).toEqual([]);
    barriers.answered("weur", 2, standing(0), applied(0));
    expect(barriers.target).toBe(1);
  });

  it.each([
    [limits.log.slotsInFlight, limits.log.learnGapMs - 1, ["weur"]],
    [limits.log.slotsInFlight + 1, 2, []],
    [1, limits.log.learnGapMs, []],
  ])("[R7] about slot %i, an acceptor that takes %i ms is asked: %j", (open, ms, expected) => {
    halfVoted(open, ms);
    expect(askedAgain()).toEqual(expected);
  });

  it("[R7] asks no further acceptor while its own proposer completes the slots", () => {
    halfVoted(1);
    log.prepare(new Step(instant(20)), applied(0));
    expect(askedAgain()).toEqual([]);
  });

  it("says how long a target has been waited for without progress", () => {
    barriers.join("a");
    start(10);
    barriers.answered("wnam", 1, standing(5), applied(2));
    barriers.answered("enam", 1, standing(5), applied(2));
    expect(barriers.stuckFor(instant(100), applied(2))).toBe(0);
    expect(barriers.stuckFor(instant(130), applied(2))).toBe(30);
    expect(barriers.stuckFor(instant(140), applied(3))).toBe(0);
  });
});

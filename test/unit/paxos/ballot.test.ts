/** Ballots: immutable, totally ordered, equal only if all three parts are. */
import { expect, test } from "vitest";
import {
  ballot,
  compareBallots,
  gatewayBallot,
  higherBallot,
  outranks,
  sameBallot,
} from "../../../src/paxos/ballot.ts";
import type { Ballot } from "../../../src/paxos/ballot.ts";

test("[B1] the round counts first, then the proposer, then the incarnation", () => {
  const ascending = [
    ballot(1, "a", "x"),
    ballot(1, "a", "y"),
    ballot(1, "b", "a"),
    ballot(2, "a", "a"),
    ballot(10, "a", "a"),
  ];
  for (const [i, low] of ascending.entries()) {
    for (const [j, high] of ascending.entries()) expect(Math.sign(compareBallots(low, high))).toBe(Math.sign(i - j));
  }
});

test("[B1] ballots are equal only if all three parts are", () => {
  const b = ballot(1, "a", "x");
  expect(sameBallot(b, ballot(1, "a", "x"))).toBe(true);
  expect(sameBallot(b, ballot(2, "a", "x"))).toBe(false);
  expect(sameBallot(b, ballot(1, "b", "x"))).toBe(false);
  expect(sameBallot(b, ballot(1, "a", "y"))).toBe(false);
});

test("[B1] every ballot is higher than null and differs from it", () => {
  const b = ballot(1, "a", "x");
  expect(outranks(b, null)).toBe(true);
  expect(sameBallot(b, null)).toBe(false);
  expect(higherBallot(null, null)).toBeNull();
  expect(higherBallot(b, null)).toBe(b);
  expect(higherBallot(null, b)).toBe(b);
});

test("[B1] a ballot cannot be changed", () => {
  const b: { round: number } = ballot(1, "a", "x");
  expect(() => {
    b.round = 2;
  }).toThrow(TypeError);
});

test("[B1] a round that is not a positive integer throws", () => {
  for (const round of [0, -1, 1.5, Number.NaN, Number.POSITIVE_INFINITY, 2 ** 53]) {
    expect(() => ballot(round, "a", "x")).toThrow("B1");
  }
});

test("[P8] within a round, a gateway's earlier ballot outranks a later one, until the countdown starts again", () => {
  const startMs = 27_000_000 * 2 ** 16;
  const at = (ms: number, letter: string, round = 1): Ballot => gatewayBallot(round, startMs + ms, letter.repeat(26));
  for (const ms of [0, 15, 4_095, 65_534]) expect(outranks(at(ms, "0"), at(ms + 1, "z"))).toBe(true);
  expect(outranks(at(65_536, "0"), at(65_535, "z"))).toBe(true);
  expect(outranks(at(100, "0", 2), at(0, "z"))).toBe(true);
});

test.for([0, -5, 0.5, 1_800_000_000_000])("[B2] two gateways whose clocks read %d have different ballots", (clock) => {
  const one = gatewayBallot(1, clock, `a${"0".repeat(25)}`);
  expect(sameBallot(one, gatewayBallot(1, clock, `b${"0".repeat(25)}`))).toBe(false);
  expect(one.proposer).toMatch(/^[0-9a-z]{26}$/);
});

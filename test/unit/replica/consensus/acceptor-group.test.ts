/** How `AcceptorGroup` finds out that its replica is cut off. */
import { expect, it } from "vitest";
import { instant } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { firstSet, membersOf } from "../../../../src/paxos/membership.ts";
import { AcceptorGroup } from "../../../../src/replica/consensus/acceptor-group.ts";
import { Calls, Step } from "../../../../src/replica/step.ts";

const regions = ["wnam", "enam", "weur"];
const self = { cluster: "c", namespace: "n", region: "wnam", lists: [regions] };
const setOf = (incarnation: string) => firstSet(membersOf(regions.map((region) => ({ region, incarnation }))));
const { stalledMs } = limits.log;

it("[L42] checks the contact at most once a second", () => {
  const group = new AcceptorGroup(self, new Calls(), setOf("old"));
  const steps = [0, stalledMs - 1, stalledMs].map((ms) => new Step(instant(ms)));
  for (const step of steps) group.checkContact(step);
  expect(steps.map(({ sends }) => sends.length)).toEqual([3, 0, 3]);
});

it("[L42] does not hold the silence of former acceptors against a new set", () => {
  const group = new AcceptorGroup(self, new Calls(), setOf("old"));
  group.checkContact(new Step(instant(0)));
  expect([group.isCutOff(stalledMs), group.isCutOff(stalledMs + 1)]).toEqual([false, true]);
  group.follow(new Step(instant(stalledMs + 1)), setOf("new"));
  expect(group.isCutOff(stalledMs + 1)).toBe(false);
});

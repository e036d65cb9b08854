/** The second decision about a chosen plan whose acceptors are lost, with the real driver and real acceptors. */
import { expect, test } from "vitest";
import { ballot } from "../../../../src/paxos/ballot.ts";
import { abandonedPlan } from "../../../../src/paxos/change/acceptor.ts";
import { startCompletion, startHandover, startKeeping } from "../../../../src/paxos/change/driver.ts";
import type { AcceptorSet } from "../../../../src/paxos/membership.ts";
import { LOG } from "../../../../src/paxos/messages.ts";
import { limits } from "../../../../src/support/limits.ts";
import { AcceptorStorage } from "../../../../workers/objects/acceptor/storage/acceptor-storage.ts";
import { AcceptorObjects, firstRegions as all, type Fate } from "../../../support/acceptor-objects.ts";

const elsewhere = ["apac", "oc", "sam"];
const onlyChoosing: Fate = ({ request }) => (request.body.type === "choose" ? "delivered" : "late");
const preparing =
  (...regions: readonly string[]): Fate =>
  ({ request: { body }, region }) =>
    body.type === "choose" && body.step.type === "prepare" && regions.includes(region) ? "delivered" : "late";

/** A first set with one vote, which has chosen a plan. Nothing is sealed. */
function withChosenPlan() {
  const objects = new AcceptorObjects();
  objects.vote(objects.first, all, LOG, 1, ballot(1, "p", "p"), "v");
  const lost = objects.change(objects.first, { regions: elsewhere }, onlyChoosing);
  const seal = (region: string, set = lost) => {
    const body = { type: "seal", set, part: { kind: "log", after: set.floor } } as const;
    const reply = objects.call(region, null, { type: "change", namespace: "n", region, body });
    return reply?.type === "change" ? reply.body.type : reply?.type;
  };
  const propose = (fate?: Fate, round = 1) =>
    objects.choose(objects.prepare(objects.first, { lost }), fate, round, lost);
  const complete = (set: AcceptorSet, round = 5) => objects.run(startCompletion(objects.place, { set, round }, "0"));
  const keep = (set: AcceptorSet) => objects.run(startKeeping(objects.place, { set, round: 5 }, "0"));
  return { objects, lost, seal, propose, complete, keep };
}

test("[M27] a plan takes the place of a lost one, inherits from the current set, and can be changed again", () => {
  const { objects, lost } = withChosenPlan();
  objects.wipe(...elsewhere);
  const set = objects.change(objects.first, { lost });
  expect(set).toMatchObject({ epoch: 2, previous: { plan: null } });
  const next = objects.change(set);
  expect(objects.state(next, "weur", LOG)).toMatchObject({ votes: [{ value: "v" }] });
});

test("[M28] the late driver of a replaced plan seals nothing, and is told of the plan in its place", () => {
  const { objects, lost, seal } = withChosenPlan();
  const set = objects.change(objects.first, { lost }, onlyChoosing);
  const late = () => objects.run(startHandover(objects.place, lost));
  expect(late()).toMatchObject({ opened: null, result: { type: "stalled", doubt: { set: lost, round: 1 } } });
  expect(objects.state(objects.first, "enam", LOG)).toMatchObject({ votes: [{ value: "v" }] });
  expect([seal("enam", set), seal("enam")]).toEqual(["page", "report"]);
  expect(late()).toMatchObject({ opened: null, result: { type: "superseded", set } });
});

test("[M27] a plan that has sealed an acceptor of the majority stays", () => {
  const { objects, lost, seal } = withChosenPlan();
  const prepared = objects.prepare(objects.first, { lost });
  seal("enam");
  objects.down.add("wnam");
  expect(objects.choose(prepared, undefined, 1, lost)).toMatchObject({ chosen: lost, opened: lost });
});

test("[M28] a seal and a doubt at the only two acceptors are settled, for the plan or for the one in its place", () => {
  for (const isAccepted of [false, true]) {
    const { objects, lost, seal, propose, keep } = withChosenPlan();
    const accepting: Fate = (call) => (call.region === "weur" ? onlyChoosing(call) : preparing("wnam")(call));
    propose(isAccepted ? accepting : preparing("weur", "wnam"));
    objects.down.add("wnam");
    expect([seal("enam"), seal("weur")]).toEqual(["page", "doubted"]);
    expect(keep(lost).opened?.epoch).toBe(isAccepted ? 2 : 1);
  }
});

test("[M28] callers that follow a replaced plan go on to the one in its place, also if that is silent", () => {
  const { objects, lost, keep } = withChosenPlan();
  const set = objects.change(objects.first, { lost, regions: elsewhere }, onlyChoosing);
  for (const region of elsewhere) objects.down.add(region);
  expect(keep(lost).chosen).toEqual(set);
});

test("[M26, M27] without a seal, no driver votes for a doubted plan, so it can still be replaced if it is lost again", () => {
  const { objects, lost, propose, complete } = withChosenPlan();
  propose(preparing(...all));
  const other = objects.prepare(objects.first);
  const beforeTheSeal: Fate = ({ request }) =>
    ["choose", "inspect"].includes(request.body.type) ? "delivered" : "late";
  objects.choose(other, beforeTheSeal, 2);
  expect(complete(lost).chosen).toBeNull();
  objects.wipe(...elsewhere);
  expect(propose(undefined, 9).opened?.epoch).toBe(2);
});

test("[M27] a driver that completes a doubted plan finds the one in its place", () => {
  const { objects, lost, complete } = withChosenPlan();
  const set = objects.change(objects.first, { lost }, onlyChoosing);
  expect(complete(lost)).toMatchObject({ chosen: set, opened: set });
});

test("[M27] the plan in the place of a lost one can be lost too", () => {
  const { objects, lost, seal, propose } = withChosenPlan();
  const second = objects.change(objects.first, { lost, regions: elsewhere }, onlyChoosing);
  objects.wipe(...elsewhere);
  expect(objects.choose(objects.prepare(objects.first), undefined, 2).result).toEqual({
    type: "lost",
    successor: lost,
  });
  expect(propose(undefined, 2).result).toMatchObject({ type: "lost", successor: second });
  const third = objects.change(objects.first, { lost: second }, onlyChoosing);
  expect([seal("enam"), seal("enam", second)]).toEqual(["doubted", "doubted"]);
  expect(propose(undefined, 3).result).toMatchObject({ type: "lost", successor: second });
  expect(objects.run(startHandover(objects.place, third)).opened?.epoch).toBe(3);
});

test("[M26] the plan in the place of a lost one is completed without its driver", () => {
  const { objects, lost, propose, complete } = withChosenPlan();
  const reported = () => {
    const storage = new AcceptorStorage(objects.sql("enam", null));
    return abandonedPlan(storage, storage.storedIdentity, limits.regions.abandonedPlanMs);
  };
  objects.wipe(...elsewhere);
  propose(preparing(...all));
  expect(reported()).toBeNull();
  const set = objects.prepare(objects.first, { lost });
  objects.choose(set, onlyChoosing, 3, lost);
  expect(reported()).toEqual({ set, round: 3 });
  expect(complete(set, 3).opened).toEqual(set);
});

test("[M28] a doubt at a minority holds up neither the plan nor the next change", () => {
  const { objects, lost, propose } = withChosenPlan();
  propose(preparing("wnam"));
  objects.down.add("sam");
  expect(objects.run(startHandover(objects.place, lost)).result).toMatchObject({ type: "done" });
  expect(objects.state(objects.first, "wnam", LOG)).toMatchObject({ votes: [{ value: "v" }] });
  expect(objects.change(lost).epoch).toBe(2);
  expect(objects.state(objects.first, "wnam", LOG)).toBe("sealed");
});

test("[M28] an acceptor with a doubt discards its votes when all of the plan have inherited", () => {
  const { objects, lost, propose } = withChosenPlan();
  propose(preparing("wnam"));
  objects.run(startHandover(objects.place, lost));
  expect(objects.rows(objects.first, "wnam")).toBe(0);
});

test("[M17, M28] a doubt is no proof of a seal for a restart", () => {
  const { objects, lost, propose } = withChosenPlan();
  propose(preparing(...all));
  objects.wipe(...elsewhere);
  expect(objects.plan(lost, { restart: "first" })).toMatchObject({ type: "refused", why: "may-vote" });
});

test("[M27] a proposal for the place of a plan that has opened ends at the set after it", () => {
  const { objects, lost } = withChosenPlan();
  const late = objects.prepare(objects.first, { lost });
  objects.run(startHandover(objects.place, lost));
  const next = objects.change(lost);
  expect(objects.choose(late, undefined, 1, lost)).toMatchObject({ chosen: next });
});

test("[M28] the plan that stays ends the doubt about no earlier one", () => {
  const { objects, lost, seal, keep } = withChosenPlan();
  const second = objects.change(objects.first, { lost }, onlyChoosing);
  objects.choose(objects.prepare(objects.first, { lost: second }), preparing(...all), 1, second);
  objects.down.add("sam");
  objects.run(startKeeping(objects.place, { set: second, round: 1 }, "0"), ({ request }) =>
    ["choose", "seal"].includes(request.body.type) ? "delivered" : "late",
  );
  expect([seal("enam"), seal("enam", second)]).toEqual(["report", "page"]);
  expect(keep(lost)).toMatchObject({ opened: null, result: { type: "superseded", set: second } });
});

test("[M17] a survivor with a doubt votes in a restart, and so tells of the plan", () => {
  const { objects, lost, propose } = withChosenPlan();
  propose(preparing(...all));
  objects.wipe("weur", "wnam");
  expect(objects.choose(objects.prepare(objects.first, { restart: "first" }), onlyChoosing, 2).chosen).toEqual(lost);
});

test("[M26] the driver of the plan in the place of a lost one gets the whole time for its seal", () => {
  const { objects, lost, propose } = withChosenPlan();
  objects.now = 10_000;
  propose(onlyChoosing);
  const storage = new AcceptorStorage(objects.sql("enam", null));
  const epochAfter = (ms: number) => abandonedPlan(storage, storage.storedIdentity, objects.now + ms)?.set.epoch;
  expect([limits.regions.abandonedPlanMs - 1, limits.regions.abandonedPlanMs].map(epochAfter)).toEqual([
    undefined,
    lost.epoch + 1,
  ]);
});

test("[M28] an acceptor that has inherited proves that its set stays, so any driver ends a doubt", () => {
  const objects = new AcceptorObjects();
  objects.vote(objects.first, all, LOG, 1, ballot(1, "p", "p"), "v");
  const set = objects.change(objects.first, {}, onlyChoosing);
  objects.choose(objects.prepare(objects.first, { lost: set }), preparing("wnam"), 1, set);
  objects.down.add("wnam");
  expect(objects.run(startHandover(objects.place, set)).opened).toEqual(set);
  objects.down.clear();
  objects.wipe("weur");
  // The set needs its acceptor in wnam now, and that one needs the page of the acceptor with the doubt.
  const next = objects.change(set);
  expect(objects.state(next, "wnam", LOG)).toMatchObject({ votes: [{ value: "v" }] });
});

test("[M27] a seal for a replaced plan is no vote for the one in its place", () => {
  const { objects, lost, seal } = withChosenPlan();
  objects.down.add("enam");
  const second = objects.change(objects.first, { lost, regions: elsewhere }, onlyChoosing);
  const third = objects.prepare(objects.first, { lost: second, regions: elsewhere });
  objects.down.clear();
  expect(seal("enam")).toBe("page");
  expect(objects.choose(third, undefined, 1, second).opened).toEqual(third);
});

test("[M28] a late proposal about an earlier plan does not end the doubt about a later one", () => {
  const { objects, lost, seal, propose } = withChosenPlan();
  const second = objects.change(objects.first, { lost }, onlyChoosing);
  objects.change(objects.first, { lost: second }, onlyChoosing);
  propose(preparing(...all), 9);
  expect(all.map((region) => seal(region, second))).toEqual(["doubted", "doubted", "doubted"]);
});

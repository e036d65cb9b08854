/** Sealing and inheritance, with the real driver and real acceptors. */
import { expect, test } from "vitest";
import { slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { ballot, lowestBallot } from "../../../../src/paxos/ballot.ts";
import { startDecisionHandover, startHandover, type DriverCall } from "../../../../src/paxos/change/driver.ts";
import type { Page } from "../../../../src/paxos/change/messages.ts";
import { mergePages } from "../../../../src/paxos/change/pages.ts";
import { setDigest, type AcceptorSet } from "../../../../src/paxos/membership.ts";
import { countVote } from "../../../../src/paxos/learner.ts";
import { decisionSubject, LOG, type Subject } from "../../../../src/paxos/messages.ts";
import { AcceptorObjects, firstRegions as all, losing, type Fate } from "../../../support/acceptor-objects.ts";

const [low, middle, high] = [ballot(1, "p", "p"), ballot(5, "q", "q"), ballot(9, "r", "r")];
const d = decisionSubject("d");
const subjects = [LOG, d];
const inherited = (at: number, under: typeof low, value: string) => ({
  slot: at,
  ballot: under,
  value,
  inherited: true,
});
const isPageOf = ({ request: { body } }: DriverCall, kind: string): boolean =>
  body.type === "inherit" && body.page.kind === kind;

function valuesOf(objects: AcceptorObjects, set: AcceptorSet, region: string, subject: Subject) {
  const state = objects.state(set, region, subject);
  return typeof state === "object" ? state.votes.map(({ value }) => value) : state;
}

test("[M11] a lost acceptor is replaced, and the log opens two round trips after the choice", () => {
  const objects = new AcceptorObjects();
  for (const subject of subjects) objects.vote(objects.first, all, subject, 1, low, "v");
  objects.wipe("weur");
  const set = objects.prepare(objects.first);
  const run = objects.choose(set);
  expect(run).toMatchObject({ chosen: set, opened: set, result: { type: "done", set, waiting: [] } });
  const types = run.rounds.slice(0, run.openedAfter).map(([call]) => call?.request.body.type);
  expect(types).toEqual(["choose", "choose", "seal", "inherit"]);
  expect(set).toMatchObject({ epoch: 1, origin: objects.first.origin, lineage: objects.first.lineage });
  const state = { promised: low, floor: 0, highest: 1, votes: [inherited(1, low, "v")] };
  for (const region of all) for (const subject of subjects) expect(objects.state(set, region, subject)).toEqual(state);
});

test("[M3] a sealed acceptor refuses every message for every subject, and names its successor", () => {
  const objects = new AcceptorObjects();
  const successor = objects.change(objects.first, { regions: ["apac", "oc", "sam"] }, losing("discard"));
  for (const subject of subjects) {
    for (const body of [
      { type: "prepare", subject, ballot: high, from: slot(1) },
      { type: "accept", subject, ballot: high, slot: slot(1), value: "v", stamp: 0, floor: slot(0) },
      { type: "inquire", subject, above: slot(0) },
    ] as const)
      expect(objects.ask(objects.first, "enam", body)).toEqual({ type: "sealed", successor });
  }
});

test("[M4] one sealed acceptor is not enough to inherit from", () => {
  const objects = new AcceptorObjects();
  const set = objects.prepare(objects.first);
  const run = objects.choose(set, losing("seal", "weur", "wnam"));
  expect(run).toMatchObject({ opened: null, result: { type: "stalled", regions: ["weur", "wnam"] } });
  expect(objects.state(set, "enam", LOG)).toBe("inheriting");
});

test("[M4] an acceptor that has lost its rows is no source", () => {
  const objects = new AcceptorObjects();
  objects.vote(objects.first, ["weur", "wnam"], LOG, 1, low, "v");
  objects.wipe("weur");
  const set = objects.change(objects.first);
  expect(valuesOf(objects, set, "enam", LOG)).toEqual(["v"]);
});

test.each(subjects)("[M5] the highest vote for %s is inherited, also from a single acceptor", (subject) => {
  for (const [first, second] of [
    ["enam", "wnam"],
    ["wnam", "enam"],
  ] as const) {
    const objects = new AcceptorObjects();
    objects.vote(objects.first, [first], subject, 1, low, "old");
    objects.vote(objects.first, [second, "weur"], subject, 1, middle, "chosen");
    objects.wipe("weur");
    expect(objects.state(objects.change(objects.first), "weur", subject)).toMatchObject({
      votes: [inherited(1, middle, "chosen")],
    });
  }
});

test.each(subjects)("[M6] a vote for %s that only one new acceptor has cannot outrank a new choice", (subject) => {
  const objects = new AcceptorObjects();
  for (const region of ["enam", "weur"])
    objects.ask(objects.first, region, { type: "prepare", subject, ballot: high, from: slot(1) });
  objects.vote(objects.first, ["enam"], subject, 1, high, "never chosen");
  // Two new acceptors inherit from the majority without the vote. They must refuse every ballot below it.
  const set = objects.change(objects.first, {}, ({ region, request }) =>
    region === "enam" && ["seal", "inherit"].includes(request.body.type) ? "lost" : "delivered",
  );
  for (const region of ["weur", "wnam"]) {
    expect(objects.state(set, region, subject)).toMatchObject({ votes: [] });
    const reply = objects.ask(set, region, { type: "prepare", subject, ballot: middle, from: slot(1) });
    expect(reply).toMatchObject({ body: { type: "outranked", promised: high } });
  }
  objects.run(startHandover(objects.place, set));
  expect(valuesOf(objects, set, "enam", subject)).toEqual(["never chosen"]);
});

test.each(subjects)("[M7] copies of one vote for %s are no majority, but own votes are", (subject) => {
  const objects = new AcceptorObjects();
  objects.vote(objects.first, ["enam"], subject, 1, low, "v");
  const set = objects.change(objects.first);
  const learned = (): string | undefined => {
    let counted: ReturnType<typeof countVote> = { tallies: new Map(), chosen: null };
    for (const region of all) {
      const state = objects.state(set, region, subject);
      const [vote] = typeof state === "object" ? state.votes : [];
      if (vote === undefined) throw new Error("no vote");
      counted = countVote(counted.tallies, set.members, region, vote);
    }
    return counted.chosen?.value;
  };
  expect(learned()).toBeUndefined();
  objects.vote(set, all, subject, 1, middle, "v");
  expect(learned()).toBe("v");
});

test("[M8] the log opens before the decisions, and each only when it is complete", () => {
  const objects = new AcceptorObjects();
  const set = objects.prepare(objects.first);
  objects.choose(set, losing("inherit"));
  expect(objects.ask(set, "enam", { type: "inquire", subject: LOG, above: slot(0) })).toEqual({
    type: "inheriting",
    set,
  });
  const run = objects.run(startHandover(objects.place, set), (call) =>
    isPageOf(call, "decisions") ? "lost" : "delivered",
  );
  expect(run).toMatchObject({ opened: set, result: { type: "stalled" } });
  expect(subjects.map((subject) => valuesOf(objects, set, "enam", subject))).toEqual([[], "inheriting"]);
});

test.each(subjects)(
  "[M8] an acceptor that has not inherited %s is no source, and inherits when it is needed",
  (subject) => {
    const objects = new AcceptorObjects();
    objects.vote(objects.first, all, subject, 1, low, "v");
    const withoutEnam = losing("inherit", "enam");
    const second = objects.change(objects.first, {}, withoutEnam);
    const prepared = objects.plan(second, {}, withoutEnam);
    if (prepared?.type !== "prepared") throw new Error("not prepared");
    objects.choose(prepared.set, (call) => (call.request.body.type === "choose" ? "delivered" : "late"));
    expect(objects.state(second, "enam", subject)).toBe("inheriting");
    objects.wipe("weur");
    const run = objects.run(startHandover(objects.place, prepared.set));
    expect(run).toMatchObject({ opened: prepared.set, result: { type: "done", waiting: ["weur"] } });
    expect(valuesOf(objects, prepared.set, "enam", subject)).toEqual(["v"]);
  },
);

test("[M8] a late page does not replace own votes", () => {
  const objects = new AcceptorObjects();
  for (const subject of subjects) objects.vote(objects.first, ["enam"], subject, 1, low, "old");
  const set = objects.prepare(objects.first);
  const pages = objects
    .choose(set)
    .rounds.flat()
    .filter(({ request }) => request.body.type === "inherit");
  for (const subject of subjects) objects.vote(set, all, subject, 1, high, "new");
  for (const { region, plan, request } of pages) objects.call(region, plan, request);
  for (const subject of subjects) expect(valuesOf(objects, set, "enam", subject)).toEqual(["new"]);
});

/** Three pages of the log and of decisions. No acceptor has all votes, and their pages end at different places. */
function withManyVotes() {
  const objects = new AcceptorObjects();
  const count = 2 * limits.log.messagePageRows + 50;
  // SQLite sorts the first of these characters below the second, and JavaScript above it.
  const ids = Array.from({ length: count }, (_, at) => `${at % 2 === 0 ? "\uffee" : "\u{1f600}"}${at}`);
  for (const [at, id] of ids.entries()) {
    const voters = all.filter((_, index) => index !== [0, 0, 1, 2][at % 4]);
    objects.vote(objects.first, voters, LOG, at + 1, low, id);
    objects.vote(objects.first, voters, decisionSubject(id), 1, low, id);
  }
  const expectAll = (set: AcceptorSet): void => {
    for (const region of all) {
      expect(valuesOf(objects, set, region, LOG)).toEqual(ids);
      expect(objects.rows(set, region)).toBe(2 * count);
    }
  };
  return { objects, expectAll };
}

test("[M8] an acceptor that misses a page refuses the next ones, and gets them all afterwards", () => {
  const { objects, expectAll } = withManyVotes();
  const missed = new Set<string>();
  const set = objects.prepare(objects.first);
  const run = objects.choose(set, (call) => {
    const isFirst = call.region === "wnam" && isPageOf(call, "log") && !missed.has("log");
    if (isFirst) missed.add("log");
    return isFirst ? "late" : "delivered";
  });
  expect(run.result).toEqual({ type: "done", set, waiting: [] });
  expect(run.openedAfter).toBe(2 + 2 * 3);
  expectAll(set);
  for (const region of all) expect(objects.rows(objects.first, region)).toBe(0);
});

test("[M8] a page of decisions that would leave a gap is refused", () => {
  const { objects } = withManyVotes();
  const set = objects.prepare(objects.first);
  const run = objects.choose(set, losing("inherit", "wnam"));
  const last = run.rounds.flat().findLast((call) => isPageOf(call, "decisions"));
  if (last === undefined) throw new Error("no page");
  objects.call("wnam", set.plan, last.request);
  expect([objects.rows(set, "wnam"), objects.state(set, "wnam", d)]).toEqual([0, "inheriting"]);
});

test("[M5] drivers that die one after the other, each with another majority, complete the handover", () => {
  const { objects, expectAll } = withManyVotes();
  const set = objects.prepare(objects.first);
  objects.choose(set, losing("seal"));
  let drivers = 0;
  for (let isDone = false; !isDone && drivers < 20; drivers += 1) {
    const without = all[drivers % 3];
    const fate: Fate = ({ tag, region, request }) =>
      Number.parseInt(tag) > 4 ? "late" : request.body.type === "seal" && region === without ? "lost" : "delivered";
    isDone = objects.run(startHandover(objects.place, set), fate).result?.type === "done";
  }
  expect(drivers).toBeGreaterThan(3);
  expectAll(set);
});

test("[L17] the largest batches are handed over one at a time, although escapes double them", () => {
  const objects = new AcceptorObjects();
  const value = '"'.repeat(limits.log.largeBatchBytes);
  objects.vote(objects.first, ["enam"], LOG, 1, low, value);
  objects.vote(objects.first, ["weur"], LOG, 2, low, value);
  const set = objects.prepare(objects.first);
  objects.choose(set);
  expect(objects.state(set, "wnam", LOG)).toMatchObject({ highest: 2, votes: { length: 2 } });
});

test("a merged page of large values fits into a message", () => {
  const objects = new AcceptorObjects();
  const values = Array.from({ length: 8 }, (_, at) => String(at).padEnd(limits.log.batchBytes, '"'));
  for (const [at, value] of values.entries())
    objects.vote(objects.first, [at % 2 === 0 ? "enam" : "weur"], LOG, at + 1, low, value);
  const set = objects.prepare(objects.first);
  const pages = objects
    .choose(set)
    .rounds.flat()
    .flatMap(({ region, request: { body } }) =>
      region === "enam" && body.type === "inherit" && body.page.kind === "log" ? [body.page.votes.length] : [],
    );
  expect(pages).toEqual([2, 2, 2, 2]);
  expect(objects.state(set, "wnam", LOG)).toMatchObject({ highest: 8, votes: { length: 8 } });
});

test.each([
  { planned: 0, stored: 2, floor: 2 },
  { planned: 3, stored: 2, floor: 3 },
  { planned: 5, stored: 0, floor: 5 },
])("[M11] the floor is the highest of the plan and the old acceptors: $floor", ({ planned, stored, floor }) => {
  const objects = new AcceptorObjects();
  for (const at of [1, 2, 3, 4, 5]) objects.vote(objects.first, all, LOG, at, low, `v${at}`);
  objects.vote(objects.first, ["weur"], LOG, 5, low, "v5", stored);
  const set = objects.change(objects.first, { floor: slot(planned) });
  expect(objects.state(set, "wnam", LOG)).toMatchObject({ floor, highest: 5 });
  expect(objects.rows(set, "wnam")).toBe(5 - floor);
});

test("[M15] one decision is inherited ahead of the others, and the later page leaves it alone", () => {
  const objects = new AcceptorObjects();
  const [free, other] = [decisionSubject("free"), decisionSubject("other")];
  for (const subject of [d, other]) objects.vote(objects.first, ["weur"], subject, 1, low, "v");
  const set = objects.prepare(objects.first);
  objects.choose(set, losing("inherit"));
  for (const subject of [d, free]) {
    const { result, rounds } = objects.run(startDecisionHandover(objects.place, set, subject));
    expect([result?.type, rounds.length]).toEqual(["done", 2]);
  }
  expect(objects.state(set, "enam", d)).toMatchObject({ promised: low, votes: [inherited(1, low, "v")] });
  expect(objects.state(set, "enam", free)).toMatchObject({ promised: lowestBallot, votes: [] });
  expect(objects.state(set, "enam", other)).toBe("inheriting");
  objects.vote(set, all, d, 1, high, "v");
  objects.run(startDecisionHandover(objects.place, set, d));
  objects.run(startHandover(objects.place, set));
  expect(objects.state(set, "enam", d)).toMatchObject({ promised: high, votes: [{ ballot: high }] });
  expect(valuesOf(objects, set, "enam", other)).toEqual(["v"]);
});

test("[M10] old votes stay until all new acceptors have them, and the seal stays for ever", () => {
  const objects = new AcceptorObjects();
  for (const subject of subjects) objects.vote(objects.first, all, subject, 1, low, "v");
  const set = objects.prepare(objects.first);
  expect(objects.choose(set, losing("inherit", "wnam")).result).toEqual({ type: "done", set, waiting: ["wnam"] });
  expect(objects.rows(objects.first, "enam")).toBe(2);
  expect(objects.run(startHandover(objects.place, set)).result).toEqual({ type: "done", set, waiting: [] });
  expect(all.map((region) => objects.rows(objects.first, region))).toEqual([0, 0, 0]);
  expect(objects.state(objects.first, "enam", d)).toBe("sealed");
  const seal = { type: "seal", set, part: { kind: "log", after: slot(0) } } as const;
  expect(objects.call("enam", null, { type: "change", namespace: "n", region: "enam", body: seal })).toMatchObject({
    body: { type: "report" },
  });
});

test("[M10] old votes also go when a majority of the next but one set has inherited", () => {
  const objects = new AcceptorObjects();
  objects.vote(objects.first, all, LOG, 1, low, "v");
  const second = objects.change(objects.first, {}, losing("inherit", "wnam"));
  objects.wipe("wnam");
  objects.change(second, {}, losing("inherit", "wnam"));
  expect([objects.rows(objects.first, "enam"), objects.rows(second, "enam")]).toEqual([0, 1]);
});

test("[M10] an acceptor that is not sealed discards nothing", () => {
  const objects = new AcceptorObjects();
  objects.vote(objects.first, all, LOG, 1, low, "v");
  objects.call("enam", null, {
    type: "change",
    namespace: "n",
    region: "enam",
    body: { type: "discard", set: objects.first },
  });
  expect(objects.rows(objects.first, "enam")).toBe(1);
});

test("an old acceptor that missed the seal gets it from the next handover", () => {
  const objects = new AcceptorObjects();
  const second = objects.change(objects.first);
  const third = objects.prepare(second, { regions: ["apac", "oc", "sam"] });
  objects.down.add("wnam");
  objects.choose(third);
  objects.down.clear();
  expect(valuesOf(objects, second, "wnam", LOG)).toEqual([]);
  objects.run(startHandover(objects.place, third));
  expect(objects.state(second, "wnam", LOG)).toBe("sealed");
});

test("a complete handover needs nothing of the old set, and a replaced set names the later one", () => {
  const objects = new AcceptorObjects();
  const regions = ["apac", "oc", "sam"];
  const second = objects.change(objects.first, { regions });
  objects.wipe("enam");
  objects.down.add("weur").add("wnam");
  expect(objects.run(startHandover(objects.place, second))).toMatchObject({ opened: second, result: { type: "done" } });
  const third = objects.change(second, { regions });
  expect(objects.run(startHandover(objects.place, second)).result).toEqual({ type: "superseded", set: third });
});

test("[M8] an acceptor has exactly what its pages cover, and an overlapping page changes none of that", () => {
  const objects = new AcceptorObjects();
  const set = objects.change(objects.first, {}, losing("inherit"));
  const inherit = (page: Page) => {
    const body = { type: "inherit", set: setDigest(set.members), page } as const;
    objects.call("enam", set.plan, { type: "change", namespace: "n", region: "enam", body });
  };
  inherit({ kind: "decisions", after: decisionSubject(""), upTo: d, rows: [] });
  expect([d, decisionSubject("d0")].map((one) => valuesOf(objects, set, "enam", one))).toEqual([[], "inheriting"]);
  const log = { kind: "log", after: slot(0), floor: slot(0), promised: high } as const;
  const vote = (at: number, value: string) => ({ slot: slot(at), ballot: low, value });
  inherit({ ...log, upTo: slot(1), votes: [vote(1, "first")] });
  inherit({ ...log, upTo: null, votes: [vote(1, "second"), vote(2, "second")] });
  expect(valuesOf(objects, set, "enam", LOG)).toEqual(["first", "second"]);
});

test("[M5] a merged page ends with the last item of the shortest page", () => {
  const { first } = new AcceptorObjects();
  const vote = (at: number) => ({ slot: slot(at), ballot: low, value: "v" });
  const log = { kind: "log", after: slot(0), floor: slot(0), promised: low } as const;
  const shortLog = { ...log, upTo: slot(2), votes: [vote(2)] };
  expect(mergePages(first, [{ ...log, upTo: null, votes: [vote(3)] }, shortLog])).toEqual(shortLog);
  const row = (subject: Subject) => ({ subject, promised: low, vote: vote(1) });
  const short = { kind: "decisions", after: decisionSubject(""), upTo: d, rows: [row(d)] } as const;
  expect(mergePages(first, [{ ...short, upTo: null, rows: [row(decisionSubject("e"))] }, short])).toEqual(short);
});

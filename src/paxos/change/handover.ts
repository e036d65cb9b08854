/**
 * Handover, the last task of a change of the acceptor set: seals the old acceptors, so that they never vote again, and
 * lets the new ones inherit (copy) their votes, one page at a time. The log comes first, at the pace of the fastest
 * majority. The decisions, single values outside of the log, follow. Any number of processes may run the handover at
 * once, and each continues where the acceptors are. One of them copies the decisions, and the others watch for as long
 * as it advances. Upholds M3, M4, M8, M10, M14, M15, M21, M28.
 */
import { assert } from "../../support/assert.ts";
import { slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { isMajority, latestOf, majorityOf, setDigest, type AcceptorSet, type SetObjects } from "../membership.ts";
import type { Subject } from "../messages.ts";
import type { AbandonedPlan, Missing, Part } from "./messages.ts";
import { BEFORE_DECISIONS, compareSubjects, isComplete, mergePages, salvageBounds } from "./pages.ts";
import { askAll, askFirstObjects, regionsOf, repliesOf, reportsOf, setsIn } from "./task.ts";
import type { Ask, DriverResult, Move, Place, Round } from "./task.ts";

export interface Handover {
  readonly type: "handover";
  readonly set: AcceptorSet;
  readonly old: SetObjects;
  /** The set before the old one, once an old acceptor has named it. */
  readonly before: SetObjects | null;
  readonly stage: "seal" | "inherit" | "watch" | "finish";
  /** Set for a driver that watches first if another one has begun to copy the decisions. */
  readonly isHelper?: true;
  readonly part: Part;
  /** Where the page begins that is read without its damaged rows (D4). */
  readonly salvaged?: Subject;
  /** By region: what each new acceptor still has to inherit, according to its last report. */
  readonly missing: ReadonlyMap<string, Missing>;
  /** The regions whose object `namespace/region` has stored a pointer that leads lookups to this or a later set. */
  readonly pointing: ReadonlySet<string>;
  /** Roles and regions that this run asks no more, because a call failed or the acceptor has lost its rows. */
  readonly absent: ReadonlySet<string>;
  readonly latest: AcceptorSet;
  /** Set if an old acceptor refused the seal because it has voted on replacing this successor set (M28). */
  readonly doubt: AbandonedPlan | null;
}

/**
 * @param part a single decision, or the beginning of the log for the whole handover.
 * @param isKept a vote on replacing this set has decided to keep it (M28).
 */
export function startHandingOver(set: AcceptorSet, place: Place, part: Part, isKept = false): Move<Handover> {
  const { previous: old } = set;
  assert(old !== null, "M8 the first set inherits nothing");
  const known = {
    missing: new Map(),
    pointing: new Set<string>(),
    absent: new Set<string>(),
    latest: set,
    doubt: null,
  };
  const task: Handover = { type: "handover", set, old, before: null, stage: "seal", part, ...known };
  const ask = [
    ...askAll("old", old, { type: "seal", set, part, ...(isKept && { kept: true }) }),
    ...askAll("new", set, { type: "inspect" }),
    ...pointers(task, place),
  ];
  return { task, ask };
}

const pointers = ({ set, old }: Handover, place: Place): readonly Ask[] =>
  askFirstObjects("pointer", [...regionsOf(set), ...place.regions, ...regionsOf(old)], { type: "point", set });

const keyOf = ({ role, region }: Pick<Ask, "role" | "region">): string => `${role} ${region}`;
const present = ({ absent }: Handover, asks: readonly Ask[]): readonly Ask[] =>
  asks.filter((ask) => !absent.has(keyOf(ask)));

const regionsWith = ({ missing }: Handover, holds: (missing: Missing) => boolean): readonly string[] =>
  [...missing].filter(([, own]) => holds(own)).map(([region]) => region);
const majorityHas = (task: Handover, holds: (missing: Missing) => boolean): boolean =>
  isMajority(task.set.members, regionsWith(task, holds));
const isOpen = (task: Handover): boolean => majorityHas(task, ({ log }) => log === null);

export function stepHandover(known: Handover, round: Round, place: Place, helped: boolean): Move<Handover> {
  const task = noted(known, round);
  const move = stepStage(task, round, place, helped);
  return isOpen(task) && !isOpen(known) ? { ...move, opened: task.set } : move;
}

function stepStage(task: Handover, round: Round, place: Place, helped: boolean): Move<Handover> {
  switch (task.stage) {
    case "seal":
      return sealed(task, round, place, helped);
    case "inherit":
      return inherited(task, round, place);
    case "watch":
      return watched(task, round, place);
    case "finish":
      return finished(task, round);
  }
}

function noted(task: Handover, round: Round): Handover {
  const missing = new Map(task.missing);
  const absent = new Set(task.absent);
  for (const answer of round.answers) {
    // D4: an old acceptor with a damaged row still has its other pages. A new one can never get beyond that row.
    const isStuck = answer.role === "new" && answer.reply?.type === "declined";
    if (answer.reply === null || isStuck) absent.add(keyOf(answer));
  }
  for (const [region, report] of reportsOf(round, "new")) {
    if (report.member === setDigest(task.set.members)) missing.set(region, report.missing);
    else {
      missing.delete(region);
      absent.add(keyOf({ role: "new", region }));
    }
  }
  const [page] = repliesOf(round, "old", "page").values();
  const [doubted] = repliesOf(round, "old", "doubted").values();
  return {
    ...task,
    missing,
    absent,
    before: task.before ?? page?.previous ?? null,
    pointing: new Set([...task.pointing, ...reportsOf(round, "pointer").keys()]),
    latest: latestOf(task.latest, setsIn(round)),
    doubt: doubted === undefined ? task.doubt : { set: doubted.set, round: doubted.round },
  };
}

function sealed(task: Handover, round: Round, place: Place, helped: boolean): Move<Handover> {
  const { set, old, part } = task;
  const replies = repliesOf(round, "old", "page");
  // M17: after a lost majority, emptied objects answer too. So the handover waits for all pages, or it could miss the
  // survivors' votes.
  const waits = set.restart !== null && round.pending.some(({ role }) => role === "old");
  // M14: the new set inherits only once a majority points to it, so lookups find it before it chooses a value.
  const isFindable = isMajority(set.members, task.pointing);
  if (isMajority(old.members, replies.keys()) && !waits && isFindable) {
    const pages = [...replies.values()].map(({ page }) => page);
    const inherit = { type: "inherit", set: setDigest(set.members), page: mergePages(set, pages) } as const;
    const ask = present(task, askAll("new", set, inherit));
    return ask.length > 0 ? { task: { ...task, stage: "inherit" }, ask } : { task, result: resultOf(task) };
  }
  if (round.pending.length > 0) return { task };
  // M28: a set that was replaced never inherits. So one acceptor with the inherited log proves that this set stays.
  const isDoubted = [...repliesOf(round, "old", "doubted").values()].some((doubt) => doubt.set.epoch === set.epoch);
  if (isDoubted && regionsWith(task, ({ log }) => log === null).length > 0)
    return startHandingOver(set, place, part, true);
  // The old set may have deleted this part because the new set already has it. Then the next part is read.
  const next = part.kind === "decision" ? part : nextPart(task);
  if (next !== null && JSON.stringify(next) !== JSON.stringify(part)) return read(task, next, place);
  const [behind] = round.answers.flatMap(({ reply }) => (reply?.type === "inheriting" ? [reply.set] : []));
  if (next !== null && behind !== undefined && !helped) return { task, needs: behind };
  const damaged = round.answers.flatMap(({ role, region, reply }) =>
    role === "old" && reply?.type === "declined" ? [region] : [],
  );
  const maySalvage = place.skipsDamaged === true && part.kind === "decisions" && task.salvaged !== part.after;
  if (damaged.length > 0 && maySalvage) return read({ ...task, salvaged: part.after }, part, place);
  const failed = regionsOf(old).filter((region) => !replies.has(region));
  const absent = new Set([...task.absent, ...failed.map((region) => keyOf({ role: "old", region }))]);
  if (majorityHas(task, isComplete)) return finish(task, place);
  const result = resultOf({ ...task, absent });
  return { task, result: result.type === "stalled" && damaged.length > 0 ? { ...result, damaged } : result };
}

function inherited(task: Handover, round: Round, place: Place): Move<Handover> {
  const { set, part } = task;
  const answered = [...reportsOf(round, "new").keys()].filter((region) => task.missing.has(region));
  const isStored = isMajority(set.members, answered);
  if (part.kind === "decision" && isStored) return { task, result: { type: "done", set, waiting: [] } };
  // Until the log is inherited, clients' writes are blocked. So the next page then waits only for a majority.
  if (round.pending.length > 0 && (isOpen(task) || !isStored)) return { task };
  const next = part.kind === "decision" ? null : nextPart(task);
  if (next?.kind === "decisions" && hasRival(task, round, next.after)) return watch(task, next);
  if (next !== null) return read(task, next, place);
  if (round.pending.length > 0) return { task };
  return majorityHas(task, isComplete) ? finish(task, place) : { task, result: resultOf(task) };
}

/**
 * M21: whether another driver may be copying the decisions after `position`. Two drivers can each be first at some
 * acceptors. Only one acceptor's report counts, so that one of the two continues.
 */
function hasRival(task: Handover, round: Round, position: string): boolean {
  if (task.part.kind === "log") return task.isHelper === true && position !== BEFORE_DECISIONS;
  const reports = reportsOf(round, "new");
  const inOrder = regionsOf(task.set).map((region) => reports.get(region));
  return inOrder.find((report) => report?.missing.decisions === position)?.repeated === true;
}

/** Asks the new acceptors after a pause whether they still lack `part`. */
const watch = (task: Handover, part: Part): Move<Handover> => ({
  task: { ...task, stage: "watch", part },
  ask: present(task, askAll("new", task.set, { type: "inspect" })),
  pauseMs: limits.log.callMs,
});

function watched(task: Handover, round: Round, place: Place): Move<Handover> {
  if (round.pending.length > 0) return { task };
  const next = nextPart(task);
  if (next === null) return majorityHas(task, isComplete) ? finish(task, place) : { task, result: resultOf(task) };
  const hasAdvanced = JSON.stringify(next) !== JSON.stringify(task.part);
  return hasAdvanced ? watch(task, next) : read(task, next, place);
}

/** The first part that a new acceptor lacks. Until a majority has the log, only the most advanced majority counts. */
function nextPart(task: Handover): Part | null {
  const lacking = [...task.missing].filter(([region]) => !task.absent.has(keyOf({ role: "new", region })));
  const logs = lacking.map(([, { log }]) => log ?? Number.MAX_SAFE_INTEGER).toSorted((a, b) => b - a);
  const log = (isOpen(task) ? logs : logs.slice(0, majorityOf(task.set.members.length))).at(-1);
  if (log !== undefined && log < Number.MAX_SAFE_INTEGER) return { kind: "log", after: slot(log) };
  const [after] = lacking.flatMap(([, { decisions }]) => decisions ?? []).toSorted(compareSubjects);
  return after === undefined ? null : { kind: "decisions", after };
}

function read(task: Handover, part: Part, place: Place): Move<Handover> {
  const bounds = part.kind === "decisions" && part.after === task.salvaged && { bounds: salvageBounds() };
  const ask = present(task, askAll("old", task.old, { type: "seal", set: task.set, part, ...bounds }));
  if (ask.length > 0) return { task: { ...task, stage: "seal", part }, ask };
  return majorityHas(task, isComplete) ? finish(task, place) : { task, result: resultOf(task) };
}

/** Repeats the seals and pointers, whose answers were not all awaited, and deletes the old votes that M10 allows. */
function finish(task: Handover, place: Place): Move<Handover> {
  const { set, old, before } = task;
  const isInheritedByAll = regionsWith(task, isComplete).length === set.members.length;
  const ask = present(task, [
    ...pointers(task, place),
    ...askAll("old", old, { type: isInheritedByAll ? "discard" : "point", set }),
    ...(before === null ? [] : askAll("before", before, { type: "discard", set })),
  ]);
  return ask.length > 0 ? { task: { ...task, stage: "finish" }, ask } : { task, result: resultOf(task) };
}

function finished(task: Handover, round: Round): Move<Handover> {
  if (round.pending.length > 0) return { task };
  const { set, old, before } = task;
  const again = (role: "old" | "before", objects: SetObjects | null): readonly Ask[] => {
    const replies = repliesOf(round, role, "discarded");
    const asks = objects === null ? [] : askAll(role, objects, { type: "discard", set });
    return asks.filter(({ region }) => replies.get(region)?.more === true);
  };
  const ask = [...again("old", old), ...again("before", before)];
  return ask.length > 0 ? { task, ask } : { task, result: resultOf(task) };
}

function resultOf(task: Handover): DriverResult {
  const { set, old, latest, pointing, absent, doubt } = task;
  if (latest !== set) return { type: "superseded", set: latest };
  const complete = regionsWith(task, isComplete);
  const waiting = regionsOf(set).filter((region) => !complete.includes(region) || !pointing.has(region));
  if (isMajority(set.members, complete)) return { type: "done", set, waiting };
  const isAbsent = (region: string): boolean =>
    (["old", "new", "pointer"] as const).some((role) => absent.has(keyOf({ role, region })));
  const regions = [...new Set([...regionsOf(old), ...regionsOf(set)])].filter(isAbsent).toSorted();
  return { type: "stalled", regions, ...(doubt && { doubt }) };
}

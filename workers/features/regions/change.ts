/**
 * Moves a namespace to a new set of acceptors (Paxos voters). The proposed set is called a plan. This file has the new
 * replicas load the data, checks the plan, and runs the state machine of `src/paxos/change`. A request names the set
 * that it replaces, so repeating it never causes a second change (SPEC M25).
 */
import { limits } from "../../../src/support/limits.ts";
import { backOffMs } from "../../../src/support/timing/back-off.ts";
import { randomIdentity } from "../../../src/support/random.ts";
import { ballot } from "../../../src/paxos/ballot.ts";
import {
  startChoice,
  startHandover,
  startPlan,
  type DriverStep,
  type Place,
} from "../../../src/paxos/change/driver.ts";
import { describeRefusal, regionsOf } from "../../../src/paxos/change/task.ts";
import type { AcceptorSet } from "../../../src/paxos/membership.ts";
import { isSpent, pause, type RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { acceptorStatus } from "../../replica-client/objects.ts";
import { followSet, findSet } from "../decisions/acceptor-set/acceptors.ts";
import { placeOf, runDriver } from "../decisions/acceptor-set/driving.ts";
import { floorOf, highestRevision, loadReplicas, replicasBelow, tellReplicas } from "./replicas.ts";
import { survey } from "./survey.ts";

export interface ChangeRequest {
  readonly regions: readonly string[];
  /** The epoch (the number of past changes) of the set of acceptors to replace. */
  readonly epoch: number;
  /** An id that is the same in each repetition of the request. The plan's name begins with it. */
  readonly id: string;
  readonly allowSharedDataCentre: boolean;
  readonly skipDamaged?: boolean;
}

export interface Progress {
  /** `loading`: nothing is decided. `inheriting`: the new set is chosen, and copies data. Retry until `done`. */
  readonly state: "loading" | "inheriting" | "done";
  readonly set: AcceptorSet;
  readonly waitingFor: readonly string[];
  readonly revision: number;
  readonly warnings?: readonly string[];
}

/** The length of the suffix that follows the request's id in a plan's name, and makes each attempt's name unique. */
const attemptCharacters = 13;

/** @param epochs the plan's epoch minus the request's. Unless it is 1, the name ends with it: `u2`, `u3` and so on. */
function planName(context: RequestContext, { id }: ChangeRequest, epochs: number): string {
  const mark = epochs === 1 ? "" : `u${epochs}`;
  return id + randomIdentity(context.random).slice(0, attemptCharacters - mark.length) + mark;
}

/** M25: whether this request created the set. Ids can be reused, so the epochs must also differ as the name says. */
const isMadeBy = ({ plan, epoch }: AcceptorSet, request: ChangeRequest): boolean =>
  plan?.slice(0, -attemptCharacters) === request.id &&
  epoch - request.epoch === Number(/u(\d+)$/.exec(plan.slice(-attemptCharacters))?.[1] ?? 1);

const placeFor = (context: RequestContext, { skipDamaged = false }: ChangeRequest): Place => ({
  ...placeOf(context),
  skipsDamaged: skipDamaged,
});

const damageWarning = (regions: readonly string[]): string =>
  `the old acceptor in ${regions.join(", ")} has a damaged row, and too few others answer for it. Bring back a region that is down. If its data is lost, run the command again with --skip-damaged. A damaged decision then keeps its value only if another region has it`;

const refusal = (detail: string): Problem => new Problem("regions-refused", detail, { outcome: "not-applied" });
const undecided = (detail: string): Problem => new Problem("no-quorum", detail, { outcome: "unknown" });

/** @throws {Problem} if the change is refused, if another change has won, or if the acceptors have no majority. */
export async function changeRegions(context: RequestContext, request: ChangeRequest): Promise<Progress> {
  const until = context.now() + limits.regions.changeMs;
  const from = await currentSet(context, until);
  if (from.epoch !== request.epoch) return finish(context, request, from, until);
  const readiness = await loadReplicas(context, from, request.regions);
  if (readiness.type === "refused") throw refusal(readiness.detail);
  if (readiness.type === "loading") {
    const { regions: waitingFor, revision, warnings } = readiness;
    return { state: "loading", set: from, waitingFor, revision, warnings };
  }
  const wanted = { from, regions: request.regions, floor: readiness.floor, restart: null };
  // M27: if a chosen plan has lost its new acceptors, the loop replaces it with another plan.
  for (let lost: AcceptorSet | null = null; ;) {
    const plan = planName(context, request, (lost ?? from).epoch + 1 - from.epoch);
    const planned = await runDriver(
      context,
      startPlan(placeFor(context, request), { ...wanted, plan, ...(lost && { lost }) }),
      until,
    );
    if (planned.type === "superseded") return finish(context, request, planned.set, until);
    // After a lost plan, a failure is `unknown`: that plan may be this request's, and its acceptors may return.
    const failure = lost === null ? refusal : undecided;
    if (planned.type !== "prepared")
      throw failure(planned.type === "refused" ? describeRefusal(planned) : "the previous change is not complete");
    const fault = request.allowSharedDataCentre ? null : await dataCentreFault(context, planned.set);
    if (fault !== null) throw failure(fault);
    const { set, isLost } = await choose(context, planned.set, lost, until);
    if (!isLost) return finish(context, request, set, until);
    lost = set;
  }
}

/** Asks acceptors and replicas for the current set. Even an earlier attempt may have replaced the cached set. */
async function currentSet(context: RequestContext, until: number): Promise<AcceptorSet> {
  const known = await findSet(context, "lookup", until);
  if (known === null) throw refusal("nothing was ever written in this namespace, so it has no regions yet");
  const [{ set }] = await survey(context, async () => Promise.resolve());
  return set ?? known.current;
}

/** @returns why the plan is refused if a new acceptor is unreachable or shares a data centre, or null. */
async function dataCentreFault(context: RequestContext, set: AcceptorSet): Promise<string | null> {
  const located = await Promise.all(
    regionsOf(set).map(async (region) => ({ region, status: await acceptorStatus(context, region, set.plan) })),
  );
  for (const [dataCentre, sharing] of Map.groupBy(located, ({ status }) => status?.dataCentre)) {
    const names = sharing.map(({ region }) => region).join(", ");
    if (dataCentre === undefined) return describeRefusal({ type: "refused", why: "unreachable", regions: [names] });
    if (sharing.length < 2 || dataCentre === "local" || dataCentre === "unknown") continue;
    return `the new acceptors of ${names} share the data centre ${dataCentre}: choose regions that are farther apart`;
  }
  return null;
}

/** Has the old acceptors choose their successor, possibly another plan. `isLost`: it may have lost its majority. */
async function choose(
  context: RequestContext,
  prepared: AcceptorSet,
  lost: AcceptorSet | null,
  until: number,
): Promise<{ readonly set: AcceptorSet; readonly isLost: boolean }> {
  const proposer = randomIdentity(context.random);
  let silent: readonly string[] = [];
  for (let [attempt, round] = [1, 1]; context.now() < until && !isSpent(context); attempt += 1) {
    const winners: AcceptorSet[] = [];
    const watch = ({ chosen }: DriverStep): void => {
      if (chosen !== null) winners.push(chosen);
    };
    const first = startChoice(placeOf(context), prepared, ballot(round, proposer, proposer), lost);
    const result = await runDriver(context, first, until, watch);
    const winner = winners[0] ?? (result.type === "superseded" ? result.set : undefined);
    if (winner !== undefined) return { set: winner, isLost: false };
    if (result.type === "lost") return { set: result.successor, isLost: true };
    if (result.type === "stalled") silent = result.regions;
    round = 1 + (result.type === "contended" ? result.above.round : round);
    await pause(context, backOffMs(attempt, limits.log.askAgainMs, limits.log.backOffMaxMs, context.random));
  }
  throw undecided(`the current acceptors have not chosen a successor. These did not answer: ${silent.join(", ")}`);
}

/** Has the chosen `set` copy the old acceptors' votes, and reports the progress. `set` may be another request's. */
async function finish(
  context: RequestContext,
  request: ChangeRequest,
  set: AcceptorSet,
  until: number,
): Promise<Progress> {
  followSet(context, set);
  const result =
    set.epoch === 0 ? null : await runDriver(context, startHandover(placeFor(context, request), set), until);
  // M27: a later set that is not this set's successor has replaced it. Complete that later set instead.
  if (result?.type === "superseded" && result.set.previous?.plan !== set.plan)
    return finish(context, request, result.set, until);
  const [floor, statuses] = await Promise.all([floorOf(context, set), tellReplicas(context, set)]);
  const revision = highestRevision([...statuses.values()]);
  const stalled = result?.type === "stalled" ? result : null;
  // M28: while the old acceptors may still drop this set, this request's plan may replace it, so do not fail yet.
  if (!isMadeBy(set, request) && stalled?.doubt === undefined) {
    const { epoch } = request;
    const now = `the namespace is at epoch ${set.epoch}, in ${regionsOf(set).join(", ")}`;
    const detail = set.epoch < epoch ? `epoch ${epoch} does not exist: ${now}` : `another change came first: ${now}`;
    // This request may still have won: in an epoch between the two, or at acceptors that did not answer.
    const mayHaveWon = set.epoch > epoch + 1 || (set.epoch > epoch && stalled !== null);
    throw new Problem("regions-changed", detail, { outcome: mayHaveWon ? "unknown" : "not-applied" });
  }
  if (stalled !== null) {
    const warnings = stalled.damaged === undefined ? [] : [damageWarning(stalled.damaged)];
    return { state: "inheriting", set, waitingFor: stalled.regions, revision, warnings };
  }
  // Report `done` only when a majority of the new replicas has the data: the operator may shut the old regions down.
  const lacking = await replicasBelow(context, set, floor, statuses);
  if (lacking.length > 0) return { state: "inheriting", set, waitingFor: lacking, revision };
  return { state: "done", set, waitingFor: result?.type === "done" ? result.waiting : [], revision };
}

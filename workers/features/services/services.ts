/**
 * Operations on services for all APIs: looking up instances, and registering, renewing and removing them,
 * singly or many in one message to a replica. Each API converts its requests to registrations, and the results to its
 * own answers. Every change gets its own outcome (SPEC U1).
 */
import { assert } from "../../../src/support/assert.ts";
import { limits } from "../../../src/support/limits.ts";
import * as keys from "../../../src/services/keys.ts";
import type {
  CheckName,
  InstanceRef,
  Lookup,
  NodeName,
  NodeRegistration,
  Registration,
} from "../../../src/services/model.ts";
import { setMaintenance as maintenanceOf } from "../../../src/services/checks/states.ts";
import { deregister, removeNode, removeNodeCheck } from "../../../src/services/deregister.ts";
import { renew } from "../../../src/services/register.ts";
import type { Consistency, Query } from "../../../src/replica/messages.ts";
import type { Outcome } from "../../../src/store/shared/command.ts";
import { sizeOf } from "../../../src/store/shared/transaction.ts";
import { changeByReads, changeOne, lastAttempt, onlyResult, plainly } from "./changes.ts";
import type { Author, ServiceChange, Done, Result } from "./changes.ts";
import { ownerQueries, replacedIn, replacedLately, type Owned } from "./owners.ts";
import { prepare } from "./registering.ts";
import { readAll } from "./send-many.ts";
import { asPartialFailure, Problem } from "../../http/responses/problems.ts";
import { read, type Read } from "../../replica-client/reads.ts";
import type { RequestContext } from "../../context.ts";

export const lookUp = async (
  context: RequestContext,
  consistency: Consistency,
  lookup: Lookup,
): Promise<Read<"instances">> => read(context, consistency, { type: "instances", lookup }, "instances");

export type Task =
  | { readonly type: "register"; readonly registration: Registration }
  | ({ readonly type: "renew" } & Owned)
  | ({ readonly type: "deregister" } & Owned);

/**
 * Applies all tasks in one message to a replica, if they fit. This is normally one slot of the log.
 * @returns the result of each task, in order. @throws {Problem} if no replica answered at all.
 */
export async function applyTasks(
  context: RequestContext,
  tasks: readonly Task[],
  author?: Author,
): Promise<readonly Result[]> {
  return changeByReads(context, tasks, author, async (open, attempt) => {
    const requests = open.flatMap((task) =>
      task.type === "register" ? [{ node: task.registration.ref.node, registrations: [task.registration] }] : [],
    );
    const registrations = [...(await prepare(context, requests, attempt))];
    const [first] = registrations;
    if (first instanceof Problem && registrations.filter((one) => one instanceof Problem).length === open.length)
      throw first;
    const removed = open.filter((task) => task.type === "deregister");
    const removals = await removalsOf(context, removed, attempt === lastAttempt);
    const renewed = open.filter((task) => task.type === "renew");
    const replaced = await replacedLately(context, renewed);
    return open.map((task) => {
      if (task.type === "renew")
        return replaced.get(task) ?? { operation: renew(task.ref), problem: (outcome) => missing(outcome, task.ref) };
      const change = (task.type === "register" ? registrations : removals).shift();
      assert(change !== undefined, "every task has a change");
      return change;
    });
  });
}

/** `instance-not-found` if the outcome shows a missing instance: its lease is gone, or its transaction failed. */
export function missing(outcome: Outcome, { instance }: Pick<InstanceRef, "instance">): Problem | null {
  const gone =
    (outcome.type === "refused" && outcome.why === "lease-not-found") || (outcome.type === "txn" && !outcome.succeeded);
  return gone ? new Problem("instance-not-found", `the instance ${instance} does not exist`) : null;
}

/** True if a removal found its instance. */
export const existed = (outcome: Outcome): boolean => outcome.type === "txn" && outcome.succeeded;

/**
 * Builds the removals. Reads each instance's lease linearizably, because its keys name the checks to delete.
 * @param isLast on the last attempt, a removal applies even if the instance has changed. @throws {Problem} like `read`.
 */
async function removalsOf(
  context: RequestContext,
  tasks: readonly Extract<Task, { readonly type: "deregister" }>[],
  isLast: boolean,
): Promise<(ServiceChange | Problem)[]> {
  const most = 2 * limits.services.checksPerInstance;
  const leases = tasks.map(({ ref }): Query => ({ type: "lease", lease: keys.instanceLease(ref), keys: most }));
  const answers = await readAll(context, { type: "linearizable" }, [...leases, ...ownerQueries(tasks)]);
  const replaced = replacedIn(tasks, answers.slice(leases.length));

  // S31: the answers can have different revisions. With the oldest, a change after any of the reads refuses the removal.
  const revisions = answers.flatMap((answer) => (answer instanceof Problem ? [] : [answer.revision]));
  const readAt = isLast ? null : Math.min(...revisions);

  return tasks.map((task, at) => {
    const [refusal, answer] = [replaced.get(task), answers[at]];
    if (refusal !== undefined) return refusal;
    if (answer instanceof Problem) throw answer;
    assert(answer?.result.type === "lease", "a read is answered with its result");
    const named = answer.result.keys.map(keys.indexedCheck).filter((check) => check !== null);
    return { operation: deregister(task.ref, named, readAt), problem: changedSinceRead };
  });
}

const changedSinceRead = (outcome: Outcome): Problem | null =>
  outcome.type === "refused" && outcome.why === "key-not-found"
    ? new Problem("precondition-failed", "the instance has changed")
    : null;

/** @param reason null ends the maintenance. @throws {Problem} `instance-not-found`. */
export async function setMaintenance(
  context: RequestContext,
  ref: InstanceRef,
  reason: string | null,
  author?: Author,
): Promise<Done> {
  const operation = maintenanceOf(ref, reason);
  return changeOne(context, { operation, problem: (outcome) => missing(outcome, ref) }, author);
}

/** Writes a node, its checks and its instances as one command. All of it is applied, or nothing (SPEC V5). */
export const putNode = async (context: RequestContext, request: NodeRegistration, author?: Author): Promise<Done> =>
  onlyResult(await changeByReads(context, [request], author, async (open, attempt) => prepare(context, open, attempt)));

/**
 * Removes a node with its instances. This is one command, unless that would be too large: then the instances are
 * removed first, one by one (SPEC U2). @returns the number of removed instances.
 */
export async function deregisterNode(context: RequestContext, node: NodeName): Promise<number> {
  let removed = 0;
  try {
    for (;;) {
      const { result, revision } = await read(context, { type: "linearizable" }, { type: "node", node }, "node");
      const { instances } = result;
      const all = removeNode(node, instances, revision);
      if (!result.more && sizeOf(all.transaction).parts <= limits.services.nodeRemovalParts) {
        const { outcome } = await changeOne(context, plainly(all));
        if (existed(outcome)) return removed + instances.length;
        continue;
      }
      const results = await applyTasks(
        context,
        instances.map((ref) => ({ type: "deregister", ref })),
      );
      const failed = results.find((one) => one.type === "problem");
      removed += results.filter((one) => one.type === "done").length;
      if (failed !== undefined) throw failed.problem;
    }
  } catch (error) {
    throw removed === 0 ? error : asPartialFailure(error);
  }
}

export const deregisterNodeCheck = async (context: RequestContext, node: NodeName, check: CheckName): Promise<Done> =>
  changeOne(context, plainly(removeNodeCheck(node, check)));

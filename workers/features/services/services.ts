/**
 * The operations on services that Synod's own API and Consul's share: looking up, registering, renewing and removing
 * instances. Each API converts its requests to these calls, and the results to its own responses.
 *
 * A lookup is one read. A change is harder, because the store knows only keys and leases. So the gateway reads the
 * instance's keys, and computes a command that applies only if they are unchanged. `applyTasks` does that for many
 * instances at once, and each gets its own outcome (SPEC U1).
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

/** Asks a replica for the instances of a service. `findInstances` in `src/services/lookup.ts` answers there. */
export const lookUp = async (
  context: RequestContext,
  consistency: Consistency,
  lookup: Lookup,
): Promise<Read<"instances">> => read(context, consistency, { type: "instances", lookup }, "instances");

/** One change of one instance that a client has asked for. */
export type Task =
  | { readonly type: "register"; readonly registration: Registration }
  | ({ readonly type: "renew" } & Owned)
  | ({ readonly type: "deregister" } & Owned);

type TaskOf<Type extends Task["type"]> = Extract<Task, { readonly type: Type }>;

/** The draft for a task: the change to send to a replica, or the reason why the task is refused. */
type Draft = ServiceChange | Problem;
type DraftedTask = readonly [task: Task, draft: Draft];

/**
 * Applies all tasks in one message to a replica, if they fit. This is normally one slot of the log.
 *
 * Each attempt reads what is stored, drafts a change for each task, and sends the changes. If another client changes an
 * instance in between, that task fails, and `changeByReads` gives it to the next attempt.
 * @returns the result of each task, in order. @throws {Problem} if no replica answered at all.
 */
export async function applyTasks(
  context: RequestContext,
  tasks: readonly Task[],
  author?: Author,
): Promise<readonly Result[]> {
  return changeByReads(context, tasks, author, (unfinished, attempt) => draftChanges(context, unfinished, attempt));
}

/**
 * Drafts the changes kind by kind, so that all tasks of a kind share their reads. @returns each task's draft, in order.
 */
async function draftChanges(
  context: RequestContext,
  tasks: readonly Task[],
  attempt: number,
): Promise<readonly Draft[]> {
  const toRegister = tasks.filter((task) => task.type === "register");
  const registrations = withDrafts(toRegister, await prepare(context, toRegister.map(asNodeRegistration), attempt));

  // If every task is refused already, the request fails as a whole, and not with the same problem for each task.
  const refusals = registrations.map(([, draft]) => draft).filter((draft) => draft instanceof Problem);
  const [firstRefusal] = refusals;
  if (firstRefusal !== undefined && refusals.length === tasks.length) throw firstRefusal;

  const toRemove = tasks.filter((task) => task.type === "deregister");
  const removals = await draftRemovals(context, toRemove, attempt);

  // A process may not renew an instance that another process has registered since (S15).
  const toRenew = tasks.filter((task) => task.type === "renew");
  const refusalsForOwner = await replacedLately(context, toRenew);
  const renewals = toRenew.map((task): DraftedTask => [task, refusalsForOwner.get(task) ?? renewalOf(task.ref)]);

  const drafts = new Map([...registrations, ...removals, ...renewals]);
  return tasks.map((task) => {
    const draft = drafts.get(task);
    assert(draft !== undefined, "every task has a draft");
    return draft;
  });
}

function asNodeRegistration({ registration }: TaskOf<"register">): NodeRegistration {
  return { node: registration.ref.node, registrations: [registration] };
}

/** @param drafts one for each task, in the same order. */
function withDrafts(tasks: readonly Task[], drafts: readonly Draft[]): readonly DraftedTask[] {
  return tasks.map((task, at) => {
    const draft = drafts[at];
    assert(draft !== undefined, "every registration has a draft");
    return [task, draft];
  });
}

function renewalOf(ref: InstanceRef): ServiceChange {
  return { operation: renew(ref), problem: (outcome) => missing(outcome, ref) };
}

/** `instance-not-found` if the outcome shows a missing instance: its lease is gone, or its transaction failed. */
export function missing(outcome: Outcome, { instance }: Pick<InstanceRef, "instance">): Problem | null {
  const gone =
    (outcome.type === "refused" && outcome.why === "lease-not-found") || (outcome.type === "txn" && !outcome.succeeded);
  return gone ? new Problem("instance-not-found", `the instance ${instance} does not exist`) : null;
}

/** True if a removal found its instance. */
export const existed = (outcome: Outcome): boolean => outcome.type === "txn" && outcome.succeeded;

/** Each check can have two keys under its instance's lease: its state, and its entry in the index of check names. */
const keysPerLease = 2 * limits.services.checksPerInstance;

/**
 * A removal must also delete the instance's entries in the index of check names. They are keys of the instance's lease,
 * so this reads each lease, together with the instance's owner. @throws {Problem} like `read`.
 */
async function draftRemovals(
  context: RequestContext,
  tasks: readonly TaskOf<"deregister">[],
  attempt: number,
): Promise<readonly DraftedTask[]> {
  const leaseQueries = tasks.map(({ ref }): Query => ({
    type: "lease",
    lease: keys.instanceLease(ref),
    keys: keysPerLease,
  }));
  const answers = await readAll(context, { type: "linearizable" }, [...leaseQueries, ...ownerQueries(tasks)]);

  // A process may not remove an instance that another process has registered since (S15).
  const ownerAnswers = answers.slice(leaseQueries.length);
  const refusalsForOwner = replacedIn(tasks, ownerAnswers);

  // A removal is refused if its instance has changed after any of these reads, so the oldest revision counts (S31).
  // The last attempt has no such condition. Otherwise an instance that keeps changing could never be removed.
  const revisions = answers.flatMap((answer) => (answer instanceof Problem ? [] : [answer.revision]));
  const unchangedSince = attempt === lastAttempt ? null : Math.min(...revisions);

  return tasks.map((task, at): DraftedTask => {
    const refusal = refusalsForOwner.get(task);
    if (refusal !== undefined) return [task, refusal];

    const leaseAnswer = answers[at];
    if (leaseAnswer instanceof Problem) throw leaseAnswer;
    assert(leaseAnswer?.result.type === "lease", "a read is answered with its result");

    const indexedChecks = leaseAnswer.result.keys.map(keys.indexedCheck).filter((check) => check !== null);
    const operation = deregister(task.ref, indexedChecks, unchangedSince);
    return [task, { operation, problem: changedSinceRead }];
  });
}

/**
 * A removal whose instance has changed makes itself fail, by using a key that never exists (`refuseUnless`). So the
 * store reports `key-not-found`. `precondition-failed` then leads to another attempt.
 */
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
export async function putNode(context: RequestContext, request: NodeRegistration, author?: Author): Promise<Done> {
  const results = await changeByReads(context, [request], author, async (unfinished, attempt) =>
    prepare(context, unfinished, attempt),
  );
  return onlyResult(results);
}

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
      const removal = removeNode(node, instances, revision);
      const fitsOneCommand = !result.more && sizeOf(removal.transaction).parts <= limits.services.nodeRemovalParts;
      if (fitsOneCommand) {
        // The removal fails if the node's index of check names has grown since the read. The new check may belong to
        // an instance that the read has missed, so the loop then reads again.
        const { outcome } = await changeOne(context, plainly(removal));
        const isRemoved = outcome.type === "txn" && outcome.succeeded;
        if (isRemoved) return removed + instances.length;
        continue;
      }

      const tasks = instances.map((ref): Task => ({ type: "deregister", ref }));
      const results = await applyTasks(context, tasks);
      removed += results.filter((one) => one.type === "done").length;
      const failed = results.find((one) => one.type === "problem");
      if (failed !== undefined) throw failed.problem;
    }
  } catch (error) {
    throw removed === 0 ? error : asPartialFailure(error);
  }
}

export const deregisterNodeCheck = async (context: RequestContext, node: NodeName, check: CheckName): Promise<Done> =>
  changeOne(context, plainly(removeNodeCheck(node, check)));

/**
 * Operations of the service registry for all APIs: looking up instances, and registering, renewing and removing them,
 * singly or many in one message to a replica. Each API converts its requests to registrations, and the results to its
 * own answers. Every change gets its own outcome (SPEC U1).
 */
import { assert } from "../../src/support/assert.ts";
import type { Revision } from "../../src/support/brand.ts";
import { limits } from "../../src/support/limits.ts";
import * as keys from "../../src/registry/keys.ts";
import type {
  CheckName,
  CheckState,
  InstanceName,
  InstancePlace,
  InstanceView,
  Lookup,
  NodeCheck,
  NodeName,
  NodeRecord,
  Registration,
} from "../../src/registry/model.ts";
import { asRegistered } from "../../src/registry/probes.ts";
import * as operations from "../../src/registry/register.ts";
import type { Consistency, ReadRequest, RegistryResult } from "../../src/replica/messages.ts";
import type { Outcome } from "../../src/store/command.ts";
import { startOf } from "../../src/store/events.ts";
import { sizeOf } from "../../src/store/transaction.ts";
import type { Compare, KeyRange } from "../../src/store/transaction.ts";
import { anybody, changeAll, changeOne, plainly } from "./changes.ts";
import type { Author, Change, Result } from "./changes.ts";
import { withEarlier } from "./earlier.ts";
import { announce, disappeared, requireCheckers, withUncalled } from "./checkers.ts";
import { inMessages, notWritten } from "./messages.ts";
import { stepIdentity } from "../http/identity.ts";
import { afterAnother, Problem, withOutcome } from "../http/problems.ts";
import { wasApplied } from "../replicas/earlier-attempts.ts";
import { read } from "../replicas/reads.ts";
import type { Read } from "../replicas/reads.ts";
import type { RequestContext } from "../context.ts";
import { readEvents } from "../replicas/watching.ts";

// --- reading ---

export const lookUp = async (
  context: RequestContext,
  consistency: Consistency,
  lookup: Lookup,
): Promise<Read<"instances">> => read(context, consistency, { type: "instances", lookup }, "instances");

export { wholeService } from "../../src/registry/lookup.ts";

type Query = Extract<ReadRequest["query"], { readonly type: RegistryResult["type"] }>;

/**
 * Asks the nearest replica first. If it does not find the record, a linearizable read follows, because another replica
 * may have applied the registration first.
 */
async function find<Type extends RegistryResult["type"]>(
  context: RequestContext,
  query: Query & { readonly type: Type },
  isFound: (result: Extract<RegistryResult, { readonly type: Type }>) => boolean,
): Promise<Read<Type>> {
  const near = await read(context, { type: "local", maxAgeMs: limits.lookupStaleMs }, query, query.type);
  if (isFound(near.result as never)) return near as Read<Type>;
  return (await read(context, { type: "linearizable" }, query, query.type)) as Read<Type>;
}

/** Finds an instance for which `holds` returns true. A local result for which it does not is read again. */
async function instanceWith(
  context: RequestContext,
  node: NodeName,
  instance: InstanceName,
  holds: (found: InstanceView) => boolean,
): Promise<InstanceView | null> {
  const query = { type: "instance", node, instance } as const;
  const { result } = await find(context, query, (found) => found.instance !== null && holds(found.instance));
  return result.instance;
}

/**
 * Waits for a change in any of these ranges after a revision.
 * @returns the revision of the change, or null if there was none in time or the client has disconnected.
 */
export async function waitForChange(
  context: RequestContext,
  ranges: readonly KeyRange[],
  since: Revision,
  waitMs: number,
  signal?: AbortSignal,
): Promise<Revision | null> {
  const [range, ...also] = ranges;
  assert(range !== undefined, "who waits, waits for something");
  const kinds = { puts: true, deletes: true, previous: false };
  const followed = { range, ...(also.length === 0 ? {} : { also }), ...kinds };
  const until = context.now() + waitMs;
  for (let from = startOf(since + 1); ;) {
    const left = until - context.now();
    if (left <= 0 || signal?.aborted === true) return null;
    try {
      const { events, next } = await readEvents(context, followed, from, Math.min(left, limits.watchWaitMs), 1);
      const [event] = events;
      if (event !== undefined) return event.entry.modRevision;
      from = next;
    } catch (error) {
      // If the history was compacted, the caller reads the current state.
      if (error instanceof Problem && error.code === "revision-compacted") return from.revision;
      throw error;
    }
  }
}

// --- changing ---

export type { Author, Result } from "./changes.ts";

export type Task =
  | { readonly type: "register"; readonly registration: Registration }
  | { readonly type: "renew"; readonly place: InstancePlace }
  /** `onlyIf`: conditions for the removal. The outcome states whether they held. */
  | { readonly type: "deregister"; readonly place: InstancePlace; readonly onlyIf?: readonly Compare[] }
  /** The same by a Checker. */
  | { readonly type: "remove-dead"; readonly place: InstancePlace; readonly onlyIf: readonly Compare[] };

/**
 * Applies all tasks in one message to a replica, if they fit. This is normally one slot of the log.
 * @returns the result of each task, in order. @throws {Problem} if no replica answered at all.
 */
export async function carryOutAll(
  context: RequestContext,
  tasks: readonly Task[],
  author: Author = anybody(context),
): Promise<readonly Result[]> {
  const asked = tasks.map((task) => (task.type === "register" ? task.registration : null));
  const registrations = await announce(context, await withEarlier(context, asked));
  const announced = tasks.map((task, index): Task | Problem => {
    const registration = registrations[index] ?? null;
    if (registration instanceof Problem) return registration;
    return registration === null ? task : { type: "register", registration };
  });
  const [first] = announced;
  if (first instanceof Problem && announced.every((one) => one instanceof Problem)) throw first;
  const named = await namedChecks(context, tasks);
  const results = await changeAll(
    context,
    announced.map((task, index) => (task instanceof Problem ? task : changeOf(task, named.get(index) ?? []))),
    author,
  );
  return results.map((result, index) => {
    const registration = registrations[index] ?? null;
    if (result.type === "problem" || registration === null || registration instanceof Problem) return result;
    return { ...result, record: registration.record };
  });
}

function changeOf(task: Task, named: readonly CheckName[]): Change {
  switch (task.type) {
    case "register":
      return {
        operation: operations.register(task.registration),
        problem: ({ type }) => (type === "condition-failed" ? disappeared(task.registration) : null),
      };
    case "renew":
      return { operation: operations.renew(task.place), problem: (outcome) => missing(outcome, task.place) };
    case "deregister":
      return plainly(operations.deregister(task.place, named, task.onlyIf));
    case "remove-dead":
      return plainly(operations.removeDead(task.place, named, task.onlyIf));
  }
}

/** An instance that does not exist has no lease, and its transaction fails. */
function missing(outcome: Outcome, { instance }: Pick<InstancePlace, "instance">): Problem | null {
  const gone =
    (outcome.type === "refused" && outcome.why === "lease-not-found") || (outcome.type === "txn" && !outcome.succeeded);
  return gone ? new Problem("instance-not-found", `the instance ${instance} does not exist`) : null;
}

export const registerAll = async (context: RequestContext, registrations: readonly Registration[], author?: Author) =>
  carryOutAll(
    context,
    registrations.map((registration) => ({ type: "register", registration })),
    author,
  );

/** True if a removal found its instance. */
export const existed = (outcome: Outcome): boolean => outcome.type === "txn" && outcome.succeeded;

/**
 * The indexed checks of the instances to be removed. Their index entries must be removed, too. This requires a
 * linearizable read. A replica that is behind would miss some entries, and they would remain under a lease that may
 * never end.
 * @throws {Problem} if no replica could answer.
 */
async function namedChecks(
  context: RequestContext,
  tasks: readonly Task[],
): Promise<ReadonlyMap<number, readonly CheckName[]>> {
  const removed = tasks.flatMap((task, index) =>
    task.type === "deregister" || task.type === "remove-dead" ? [{ index, place: task.place }] : [],
  );
  if (removed.length === 0) return new Map();
  const most = 2 * limits.checksPerInstance;
  const reads = removed.map(({ place }): ReadRequest => {
    const query = { type: "lease", lease: keys.instanceLease(place), keys: most } as const;
    return { type: "read", consistency: { type: "linearizable" }, query };
  });
  const parts = await inMessages(context, reads);
  return new Map(
    removed.map(({ index }, at) => {
      const part = parts[at];
      if (part?.type === "problem") {
        throw notWritten(part.problem);
      }
      const found = part?.reply.type === "result" ? part.reply.result : null;
      const stored = found?.type === "lease" ? found.keys : [];
      return [index, stored.map(keys.indexedCheck).filter((check) => check !== null)];
    }),
  );
}

/** A check's name on its node. With `of`, it must belong to this instance. */
export interface CheckAddress {
  readonly node: NodeName;
  readonly check: CheckName;
  readonly of?: InstancePlace;
}

type Kind = ReturnType<typeof asRegistered>["kind"];
/** The kinds that clients may set. */
const settable: readonly Kind[] = ["ttl", "plain"];

/**
 * Sets the state of a check, as it is registered when the command is applied (SPEC S8). @param kinds the kinds that the caller
 * may set.
 * @throws {Problem} `check-not-found`, `check-not-settable`.
 */
export async function setCheck(
  context: RequestContext,
  address: CheckAddress,
  state: CheckState,
  author: Author = anybody(context),
  kinds: readonly Kind[] = settable,
): Promise<Extract<Result, { type: "done" }>> {
  const identity = await author.identify(0);
  // A refusal would use up the client's sequence number. So such a request is sent only once, after a linearizable read.
  const isOrdered = identity.order !== undefined;
  const identityOf = (attempt: number) =>
    attempt === 0 || isOrdered ? identity : stepIdentity(identity, "retry", attempt);
  /** The check may have been removed after an earlier request under the same key had set it. */
  const refuse = async (error: unknown): Promise<never> => {
    if (!(error instanceof Problem) || !goneCodes.includes(error.code)) throw error;
    for (let attempt = 0; attempt <= lastAttempt; attempt += 1) {
      if (await wasApplied(context, identityOf(attempt))) throw withOutcome(error, "applied");
    }
    throw error;
  };
  for (let attempt = isOrdered ? lastAttempt : 0; ; attempt += 1) {
    const { instance, definition } = await findCheck(context, address, kinds, attempt === 0).catch(refuse);
    const { kind } = asRegistered(definition);
    if (!kinds.includes(kind)) {
      const detail = `the check ${definition.check} is of kind ${kind}; only ${kinds.join(" and ")} can be set`;
      return refuse(new Problem("check-not-settable", detail));
    }
    const own = { ...author, identify: () => identityOf(attempt) };
    if (instance === null) {
      return changeOne(context, plainly(operations.setNodeState(address.node, definition, state)), own);
    }
    const onlyIf = attempt === lastAttempt ? [] : [operations.isRegisteredAs(instance, instance.modRevision)];
    const operation = operations.setState(instance, instance, definition, state, onlyIf);
    const change: Change = { operation, problem: (outcome) => missing(outcome, instance) };
    const [result] = await changeAll(context, [change], own);
    assert(result !== undefined, "one change has one result");
    if (result.type === "done") return result;
    // A near replica was behind, or the registration has changed in the meantime.
    if (attempt === lastAttempt || !outdatedCodes.includes(result.problem.code)) throw result.problem;
  }
}

/** The number of the attempt that does not depend on the registration that was read. */
const lastAttempt = 2;
const goneCodes: readonly string[] = ["instance-not-found", "check-not-found", "check-not-settable"];
const outdatedCodes: readonly string[] = ["key-not-found", "instance-not-found"];

/**
 * @param kinds expected kinds. A near replica that knows the check as another kind may be behind, so it is not trusted.
 * @param near whether to ask the nearest replica first.
 */
async function findCheck(
  context: RequestContext,
  { node, check, of }: CheckAddress,
  kinds: readonly Kind[],
  near: boolean,
): Promise<{ readonly instance: InstanceView | null; readonly definition: InstanceView["checks"][number] }> {
  const isExpected = (one: InstanceView["checks"][number] | undefined): boolean =>
    near && one !== undefined && kinds.includes(asRegistered(one).kind);
  if (of !== undefined) {
    const isMeant = (one: InstanceView): boolean => one.service === of.service;
    const own = (one: InstanceView) => one.checks.find((each) => each.check === check);
    const found = await instanceWith(context, node, of.instance, (one) => isMeant(one) && isExpected(own(one)));
    if (found === null || !isMeant(found)) {
      throw new Problem("instance-not-found", `the service ${of.service} has no instance ${of.instance}`);
    }
    const definition = own(found);
    if (definition !== undefined) return { instance: found, definition };
  } else {
    const { result } = await find(context, { type: "check", node, check }, (found) =>
      isExpected(found.check?.view.definition),
    );
    if (result.check !== null) return { instance: result.instance, definition: result.check.view.definition };
  }
  throw new Problem("check-not-found", `the check ${check} does not exist`);
}

/** @param reason null ends the maintenance. @throws {Problem} `instance-not-found`. */
export async function setMaintenance(
  context: RequestContext,
  place: InstancePlace,
  reason: string | null,
  author: Author = anybody(context),
): Promise<Extract<Result, { type: "done" }>> {
  const operation = operations.setMaintenance(place, reason);
  return changeOne(context, { operation, problem: (outcome) => missing(outcome, place) }, author);
}

// --- nodes ---

/** Parts of a node that are written together. */
interface NodeEntry {
  readonly node: NodeName;
  readonly record?: NodeRecord | null;
  /** The node's own checks. */
  readonly checks?: readonly NodeCheck[];
  readonly registrations?: readonly Registration[];
}

/** Writes a node, its checks and its instances as one command. All of it is applied, or nothing (SPEC V5). */
export async function putNode(
  context: RequestContext,
  { node, record = null, checks = [], registrations = [] }: NodeEntry,
  author: Author = anybody(context),
): Promise<Extract<Result, { type: "done" }>> {
  await requireCheckers(
    context,
    checks.map(({ definition }) => ({ region: null, definition })),
  );
  const announced = await announce(context, await withEarlier(context, registrations));
  const accepted = announced.map((one) => {
    if (one instanceof Problem) throw one;
    assert(one !== null, "every registration is announced");
    return one;
  });
  const own = [
    ...(record === null ? [] : [operations.putNode(record)]),
    ...checks.flatMap((check) => operations.putNodeCheck(node, withUncalled(context.config, check))),
  ];
  return changeOne(context, plainly(operations.registerAll(accepted, own)), author);
}

/**
 * Removes a node with its instances. This is one command, unless that would be too large: then the instances are
 * removed first, one by one (SPEC U2). @returns the number of removed instances.
 */
export async function deregisterNode(
  context: RequestContext,
  node: NodeName,
  author: Author = anybody(context),
): Promise<number> {
  let removed = 0;
  try {
    for (;;) {
      const { result } = await read(context, { type: "linearizable" }, { type: "node", node }, "node");
      const { instances } = result;
      const tasks = instances.map((place): Task => ({ type: "deregister", place }));
      const named = await namedChecks(context, tasks);
      const all = operations.removeNode(
        node,
        instances.map((place, index) => operations.deregister(place, named.get(index) ?? [])),
      );
      if (!result.more && sizeOf(all.transaction).parts <= limits.nodeRemovalParts) {
        await changeOne(context, plainly(all), author);
        return removed + instances.length;
      }
      const results = await carryOutAll(context, tasks);
      const failed = results.find((one) => one.type === "problem");
      removed += results.filter((one) => one.type === "done").length;
      if (failed !== undefined) throw failed.problem;
    }
  } catch (error) {
    throw removed === 0 ? error : afterAnother(error);
  }
}

export const deregisterNodeCheck = async (
  context: RequestContext,
  node: NodeName,
  check: CheckName,
  author: Author = anybody(context),
) => changeOne(context, plainly(operations.removeNodeCheck(node, check)), author);

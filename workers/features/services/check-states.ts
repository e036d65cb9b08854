/** Sets the states of health checks that clients report. A state applies only to its registration (SPEC S8). */
import { assert } from "../../../src/support/assert.ts";
import { limits } from "../../../src/support/limits.ts";
import { instanceKey } from "../../../src/services/keys.ts";
import type { CheckDefinition, CheckName, CheckState, InstanceRef, NodeName } from "../../../src/services/model.ts";
import { asRegistered } from "../../../src/services/checks/probes.ts";
import {
  isRegisteredAs,
  setNodeStateIfUnchanged,
  setState,
  setStateOfSameCheck,
  type Registered,
} from "../../../src/services/checks/states.ts";
import { decodeInstance } from "../../../src/services/records.ts";
import { toRenew } from "../../../src/tokens/needs.ts";
import type { Consistency } from "../../../src/replica/messages.ts";
import type { RequestContext } from "../../context.ts";
import { stepIdentity } from "../../http/identity.ts";
import { Problem, withOutcome } from "../../http/responses/problems.ts";
import { wasApplied } from "../../replica-client/writes.ts";
import { read } from "../../replica-client/reads.ts";
import { anonymousAuthor, changeAll, plainly, type Author, type ServiceChange, type Done } from "./changes.ts";
import { missing } from "./services.ts";
import { requirePermissions, isUnconfirmed } from "../../http/permissions/permit.ts";
import { onStored } from "./permissions.ts";
import { asFailureOfWrite } from "./staleness.ts";
import { renewUnchangedCheck } from "./unchanged.ts";

/** A check's name on its node. With `of`, it must belong to this instance. */
export interface CheckAddress {
  readonly node: NodeName;
  readonly check: CheckName;
  readonly of?: InstanceRef;
}

/** The number of the last attempt. It accepts a changed registration if the check keeps its kind and target. */
const lastAttempt = 2;

type Kind = ReturnType<typeof asRegistered>["kind"];
const settable: readonly Kind[] = ["ttl", "plain"];

/**
 * Sets the state of a check, as the check is registered when the command is applied (SPEC S8).
 * @param kinds the kinds of checks that the caller may set. @throws {Problem} `check-not-found`, `check-not-settable`.
 */
export async function setCheck(
  context: RequestContext,
  address: CheckAddress,
  state: CheckState,
  author: Author = anonymousAuthor(context),
  kinds: readonly Kind[] = settable,
): Promise<Done> {
  const identity = await author.identify(0);
  // A refused attempt would use up a client's `Synod-Sequence` number. So such a request skips to the last attempt.
  const isOrdered = identity.order !== undefined;
  const identityOf = (attempt: number) =>
    attempt === 0 || isOrdered ? identity : stepIdentity(identity, "retry", attempt);
  /** Throws the error. Its outcome is `applied` if an earlier try of this request set the check before its removal. */
  const refuse = async (error: unknown): Promise<never> => {
    if (!(error instanceof Problem) || !goneCodes.includes(error.code)) throw error;
    for (let attempt = 0; attempt <= lastAttempt; attempt += 1) {
      if (await wasApplied(context, identityOf(attempt))) throw withOutcome(error, "applied");
    }
    throw error;
  };
  for (let attempt = isOrdered ? lastAttempt : 0; ; attempt += 1) {
    const { instance, definition, index } = await findCheck(context, address, kinds, attempt === 0).catch(refuse);
    requirePermissions(context, [toRenew(onStored(context, "services:write", instance?.service ?? null))]);
    const { kind } = asRegistered(definition);
    if (!kinds.includes(kind)) {
      const detail = `the check ${definition.check} is of kind ${kind}; only ${kinds.join(" and ")} can be set`;
      return refuse(new Problem("check-not-settable", detail));
    }
    if (isUnconfirmed(context)) {
      return renewUnchangedCheck(context, { node: address.node, instance, definition, state }, author);
    }

    const own = { ...author, identify: () => identityOf(attempt) };
    const change =
      instance === null
        ? plainly(setNodeStateIfUnchanged(address.node, definition, state, index))
        : changeOf(instance, definition, state, attempt);
    const [result] = await changeAll(context, [change], own);
    assert(result !== undefined, "one change has one result");
    if (result.type === "done") return result;
    // If the whole instance is gone, this read throws `instance-not-found` instead.
    if (result.problem.code === "check-not-found") await findCheck(context, address, kinds, false).catch(unlessGone);
    // Try again only if the nearest replica was behind, or the registration has changed since the read.
    if (!outdatedCodes.includes(result.problem.code)) throw result.problem;
    if (attempt === lastAttempt) throw instance === null ? replaced(definition.check) : result.problem;
  }
}

function changeOf(
  instance: Registered,
  definition: CheckDefinition,
  state: CheckState,
  attempt: number,
): ServiceChange {
  const operation =
    attempt === lastAttempt
      ? setStateOfSameCheck(instance, definition, state)
      : setState(instance, definition, state, [isRegisteredAs(instance)]);
  return {
    operation,
    problem: (outcome) =>
      outcome.type === "condition-failed" ? replaced(definition.check) : missing(outcome, instance),
  };
}

const replaced = (check: CheckName): Problem =>
  new Problem("check-not-found", `the check ${check} was removed or replaced before this result was applied`);

function unlessGone(error: unknown): void {
  if (!(error instanceof Problem) || error.code === "instance-not-found") throw error;
}

const goneCodes: readonly string[] = ["instance-not-found", "check-not-found", "check-not-settable"];
const outdatedCodes: readonly string[] = ["key-not-found", "instance-not-found"];

/** `index` is a revision at which the check had this definition. */
type Found = Readonly<{ instance: Registered | null; definition: CheckDefinition; index: number }>;

/**
 * Reads the check at the nearest replica, which may be behind. If that finds no check of one of `kinds`, reads again
 * linearizably. @param near false forces the linearizable read.
 */
async function findCheck(
  context: RequestContext,
  address: CheckAddress,
  kinds: readonly Kind[],
  near: boolean,
): Promise<Found> {
  const local = await readCheck(context, address, { type: "local", maxAgeMs: limits.services.lookupStaleMs }).catch(
    (error: unknown) => {
      throw asFailureOfWrite(error);
    },
  );
  if (near && !(local instanceof Problem) && kinds.includes(asRegistered(local.definition).kind)) return local;
  const found = await readCheck(context, address, { type: "linearizable" });
  if (found instanceof Problem) throw found;
  return found;
}

async function readCheck(context: RequestContext, address: CheckAddress, level: Consistency): Promise<Found | Problem> {
  const { node, check, of } = address;
  if (of === undefined) {
    const {
      check: found,
      instance,
      index,
    } = (await read(context, level, { type: "check", node, check }, "check")).result;
    if (found !== null) return { instance, definition: found.view.definition, index };
  } else {
    // Read only the instance's key. A lookup would also find the service's last change, which is slow if it is large.
    const { entry } = (await read(context, level, { type: "get", key: instanceKey(of) }, "entry")).result;
    const record = entry === null ? null : decodeInstance(entry.value);
    if (entry === null || record === null) {
      return new Problem("instance-not-found", `the service ${of.service} has no instance ${of.instance}`);
    }
    const instance = { ...of, ...record, modRevision: entry.modRevision };
    const definition = record.checks.find((each) => each.check === check);
    if (definition !== undefined) return { instance, definition, index: entry.modRevision };
  }
  return new Problem("check-not-found", `the check ${check} does not exist`);
}

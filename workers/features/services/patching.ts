/**
 * Changes some fields of an instance (SPEC S36). Each attempt reads the record, merges the patch into it, and registers
 * the result on the condition that the record is unchanged. So the log needs no command of its own for a patch.
 */
import { awaitingState } from "../../../src/services/checks/probes.ts";
import { instanceKey } from "../../../src/services/keys.ts";
import type { CheckState, InstanceRef, Registration } from "../../../src/services/model.ts";
import { patched, type InstancePatch } from "../../../src/services/patch.ts";
import { decodeStored } from "../../../src/services/records.ts";
import { isRejected } from "../../../src/services/validation.ts";
import type { RequestContext } from "../../context.ts";
import { invalid } from "../../http/bodies/fields.ts";
import { isUnconfirmed, may, requirePermissions, unconfirmedRefusal } from "../../http/permissions/permit.ts";
import { Problem } from "../../http/responses/problems.ts";
import { changeByReads, onlyResult, type Author, type Done } from "./changes.ts";
import { allowedIn } from "./checkers.ts";
import { isTakenOver, onlyIfOwn, ownedBy, takenOver, type Owner } from "./owners.ts";
import { needsOfRegistering, onService } from "./permissions.ts";
import { prepare } from "./registering.ts";
import { StoredKeys } from "./stored-keys.ts";
import { renewUnchangedInstance } from "./unchanged.ts";

export interface PatchRequest {
  readonly ref: InstanceRef;
  readonly patch: InstancePatch;
  /** The first states that the request names for its checks. */
  readonly initial: Readonly<Record<string, CheckState>>;
  /** The process that sends the request, if it has named itself. Only its patch renews the instance. */
  readonly owner: Owner | undefined;
}

/** @throws {Problem} */
export async function patchInstance(context: RequestContext, request: PatchRequest, author: Author): Promise<Done> {
  if (isUnconfirmed(context)) {
    if (request.owner === undefined) throw unconfirmedRefusal();
    const registration = await readAndMerge(context, request, new StoredKeys(context), false);
    if (registration.patchOf?.hidesEquality === true) throw unconfirmedRefusal();
    return renewUnchangedInstance(context, registration, author);
  }

  const results = await changeByReads(context, [request], author, async (_, attempt) => {
    // A linearizable read takes so long that a busy writer would overtake each attempt. But the nearest replica may lag.
    const trustsNearest = attempt % 2 === 0;
    const stored = new StoredKeys(context);
    const registration = await readAndMerge(context, request, stored, trustsNearest);
    const ofNode = { node: request.ref.node, registrations: [registration] };
    return prepare(context, [ofNode], attempt, trustsNearest, stored);
  });
  const [result] = results;
  if (result?.type === "problem" && result.problem.code === "precondition-failed") {
    const detail = `other writes keep changing the instance ${request.ref.instance}: send the patch again, as a new request`;
    throw new Problem("precondition-failed", detail, result.problem.options);
  }
  return onlyResult(results);
}

/** A refusal by the gateway never reaches the log, so only a linearizable read can justify it (S30). */
async function readAndMerge(
  context: RequestContext,
  request: PatchRequest,
  stored: StoredKeys,
  trustsNearest: boolean,
): Promise<Registration> {
  const wanted = [instanceKey(request.ref)];
  await (trustsNearest ? stored.readNearest(wanted) : stored.readCurrent(wanted));
  try {
    return merge(context, request, stored);
  } catch (error) {
    if (trustsNearest && error instanceof Problem) return readAndMerge(context, request, stored, false);
    throw error;
  }
}

function merge(context: RequestContext, request: PatchRequest, stored: StoredKeys): Registration {
  const { ref, patch, owner } = request;
  const entry = stored.get(instanceKey(ref));
  const found = entry === null ? null : decodeStored(entry.value);
  if (entry === null || found === null) {
    throw new Problem("instance-not-found", `the service ${ref.service} has no instance ${ref.instance}`);
  }

  const record = patched(found.record, patch);
  if (isRejected(record)) throw invalid("the body", record.reason);
  const shortensTtl = (record.ttlMs ?? Infinity) < (found.record.ttlMs ?? Infinity);
  if (shortensTtl && owner === undefined && record.owner !== undefined) {
    throw invalid("the body", "the instance would expire between the renewals of its program: shorten the ttl there");
  }
  // The address selects the host whose `synod check` runs the stored checks.
  if ("address" in patch) requirePermissions(context, needsOfRegistering(ref.service, record.checks));
  const isOwner = owner !== undefined && owner.id === found.record.owner;
  const hidesEquality = !isOwner && !may(context, onService("services:read", ref.service));

  const awaiting = record.checks.flatMap((check) => {
    const state = awaitingState(check, allowedIn(context.config), ref.node, record.address);
    return state === null ? [] : [[check.check, state] as const];
  });
  const registration: Registration = {
    ref,
    record,
    initial: { ...request.initial, ...Object.fromEntries(awaiting) },
    indexed: false,
    patchOf: {
      modRevision: entry.modRevision,
      storesExpiry: found.storesExpiry,
      keepsChecks: !("checks" in patch),
      hidesEquality,
    },
  };
  if (owner === undefined) return registration;

  const own = onlyIfOwn(owner, ownedBy(owner, registration));
  if (isTakenOver(own, found.record)) throw takenOver(ref);
  return own;
}

/**
 * A patch changes some fields of an instance, and must not undo a concurrent change of other fields (SPEC S36). The log
 * has no command for that.
 *
 * So each attempt reads the instance's record, merges the patch into it, and registers the result on the condition that
 * the record is unchanged. If another write came in between, the next attempt reads again.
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
  /** The states in which the patch's checks begin, by the name of the check. */
  readonly initial: Readonly<Record<string, CheckState>>;
  /** The process that sends the request, if it has named itself. Only its patch renews the instance. */
  readonly owner: Owner | undefined;
}

/** Where the record is read: the nearest replica is fast but may lag, and a linearizable read is slow but current. */
type RecordSource = "nearest" | "linearizable";

/** @throws {Problem} if the instance is missing, the patch is invalid or forbidden, or every attempt meets a conflict. */
export async function patchInstance(context: RequestContext, request: PatchRequest, author: Author): Promise<Done> {
  // In an outage, no majority may confirm the API token, which may then only read and renew (Z12). So a patch passes
  // only if it amounts to a renewal: it names its process, and changes nothing.
  if (isUnconfirmed(context)) {
    if (request.owner === undefined) throw unconfirmedRefusal();
    const registration = await readAndMerge(context, request, new StoredKeys(context), "linearizable");
    // Success would reveal that the patch equals the record, which this sender may not know (see `merge`).
    if (registration.patchOf?.hidesEquality === true) throw unconfirmedRefusal();
    return renewUnchangedInstance(context, registration, author);
  }

  const results = await changeByReads(context, [request], author, async (_, attempt) => {
    // The attempts alternate. With only slow reads, a busy writer would change the record during each attempt. With
    // only the nearest replica, each attempt might read the same outdated record.
    const source: RecordSource = attempt % 2 === 0 ? "nearest" : "linearizable";
    const stored = new StoredKeys(context);
    const registration = await readAndMerge(context, request, stored, source);
    const ofNode = { node: request.ref.node, registrations: [registration] };
    return prepare(context, [ofNode], attempt, source === "nearest", stored);
  });

  const [result] = results;
  if (result?.type === "problem" && result.problem.code === "precondition-failed") {
    const detail = `other writes keep changing the instance ${request.ref.instance}: send the patch again, as a new request`;
    throw new Problem("precondition-failed", detail, result.problem.options);
  }
  return onlyResult(results);
}

/**
 * Reads the record, and merges the patch into it. A lagging replica can make a valid patch look wrong, as when it lacks
 * the instance. The log never sees a patch that the gateway refuses, and so cannot correct that. Therefore a
 * linearizable read must confirm each refusal (S30).
 */
async function readAndMerge(
  context: RequestContext,
  request: PatchRequest,
  stored: StoredKeys,
  source: RecordSource,
): Promise<Registration> {
  const wanted = [instanceKey(request.ref)];
  await (source === "nearest" ? stored.readNearest(wanted) : stored.readCurrent(wanted));
  try {
    return merge(context, request, stored);
  } catch (error) {
    if (source === "nearest" && error instanceof Problem) return readAndMerge(context, request, stored, "linearizable");
    throw error;
  }
}

/** The registration that stores the patched record. @throws {Problem} if the patch must be refused. */
function merge(context: RequestContext, request: PatchRequest, stored: StoredKeys): Registration {
  const { ref, patch, owner } = request;
  const entry = stored.get(instanceKey(ref));
  const found = entry === null ? null : decodeStored(entry.value);
  if (entry === null || found === null) {
    throw new Problem("instance-not-found", `the service ${ref.service} has no instance ${ref.instance}`);
  }

  const record = patched(found.record, patch);
  if (isRejected(record)) throw invalid("the body", record.reason);

  // The process that has registered the instance renews it at the pace of the old ttl, and would not learn of a new one.
  const shortensTtl = (record.ttlMs ?? Infinity) < (found.record.ttlMs ?? Infinity);
  if (shortensTtl && owner === undefined && record.owner !== undefined) {
    throw invalid("the body", "the instance would expire between the renewals of its program: shorten the ttl there");
  }

  // Some checks are run by `synod check` on the host with the instance's address. A new address moves them to another
  // host, so it needs the same permissions as registering those checks.
  if ("address" in patch) requirePermissions(context, needsOfRegistering(ref.service, record.checks));

  // A patch that changes nothing normally keeps the revision. A sender who may not read the instance could use that to
  // test a guess of a field. So its patch always gets a new revision.
  const isOwner = owner !== undefined && owner.id === found.record.owner;
  const hidesEquality = !isOwner && !may(context, onService("services:read", ref.service));

  // A check that a host runs begins in a state that says that it awaits its first result.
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

  // A process may not patch an instance that another process has registered since.
  const own = onlyIfOwn(owner, ownedBy(owner, registration));
  if (isTakenOver(own, found.record)) throw takenOver(ref);
  return own;
}

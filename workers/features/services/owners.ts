/** The header `Synod-Registration`, with which a process renews, changes or removes only its own registration (SPEC S15, S35). */
import { assert } from "../../../src/support/assert.ts";
import { instanceKey } from "../../../src/services/keys.ts";
import type { InstanceRecord, InstanceRef, Registration } from "../../../src/services/model.ts";
import { decodeInstance } from "../../../src/services/records.ts";
import type { Consistency, Query } from "../../../src/replica/messages.ts";
import type { RequestContext } from "../../context.ts";
import { Problem } from "../../http/responses/problems.ts";
import { readAll, type ResultReply } from "./send-many.ts";
import { asFailureOfWrite } from "./staleness.ts";

export interface Owner {
  readonly id: string;
  /** The address and port at which the process listens, such as `10.0.0.5:8080`. */
  readonly listensAt: string | undefined;
}

export interface Owned {
  readonly type: "renew" | "deregister";
  readonly ref: InstanceRef;
  /** The process that sends the request, if it has named itself. */
  readonly owner?: Owner | undefined;
}

/** @throws {Problem} if the header is invalid. */
export function ownerIn(headers: Headers): Owner | undefined {
  const given = headers.get("synod-registration");
  if (given === null) return undefined;
  const [, id, listensAt] = /^([\w-]{1,64})(?:@(\S*:\d+))?$/.exec(given) ?? [];
  if (id !== undefined) return { id, listensAt };
  throw new Problem(
    "invalid-header",
    "the header Synod-Registration must be ID or ID@ADDRESS:PORT. The id has 1 to 64 letters, digits, _ and -",
  );
}

/** Restricts a registration to the owner's own instance. @throws {Problem} if the request names no owner. */
export function onlyIfOwn(owner: Owner | undefined, registration: Registration): Registration {
  if (owner === undefined) throw new Problem("invalid-header", "ifOwn needs the header Synod-Registration");
  return { ...registration, ifOwn: { listensAt: owner.listensAt } };
}

/** True if the registration has `ifOwn`, and its owner could not renew the stored instance. */
export function isTakenOver({ ref, record, ifOwn }: Registration, stored: InstanceRecord | null): boolean {
  if (ifOwn === undefined || record.owner === undefined || stored === null) return false;
  return !isAllowed({ type: "renew", ref, owner: { id: record.owner, ...ifOwn } }, stored);
}

export const takenOver = ({ instance }: InstanceRef): Problem =>
  new Problem("instance-elsewhere", `another process has registered the instance ${instance}`);

export const ownedBy = (owner: Owner | undefined, registration: Registration): Registration =>
  owner === undefined ? registration : { ...registration, record: { ...registration.record, owner: owner.id } };

/**
 * Processes that share an address and a port, such as the workers of Node's `cluster`, all renew the instance. Only its
 * owner removes it, because the others may be its predecessors.
 */
const isAllowed = ({ type, owner }: Owned, record: InstanceRecord): boolean =>
  record.owner === owner?.id || (type === "renew" && owner?.listensAt === `${record.address}:${record.port}`);

/** One query for the record of each instance whose request names an owner. */
export const ownerQueries = (all: readonly Owned[]): readonly Query[] =>
  all.filter(namesOwner).map(({ ref }) => ({ type: "get", key: instanceKey(ref) }));

const namesOwner = ({ owner }: Owned): boolean => owner !== undefined;

/**
 * @param answers the answers to `ownerQueries`.
 * @returns a refusal for each stored instance that another process owns. @throws {Problem} if a read has failed.
 */
export function replacedIn(
  all: readonly Owned[],
  answers: readonly (ResultReply | Problem)[],
): ReadonlyMap<Owned, Problem> {
  const replaced = new Map<Owned, Problem>();
  for (const [at, one] of all.filter(namesOwner).entries()) {
    const answer = answers[at];
    if (answer instanceof Problem) throw asFailureOfWrite(answer);
    assert(answer?.result.type === "entry", "a read is answered with its result");
    const record = answer.result.entry === null ? null : decodeInstance(answer.result.entry.value);
    if (record === null || isAllowed(one, record)) continue;
    replaced.set(one, takenOver(one.ref));
  }
  return replaced;
}

async function replacedAmong(
  context: RequestContext,
  consistency: Consistency,
  all: readonly Owned[],
): Promise<ReadonlyMap<Owned, Problem>> {
  return replacedIn(all, await readAll(context, consistency, ownerQueries(all)));
}

/**
 * For renewals, which must stay cheap: reads the nearest replica, and asks a majority only to confirm a refusal. So a
 * renewal can miss a change of owner for as long as that replica lags behind.
 */
export async function replacedLately(
  context: RequestContext,
  all: readonly Owned[],
): Promise<ReadonlyMap<Owned, Problem>> {
  const near = await replacedAmong(context, { type: "local", maxAgeMs: null }, all);
  return replacedAmong(context, { type: "linearizable" }, [...near.keys()]);
}

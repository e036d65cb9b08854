/**
 * A client can renew an instance or a ttl check by sending the stored data again. An API token that no majority confirms
 * may not send that write, because it could change the data. So the gateway compares the data itself, and then sends
 * plain renewals of the leases (SPEC Z12).
 */
import { assert } from "../../../src/support/assert.ts";
import type { ByteString } from "../../../src/support/brand.ts";
import { equalBytes } from "../../../src/support/bytes.ts";
import { setNodeState, setState, type Registered } from "../../../src/services/checks/states.ts";
import * as keys from "../../../src/services/keys.ts";
import type { CheckDefinition, CheckState, NodeName, Registration } from "../../../src/services/model.ts";
import { decodeInstance } from "../../../src/services/records.ts";
import { recordAfter, renew } from "../../../src/services/register.ts";
import type { Operation } from "../../../src/store/shared/command.ts";
import type { Entry } from "../../../src/store/shared/entry.ts";
import type { RequestContext } from "../../context.ts";
import { unconfirmedRefusal } from "../../http/permissions/permit.ts";
import { anonymousAuthor, changeAll, type Author, type Done, type ServiceChange } from "./changes.ts";
import { isSame, StoredKeys } from "./stored-keys.ts";

/**
 * @returns the result that the registration itself would have had.
 * @throws {Problem} `no-quorum` unless the instance is stored exactly as the registration would store it.
 */
export async function renewUnchangedInstance(
  context: RequestContext,
  registration: Registration,
  author: Author,
): Promise<Done> {
  const { ref } = registration;
  const entry = await currentEntry(context, keys.instanceKey(ref));
  const record = entry === null ? null : decodeInstance(entry.value);
  if (entry === null || record === null) throw unconfirmedRefusal();
  if (!isSame(record, recordAfter(record, registration))) throw unconfirmedRefusal();

  const done = await sendRenewals(context, [renew(ref)], author);
  const { modRevision: revision, version, createRevision } = entry;
  return { ...done, record, outcome: { type: "put", revision, version, createRevision, renewedOnly: true } };
}

interface CheckReport {
  readonly node: NodeName;
  /** Null for a check of the node. */
  readonly instance: Registered | null;
  readonly definition: CheckDefinition;
  readonly state: CheckState;
}

/** @throws {Problem} `no-quorum` unless the check is a ttl check that has this state, and can still expire. */
export async function renewUnchangedCheck(
  context: RequestContext,
  { node, instance, definition, state }: CheckReport,
  author: Author,
): Promise<Done> {
  const write = instance === null ? setNodeState(node, definition, state) : setState(instance, definition, state);
  if (write.type !== "put" || write.lease === undefined) throw unconfirmedRefusal();

  const entry = await currentEntry(context, write.key);
  if (entry?.lease !== write.lease.id || !equalBytes(entry.value, write.value)) throw unconfirmedRefusal();

  const ofCheck = { type: "renew", lease: write.lease.id } as const;
  if (instance === null) return sendRenewals(context, [ofCheck], author);
  const within = keys.leaseKeyPrefixes(instance.service);
  const ofInstance = write.needs?.renew === true ? [renew(instance)] : [];
  return sendRenewals(context, [{ ...ofCheck, within }, ...ofInstance], author);
}

async function currentEntry(context: RequestContext, key: ByteString): Promise<Entry | null> {
  const stored = new StoredKeys(context);
  await stored.readCurrent([key]);
  return stored.get(key);
}

/** The renewals get new ids. Under the client's id, a retry of the write would find the outcome of another command. */
async function sendRenewals(context: RequestContext, renewals: readonly Operation[], author: Author): Promise<Done> {
  // A success would not have used up the `Synod-Sequence` number, so the client's next write would be out of order.
  if ((await author.identify(0)).order !== undefined) throw unconfirmedRefusal();

  const changes = renewals.map((operation) => ({ operation, problem: refusalIfGone }));
  const results = await changeAll(context, changes, { ...anonymousAuthor(context), guard: author.guard });
  for (const result of results) if (result.type === "problem") throw result.problem;

  const [first] = results;
  assert(first?.type === "done", "every renewal has a result");
  return first;
}

/** If a lease has ended since the read, the client's write would store its data again. */
const refusalIfGone: ServiceChange["problem"] = (outcome) =>
  outcome.type === "refused" && outcome.why === "lease-not-found" ? unconfirmedRefusal() : null;

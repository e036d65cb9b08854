/**
 * Gives each API token except the root token its own lease ids (SPEC Z5). A client may choose any id, as etcd's API
 * allows. An id that does not contain the token's number is mapped to an id that does. So other tokens' leases seem not
 * to exist.
 */
import { leaseOfToken } from "../../../src/tokens/lease-owners.ts";
import type { ClientRequest, ReadRequest, WriteRequest } from "../../../src/replica/messages.ts";
import type { Operation } from "../../../src/store/shared/command.ts";
import type { KeyTtl, Transaction, TxnOperation } from "../../../src/store/shared/transaction.ts";
import type { ByteString, LeaseId } from "../../../src/support/brand.ts";
import type { RequestContext } from "../../context.ts";
import { userRange } from "../../../src/store/shared/key-space.ts";

type Owner = Pick<RequestContext, "principal">;

/** Maps a lease id to the token's own. Ids from the root token, and Synod's non-numeric ids, stay as they are. */
export const leaseFor = ({ principal }: Owner, lease: LeaseId): LeaseId =>
  principal.root || !/^\d+$/.test(lease) ? lease : leaseOfToken(principal.number, lease);

const ttlFor = (owner: Owner, ttl: KeyTtl): KeyTtl => ({ ...ttl, ownedLike: leaseFor(owner, ttl.ownedLike) });

/**
 * True if a put of `key` with `lease` attaches a client's key to a client's lease. False if the put names no lease, if
 * the key is one of Synod's internal keys, or if the lease is internal, which a slash in its id shows.
 */
export const isClientsTie = (key: ByteString, lease: LeaseId | "keep" | null): lease is LeaseId =>
  lease !== null && lease !== "keep" && !lease.includes("/") && key.startsWith(userRange.key);

export function withOwnLeases<Request extends ClientRequest>(owner: Owner, request: Request): Request;
export function withOwnLeases(owner: Owner, request: ClientRequest): ClientRequest {
  return request.type === "read" || request.type === "write" ? inRequest(owner, request) : request;
}

function inRequest(owner: Owner, request: ReadRequest | WriteRequest): ReadRequest | WriteRequest {
  if (request.type === "write") {
    const operation = withOwnLeasesOf(owner, request.operation);
    return operation === request.operation ? request : { ...request, operation };
  }
  const { query } = request;
  return query.type === "lease" ? { ...request, query: { ...query, lease: leaseFor(owner, query.lease) } } : request;
}

export function withOwnLeasesOf(owner: Owner, operation: Operation): Operation {
  const { type } = operation;
  if (type === "put" && operation.tie !== undefined) return { ...operation, tie: leaseFor(owner, operation.tie) };
  if (type === "put" && operation.ttl !== undefined) return { ...operation, ttl: ttlFor(owner, operation.ttl) };
  if (type === "txn") return { ...operation, transaction: withOwnLeasesIn(owner, operation.transaction) };
  const isOnLease = type === "grant" || type === "renew" || type === "revoke";
  return isOnLease ? { ...operation, lease: leaseFor(owner, operation.lease) } : operation;
}

/** Maps the lease ids of a transaction's puts and adds. Ids in comparisons stay, because the client read them from a key. */
export function withOwnLeasesIn(owner: Owner, { compares, success, failure }: Transaction): Transaction {
  const inStep = (step: TxnOperation): TxnOperation => {
    if (step.type === "txn") return { ...step, transaction: withOwnLeasesIn(owner, step.transaction) };
    if ("ttl" in step) return { ...step, ttl: ttlFor(owner, step.ttl) };
    const isTied = (step.type === "put" || step.type === "add") && isClientsTie(step.key, step.lease);
    return isTied ? { ...step, lease: leaseFor(owner, step.lease as LeaseId) } : step;
  };
  return { compares, success: success.map(inStep), failure: failure.map(inStep) };
}

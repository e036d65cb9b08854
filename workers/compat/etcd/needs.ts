/** The permissions that a message of each etcd call needs, besides those of its entry in `permissions.ts`. */
import { anyRule, lookingUp, ownLease, somewhere, type Need } from "../../../src/tokens/needs.ts";
import { leaseId } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import type { RequestContext } from "../../context.ts";
import { needsConfirmedToken, permit } from "../../http/permissions/permit.ts";
import { needsOfScope } from "../../http/routing/permissions.ts";
import { needsOfWrite } from "../../replica-client/stages/authorize.ts";
import { leaseFor } from "../../replica-client/permissions/own-leases.ts";
import { onKeys } from "../../replica-client/permissions/row-needs.ts";
import type { EtcdCall } from "./calls.ts";
import { needsOfWaiting, waitListOf } from "./locks/concurrency.ts";
import { needsOfLeader } from "./locks/election.ts";
import type { Message } from "./message.ts";
import { calls, type StreamName, type UnaryName } from "./permissions.ts";
import { checkRange, rangeIn, readRangeRequest } from "./ranges.ts";
import { needsOfWatchRequest } from "./streams/watch-stream.ts";
import { checkedTransaction, readDeleteRequest, readPutRequest, readTxnRequest } from "./transactions.ts";
import type { RequestOp, TxnRequest } from "./transactions.ts";

type NeedsOf = (from: Message, context: RequestContext) => readonly Need[];

const ofTransaction = (context: RequestContext, request: TxnRequest): readonly Need[] =>
  needsOfWrite(context, { type: "txn", transaction: checkedTransaction(request) });
const ofChange = (context: RequestContext, change: RequestOp): readonly Need[] =>
  ofTransaction(context, { compares: [], success: [change], failure: [] });
const ofLease: NeedsOf = (from, context) => [ownLease(leaseFor(context, leaseId(String(from.int64("ID")))))];
const ofElection: NeedsOf = (from) => [onKeys("keys:read", waitListOf(from.bytes("name")).range)];
const ofHash: NeedsOf = () => [lookingUp("keys")];

const computedNeeds: Readonly<Record<string, NeedsOf>> = {
  "kv/range": (from) => {
    const request = readRangeRequest(from);
    checkRange(request);
    return [onKeys("keys:read", rangeIn(request.key, request.end))];
  },
  "kv/put": (from, context) => ofChange(context, { type: "put", request: readPutRequest(from) }),
  "kv/deleterange": (from, context) => ofChange(context, { type: "delete", request: readDeleteRequest(from) }),
  "kv/txn": (from, context) => ofTransaction(context, readTxnRequest(from)),
  watch: needsOfWatchRequest,
  "lease/grant": () => [somewhere("keys:write")],
  "lease/revoke": ofLease,
  "lease/timetolive": ofLease,
  "lease/leases": () => [anyRule],
  "lock/lock": needsOfWaiting,
  "lock/unlock": (from) => {
    const key = from.bytes("key");
    return key.length === 0 ? [] : [onKeys("keys:write", rangeIn(key, new Uint8Array(0)))];
  },
  "election/campaign": needsOfWaiting,
  "election/proclaim": needsOfLeader,
  "election/resign": needsOfLeader,
  "election/leader": ofElection,
  "election/observe": ofElection,
  "maintenance/hash": ofHash,
  "maintenance/hashkv": ofHash,
  "kv/hashkv": ofHash,
} satisfies Partial<Record<UnaryName | StreamName, NeedsOf>>;

/** Empty for the root token, which may do everything. @throws {EtcdError} if the message is invalid. */
export function needsOfCall(context: RequestContext, name: string, from: Message): readonly Need[] {
  if (context.access === null) return [];
  const computed = computedNeeds[name.replace("kv/lease/", "lease/")];
  return [...needsOfScope(calls[name] ?? "any-rule"), ...(computed?.(from, context) ?? [])];
}

/**
 * Checks the call's permissions. A write needs an API token whose stored record a majority of regions has confirmed.
 * Authentication has waited for that only as long as a read may, so this function waits longer (SPEC Z12).
 */
export async function permitted(call: EtcdCall, request: Message): Promise<EtcdCall> {
  const { context } = call;
  const [token, needs] = [context.access?.token, call.needsOf(request)];
  if (token?.principal.unconfirmed === true && needs.some(needsConfirmedToken)) {
    token.principal = await token.principal.current(context, limits.gateway.gatewayMs - limits.tokens.tokenWaitMs);
  }
  return { ...call, context: permit(context, needs) };
}

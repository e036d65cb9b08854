/**
 * The service `Election`: candidates queue in a wait list of keys. The first leads, and proclaims its key's value.
 *
 * Unlike in etcd, `proclaim` or `resign` with an empty leader key, and `resign` without a lease, create no unused
 * lease.
 */
import { leaseId, type ByteString } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { userKey } from "../../../../src/store/shared/key-space.ts";
import { header, keyValue, message } from "../responses.ts";
import type { EtcdCall } from "../calls.ts";
import { firstEntry, hold, ifStill, sessionFor, waitListOf, withoutCode } from "./concurrency.ts";
import { EtcdError, failing } from "../errors.ts";
import type { Message } from "../message.ts";
import type { GrantingAnswer } from "../streams/slow-response.ts";
import { giveUp, type WaitListEntry } from "./entries.ts";
import { readingFirst, type Need } from "../../../../src/tokens/needs.ts";
import { onKeys } from "../../../replica-client/permissions/row-needs.ts";

const missingLeader = () => new EtcdError(2, '"leader" field must be provided');
const noLeader = () => new EtcdError(2, "election: no leader");
const notLeader = () => new EtcdError(2, "election: not leader");

/** Keeps the request open until the client is elected. */
export async function campaign(call: EtcdCall, from: Message): Promise<GrantingAnswer> {
  const [name, requested, value] = [from.bytes("name"), from.int64("lease"), from.bytes("value")];
  const { context } = call;
  const prepare = async (taken: WaitListEntry): Promise<void> => {
    const { stored, created, session, found } = taken;
    if (found === null || found.value.toBase64() === value.toBase64()) return;
    await writeValue(call, { stored, created, lease: session.lease }, value);
  };
  const { entry } = await hold(call, waitListOf(name), requested, value, prepare).catch(withoutCode);
  const leader = message({
    name: name.toBase64(),
    key: entry.key.toBase64(),
    rev: String(entry.created),
    lease: String(entry.session.lease),
  });
  const answer = { header: header(context, entry.region, entry.revision), leader };
  return { answer, refused: async () => giveUp(context, entry) };
}

interface ParsedLeaderKey {
  readonly stored: ByteString;
  readonly created: number;
  readonly lease: bigint;
}

async function writeValue(call: EtcdCall, { stored, created, lease }: ParsedLeaderKey, value: Uint8Array) {
  const tie = leaseId(String(lease));
  const written = await ifStill(call, stored, created, {
    type: "put",
    key: stored,
    value,
    lease: tie,
    previous: false,
  });
  if (!written.held) throw notLeader();
  return written;
}

/** The leader key that a campaign returned. */
function leaderIn(from: Message) {
  const leader = from.message("leader");
  if (leader === null) return null;
  leader.bytes("name");
  return { key: leader.bytes("key"), created: leader.count("rev"), lease: leader.int64("lease") };
}

/** The permission to proclaim or resign. `keys:read` is not needed: the result only shows that the key exists. */
export function needsOfLeader(from: Message): readonly Need[] {
  const key = leaderIn(from)?.key.subarray(0, limits.requests.keyBytes + 1);
  return key === undefined || key.length === 0
    ? []
    : [readingFirst(onKeys("keys:write", { key: userKey(key), end: null }))];
}

export async function proclaim(call: EtcdCall, from: Message): Promise<object> {
  const [leader, value] = [leaderIn(from), from.bytes("value")];
  if (leader === null) throw missingLeader();
  if (leader.key.length === 0) throw new EtcdError(2, failing.emptyKey().message);
  if (value.length > limits.requests.valueBytes) throw new EtcdError(2, failing.requestTooLarge().message);
  if (leader.key.length > limits.requests.keyBytes || leader.created < 0) throw notLeader();
  const { lease } = await sessionFor(call, leader.lease);
  const entry = { stored: userKey(leader.key), created: leader.created, lease };
  const { revision: at, region } = await writeValue(call, entry, value).catch(withoutCode);
  return { header: header(call.context, region, at) };
}

export async function resign(call: EtcdCall, from: Message): Promise<object> {
  const leader = leaderIn(from);
  if (leader === null) throw missingLeader();
  if (leader.key.length === 0) throw new EtcdError(2, failing.emptyKey().message);
  const stored = userKey(leader.key.subarray(0, limits.requests.keyBytes + 1));
  const remove = { type: "delete", range: { key: stored, end: null }, previous: false } as const;
  const { revision: at, region } = await ifStill(call, stored, leader.created, remove);
  return { header: header(call.context, region, at) };
}

export async function leader({ context }: EtcdCall, from: Message): Promise<object> {
  const { result, revision: at, region } = await firstEntry(context, waitListOf(from.bytes("name")));
  const [first] = result.entries;
  if (first === undefined) throw noLeader();
  return { header: header(context, region, at), kv: keyValue(first) };
}

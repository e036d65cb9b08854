/**
 * The wait lists of etcd's locks and elections, compatible with its concurrency package. An entry is the key `<name>/<lease
 * in hex>`, tied to a lease. The entry that was created first holds the lock. A waiting request watches only the entry
 * before its own, so a deletion wakes one waiter. Other etcd clients may use the same wait list through plain transactions.
 * Upholds K2.
 */
import { leaseId, type ByteString } from "../../../../src/support/brand.ts";
import { prefixEnd } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { userKey, userRange } from "../../../../src/store/shared/key-space.ts";
import { allOf } from "../../../../src/store/engine/keys/ranges.ts";
import type { RangeQuery, TxnOperation } from "../../../../src/store/shared/transaction.ts";
import { disconnected, pause, type RequestContext } from "../../../context.ts";
import { drawLeaseId } from "../../../features/locks/lease-ids.ts";
import { isOutdated, recheck } from "../../../http/permissions/supervision.ts";
import { regionIn } from "../responses.ts";
import { writeFresh, type EtcdCall } from "../calls.ts";
import { EtcdError, etcdErrorOf } from "../errors.ts";
import { readRange, type FoundRange } from "../kv.ts";
import { endSession, giveUp, ifCreatedAt, keep, addEntry } from "./entries.ts";
import type { WaitListEntry, WaitList, EntryLease } from "./entries.ts";
import { onKeys } from "../../../replica-client/permissions/row-needs.ts";
import { leaseFor } from "../../../replica-client/permissions/own-leases.ts";
import type { Need } from "../../../../src/tokens/needs.ts";
import { changesIn, readUntil } from "../../../replica-client/watching/read-until.ts";
import type { Message } from "../message.ts";

/** The time to live of a lock without a lease: etcd's default for a session. */
const sessionSeconds = 60;

/** Rethrows an error. Some errors get the code 2 (unknown), as in etcd's lock and election services. */
export function withoutCode(error: unknown): never {
  const { code, message } = etcdErrorOf(error);
  const lost = code === 3 || code === 5 || code === 9 || code === 11;
  throw lost ? new EtcdError(2, message) : error;
}

/** The lease for a wait list entry: the given one, or a new one if the client gave none (0). */
export async function sessionFor({ context }: Pick<EtcdCall, "context">, lease: bigint): Promise<EntryLease> {
  if (lease !== 0n) return { lease: BigInt(leaseFor(context, leaseId(String(lease)))), isImplicit: false };
  const newLease = drawLeaseId(context);
  const operation = { type: "grant", lease: newLease, ttlMs: sessionSeconds * 1000 } as const;
  await writeFresh({ context }, operation, "granted");
  return { lease: BigInt(newLease), isImplicit: true };
}

export function waitListOf(name: Uint8Array): WaitList {
  // A replica cannot decode a much longer bound than a key. No key begins with the cut prefix, as with the whole one.
  const prefix = new Uint8Array([...name.subarray(0, limits.requests.keyBytes), 0x2f]);
  const stored = userKey(prefix);
  return { prefix, range: { key: stored, end: prefixEnd(stored) ?? userRange.end } };
}

/** The permissions for waiting: reading and writing the whole wait list. */
export function needsOfWaiting(from: Message): readonly Need[] {
  const { range } = waitListOf(from.bytes("name"));
  return [onKeys("keys:write", range), onKeys("keys:read", range)];
}

/** Applies an operation to a wait list entry if the entry still exists. @returns `held: false` if it does not. */
export async function ifStill(call: Pick<EtcdCall, "context">, key: ByteString, created: number, step: TxnOperation) {
  const transaction = { compares: [ifCreatedAt(key, created)], success: [step], failure: [] };
  const { outcome, headers } = await writeFresh(call, { type: "txn", transaction }, "txn");
  return { held: outcome.succeeded, revision: outcome.revision, region: regionIn(headers) };
}

/** The first entry of a wait list, which holds the lock. */
export const firstEntry = async (context: RequestContext, { range }: WaitList): Promise<FoundRange> =>
  readRange(context, { type: "linearizable" }, { ...allOf(range), sort: byCreation(false), limit: 1 });

const byCreation = (descending: boolean): RangeQuery["sort"] => ({ target: "create", descending });

/** The entry that is first in its wait list, and the revision at which it was seen to be first. */
export interface FirstEntry {
  readonly entry: WaitListEntry;
  readonly revision: number;
  readonly region: string;
}

/**
 * Creates a wait list entry and waits until it is the first. If the wait fails or the client disconnects, the entry is
 * removed (SPEC K2).
 * @param prepare updates an entry that an earlier request created.
 * @throws {EtcdError}
 */
export async function hold(
  call: EtcdCall,
  waitList: WaitList,
  requested: bigint,
  value: Uint8Array,
  prepare: (entry: WaitListEntry) => Promise<void> = async () => undefined,
): Promise<FirstEntry> {
  const { context } = call;
  const holding = (async (): Promise<FirstEntry> => {
    const session = await sessionFor(call, requested);
    const hangUp = disconnected(call.signal);
    for (;;) {
      // Z40: an entry that is stored may wait on, but an old request creates no new one.
      if (isOutdated(context)) await recheck(context);
      const entry = await addEntry(context, waitList, session, value).catch(async (error: unknown) => {
        if (session.isImplicit) void endSession(context, session);
        throw error;
      });
      try {
        await prepare(entry);
        const held = entry.first ? { ...entry, entry } : await waitForTurn(call, waitList, entry, hangUp);
        if (call.signal.aborted) throw cancelled();
        if (held !== null) return held;
      } catch (error) {
        // The client may retry as soon as it gets the error. By then the entry should be removed.
        await Promise.race([giveUp(context, entry), pause(context, limits.store.handoverMs)]);
        throw error;
      }
    }
  })();
  // If the client disconnects, its wait list entry must still be removed.
  context.afterwards(holding.catch(() => undefined));
  return holding;
}

const cancelled = (): EtcdError => new EtcdError(1, "context canceled");

/** Waits until no other entry precedes this one. @returns null if another request removed the entry in the meantime. */
async function waitForTurn(
  { context, signal }: EtcdCall,
  waitList: WaitList,
  entry: WaitListEntry,
  hangUp: Promise<"disconnected">,
): Promise<FirstEntry | null> {
  const before = {
    ...allOf(waitList.range),
    sort: byCreation(true),
    limit: 1,
    maxCreate: entry.created - 1,
    keysOnly: true,
  };
  for (;;) {
    const found = await readRange(context, { type: "linearizable" }, before);
    const [last] = found.result.entries;
    if (last === undefined) break;
    const filter = { ...changesIn([{ key: last.key, end: null }]), puts: false };
    const deletion = readUntil(context, filter, found.revision, { until: Infinity, signal });
    if ((await Promise.race([deletion, hangUp])) === "disconnected") throw cancelled();
  }
  const own = { ...allOf({ key: entry.stored, end: null }), keysOnly: true };
  const { result, revision, region } = await readRange(context, { type: "linearizable" }, own);
  const isThere = result.entries[0]?.createRevision === entry.created;
  if (isThere && (entry.ours || (await keep(context, entry)))) return { entry, revision, region };
  if (!entry.ours) return null;
  throw new EtcdError(2, "mutex: session is expired");
}

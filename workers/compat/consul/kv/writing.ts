/**
 * Applies Consul's writes: reads the keys that they depend on (the "read set"), lets `steps.ts` decide what changes,
 * and writes that in one transaction that succeeds only if the read set is unchanged. Otherwise it starts again. So
 * every write is atomic and linearizable, and one that changes nothing makes no revision. The first attempt reads the
 * nearest replica, which saves a round trip. Failures are only returned after a linearizable read.
 */
import type { ByteString, Revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { KeyRange, TxnOperation } from "../../../../src/store/shared/transaction.ts";
import { freshIdentity } from "../../../http/identity.ts";
import { Problem } from "../../../http/responses/problems.ts";
import type { RequestContext } from "../../../context.ts";
import { writeAs } from "../../../replica-client/writes.ts";
import { ConsulError } from "../errors.ts";
import { encodeMeta, isDefault, type Pair } from "./pairs.ts";
import { lockDelayMs } from "./sessions.ts";
import { onlyKey, companionKey, companionRange, delayLease, pairKey, pairRange, sessionLease } from "./storage-keys.ts";
import { decide, pendingIndex, type KvChange, type KvDecision, type KvStep } from "./steps.ts";
import { readFor, type ReadSetAt } from "./read-set.ts";
import { utf8 } from "../../../../src/support/bytes.ts";
import { may } from "../../../http/permissions/permit.ts";
import { onKeys } from "../../../replica-client/permissions/row-needs.ts";
import { isClientsTie } from "../../../replica-client/permissions/own-leases.ts";

export interface Applied {
  readonly decision: KvDecision;
  /** The revision of the store after the write. */
  readonly revision: Revision;
  readonly headers: Readonly<Record<string, string>>;
}

/** @param attempts the most times that the steps are evaluated. @returns null if the read set changed every time. */
export async function applySteps(
  context: RequestContext,
  steps: readonly KvStep[],
  attempts: number = limits.compat.consulAttempts,
): Promise<Applied | null> {
  let seen = await readFor(context, { type: "local", maxAgeMs: null }, steps);
  let sure = false;
  for (let attempt = 0; attempt < attempts; attempt += 1) {
    const decision = decide(steps, seen, (key) => may(context, onKeys("keys:read", onlyKey(pairKey(key)))));
    if (decision.failures.length > 0 || changesNothing(decision)) {
      if (sure) return { decision, revision: seen.revision, headers: seen.headers };
    } else {
      const written = await tryWrite(context, decision, seen);
      if (written !== null) return { decision, ...written };
    }
    seen = await readFor(context, { type: "linearizable" }, steps);
    sure = true;
  }
  return null;
}

const changesNothing = ({ changes, trees }: KvDecision): boolean => changes.size === 0 && trees.length === 0;

export const tooManyConflicts = (): Problem =>
  new Problem("overloaded", `others changed the same keys ${limits.compat.consulAttempts} times meanwhile`);

/** @returns null when the read set has changed. */
async function tryWrite(
  context: RequestContext,
  decision: KvDecision,
  seen: ReadSetAt,
): Promise<Omit<Applied, "decision"> | null> {
  const success = operationsFor(decision, seen);
  if (success.length + seen.guards.length > limits.store.transactionParts) {
    throw new ConsulError(413, "Transaction is too large: it reads and changes too many keys");
  }
  try {
    return await transact(context, { compares: seen.guards, success, failure: [] });
  } catch (error) {
    // A session that the transaction uses has ended since the read.
    if (error instanceof Problem && error.code === "lease-not-found") return null;
    throw error;
  }
}

type Transaction = Extract<TxnOperation, { type: "txn" }>["transaction"];

/** @returns null when the comparisons do not hold. */
async function transact(context: RequestContext, transaction: Transaction): Promise<Omit<Applied, "decision"> | null> {
  const intent = {
    identity: freshIdentity(context.random),
    guard: null,
    operation: { type: "txn", transaction },
  } as const;
  const { outcome, headers } = await writeAs(context, intent, "txn");
  return outcome.succeeded ? { revision: outcome.revision, headers } : null;
}

// --- store operations ---

const removal = (range: KeyRange): TxnOperation => ({ type: "delete", range, previous: false });
const put = (key: ByteString, value: Uint8Array | null, lease: Pair["lease"] | "keep"): TxnOperation => ({
  type: "put",
  key,
  value,
  lease,
  previous: false,
});

function operationsFor({ changes, trees }: KvDecision, seen: ReadSetAt): readonly TxnOperation[] {
  const operations: TxnOperation[] = [];
  const puts: ByteString[] = [];
  for (const [key, change] of changes) {
    // Deleting a prefix also deletes the keys that name lock holders, so a lock that stays must be written again.
    const isSwept = trees.some((prefix) => key.startsWith(prefix));
    const own = change.after === null ? removals(key, seen) : putsFor(key, change, change.after, seen, isSwept);
    operations.push(...own);
    for (const one of own) if (one.type === "put") puts.push(one.key);
  }
  for (const prefix of trees) {
    for (const range of treeRanges(prefix)) operations.push(...without(range, puts).map(removal));
  }
  return operations;
}

/** All keys with a prefix, and their companion keys: metadata ("m"), lock holder ("h") and lock-delay marker ("d"). */
const treeRanges = (prefix: ByteString): readonly KeyRange[] => [
  pairRange(prefix),
  companionRange("m", prefix),
  companionRange("h", prefix),
  companionRange("d", prefix),
];

/** Leaves out some keys of a range, because a transaction may change each key only once. */
function without({ key, end }: KeyRange, points: readonly ByteString[]): readonly KeyRange[] {
  const left: KeyRange[] = [];
  let from = key;
  for (const one of points.filter((at) => at >= key && end !== null && at < end).toSorted((a, b) => (a < b ? -1 : 1))) {
    if (one > from) left.push({ key: from, end: one });
    from = `${one}\0` as ByteString;
  }
  return [...left, { key: from, end }];
}

function removals(key: ByteString, seen: ReadSetAt): readonly TxnOperation[] {
  const { pair, meta, holder, delay } = seen.rows(key);
  // The lock-delay of a session that has ended continues after the key is deleted.
  const markers = holder === null ? [] : [holder, delay];
  return [pair, meta, ...markers].filter((row) => row !== null).map((row) => removal(onlyKey(row.key)));
}

function putsFor(
  key: ByteString,
  { before, endsDelay }: KvChange,
  after: Pair,
  seen: ReadSetAt,
  isSwept: boolean,
): readonly TxnOperation[] {
  const rows = seen.rows(key);
  const operations: TxnOperation[] = [];
  const kept = rows.pair !== null && after.value === before.pair?.value;
  // A client of Synod's or etcd's API may have attached this key to its own lease. The caller's API token may have no
  // right to use that lease. So the put does not name the lease, but says "keep", which leaves the key attached.
  const isTied = isClientsTie(pairKey(key), after.lease);
  operations.push(put(pairKey(key), kept ? null : after.value, isTied ? "keep" : after.lease));
  const held = after.session !== null;
  const meta = { flags: after.flags, lockIndex: after.lockIndex, held };
  if (!isDefault(meta)) operations.push(put(companionKey("m", key), encodeMeta(meta), after.lease));
  else if (rows.meta !== null) operations.push(removal(onlyKey(rows.meta.key)));

  const session = after.session === null ? null : seen.session(after.session);
  const unlocked = !held && rows.holder !== null;
  if (unlocked && rows.holder !== null) operations.push(removal(onlyKey(rows.holder.key)));
  // The key of an unchanged lock holder is not written again, because the read set may not contain its session.
  const taken = session !== null && (isSwept || before.pair?.session !== session.id);
  if (taken) {
    operations.push(put(companionKey("h", key), utf8(session.id), sessionLease(session.id)));
    const delayed = lockDelayMs(session) > 0;
    if (delayed) operations.push(put(companionKey("d", key), utf8(session.id), delayLease(session.id)));
    else if (rows.delay !== null) operations.push(removal(onlyKey(rows.delay.key)));
  } else if (unlocked && endsDelay && rows.delay !== null) operations.push(removal(onlyKey(rows.delay.key)));
  return operations;
}

/** Replaces the placeholder `pendingIndex` with the revision that the write got. */
export const withRevision = (pair: Pair, at: Revision): Pair => ({
  ...pair,
  createIndex: pair.createIndex === pendingIndex ? at : pair.createIndex,
  modifyIndex: pair.modifyIndex === pendingIndex ? at : pair.modifyIndex,
});

/**
 * Writes a key without conditions, for keys that many clients write at once. Keeps the lock. Always makes a revision,
 * even if the value is the same.
 */
export async function writeUnconditionally(
  context: RequestContext,
  { key, value, flags }: Pick<Pair, "key" | "value" | "flags">,
) {
  const [pair, meta, holder] = [pairKey(key), companionKey("m", key), companionKey("h", key)];
  const exists = (one: ByteString) =>
    ({ range: onlyKey(one), result: "greater", operand: { type: "version", number: 0 } }) as const;
  const leave: Transaction = {
    compares: [{ ...exists(pair), result: "equal" }],
    success: [removal(onlyKey(holder))],
    failure: [],
  };
  await transactAlways(context, {
    compares: [exists(pair), exists(holder)],
    success: [
      { type: "put", key: pair, value, lease: "keep", previous: false },
      put(meta, encodeMeta({ flags, lockIndex: 0, held: true }), null),
    ],
    failure: [
      put(pair, value, null),
      put(meta, encodeMeta({ flags, lockIndex: 0, held: false }), null),
      { type: "txn", transaction: leave },
    ],
  });
}

async function transactAlways(context: RequestContext, transaction: Transaction): Promise<void> {
  const intent = {
    identity: freshIdentity(context.random),
    guard: null,
    operation: { type: "txn", transaction },
  } as const;
  await writeAs(context, intent, "txn");
}

/** Deletes a key with its lock, without conditions. A lock-delay that has begun continues. */
export async function removeUnconditionally(context: RequestContext, key: ByteString): Promise<void> {
  const [pair, meta, holder, delay] = [
    pairKey(key),
    companionKey("m", key),
    companionKey("h", key),
    companionKey("d", key),
  ].map(onlyKey);
  if (pair === undefined || meta === undefined || holder === undefined || delay === undefined) return;
  const held = { range: holder, result: "greater", operand: { type: "version", number: 0 } } as const;
  const undelay: Transaction = { compares: [held], success: [removal(delay)], failure: [] };
  const success: TxnOperation[] = [
    removal(pair),
    removal(meta),
    removal(holder),
    { type: "txn", transaction: undelay },
  ];
  await transactAlways(context, { compares: [], success, failure: [] });
}

/** Deletes all keys with a prefix, and their companion keys. */
export async function removeTree(context: RequestContext, prefix: ByteString): Promise<void> {
  await transactAlways(context, { compares: [], success: treeRanges(prefix).map(removal), failure: [] });
}

/**
 * Types of transactions: comparisons, and the branches for success and failure. The names are those of etcd
 * (api/etcdserverpb/rpc.proto, `TxnRequest`). Also functions that need no store.
 */
import type { ByteString, LeaseId, Revision } from "../../support/brand.ts";
import { prefixEnd } from "../../support/bytes.ts";
import type { Entry } from "./entry.ts";

/** `end` null: only `key`. Otherwise all keys from `key` up to `end` (not included). Empty if `end` <= `key`. */
export interface KeyRange {
  readonly key: ByteString;
  readonly end: ByteString | null;
}

export type CompareResult = "equal" | "not-equal" | "greater" | "less";

/**
 * A comparison, which must hold for every key of the range. A missing key has version, revisions and lease 0, and never
 * matches a value. An empty range compares like a missing key.
 */
export interface Compare {
  readonly range: KeyRange;
  readonly result: CompareResult;
  readonly operand:
    | { readonly type: "version" | "create" | "mod"; readonly number: number }
    /** Null: no lease. */
    | { readonly type: "lease"; readonly lease: LeaseId | null }
    | { readonly type: "value"; readonly value: Uint8Array };
}

export type SortTarget = "key" | "version" | "create" | "mod" | "value";

export interface RangeQuery {
  readonly range: KeyRange;
  /** The maximum number of entries. 0: as many as fit one response. */
  readonly limit: number;
  /** Null: the current revision. */
  readonly revision: Revision | null;
  readonly sort: { readonly target: SortTarget; readonly descending: boolean };
  readonly keysOnly: boolean;
  readonly countOnly: boolean;
  /** Bounds of the mod and create revisions of returned entries. 0: no bound. `count` ignores them. */
  readonly minMod: number;
  readonly maxMod: number;
  readonly minCreate: number;
  readonly maxCreate: number;
}

/**
 * How long a key lives: for `ms` from its write (SPEC E15), or until the log time `expires` (SPEC E20). The write
 * creates a lease for that key alone.
 */
export type KeyTtl = ({ readonly ms: number } | { readonly expires: number }) & {
  /** A decimal lease id. The new lease gets an id that belongs to the same API token (SPEC Z5). */
  readonly ownedLike: LeaseId;
};

/** Adds to the decimal integer of a key. If it cannot, the whole transaction is refused (SPEC V6, V7). */
export interface Add {
  readonly type: "add";
  readonly key: ByteString;
  readonly by: number;
  /** The bounds of the sum, both included. Null: no bound. */
  readonly min: number | null;
  readonly max: number | null;
  /** "keep": the key keeps its lease, if it has one. */
  readonly lease: LeaseId | "keep";
  /** Applies only if the key would otherwise have no lease. So later adds do not extend the life of a counter. */
  readonly ttl?: KeyTtl;
}

export type TxnOperation =
  | Add
  | {
      readonly type: "put";
      readonly key: ByteString;
      /** Null: the value is kept (etcd's `ignore_value`), and the key must exist. */
      readonly value: Uint8Array | null;
      /** Null: no lease. "keep": the lease is kept (`ignore_lease`), and the key must exist. */
      readonly lease: LeaseId | "keep" | null;
      /** Applies only if the key would otherwise have no lease. */
      readonly ttl?: KeyTtl;
      /** If true, the response has the key's previous entry. */
      readonly previous: boolean;
    }
  | { readonly type: "delete"; readonly range: KeyRange; readonly previous: boolean }
  | { readonly type: "range"; readonly query: RangeQuery }
  | { readonly type: "txn"; readonly transaction: Transaction };

export interface Transaction {
  readonly compares: readonly Compare[];
  readonly success: readonly TxnOperation[];
  readonly failure: readonly TxnOperation[];
}

export type TxnResponse =
  | { readonly type: "add"; readonly value: number }
  | { readonly type: "put"; readonly previous: Entry | null }
  | { readonly type: "delete"; readonly deleted: number; readonly previous: readonly Entry[] }
  | ({ readonly type: "range" } & RangeResult)
  | { readonly type: "txn"; readonly succeeded: boolean; readonly responses: readonly TxnResponse[] };

export interface RangeResult {
  readonly entries: readonly Entry[];
  /** There are more keys than `limit` or the size of an answer allows. */
  readonly more: boolean;
  /** The number of keys in the range, regardless of `limit` and the bounds. */
  readonly count: number;
}

/** True if the transaction cannot change anything. Then it is a read and needs no slot of the log. */
export const onlyReads = ({ success, failure }: Transaction): boolean =>
  [...success, ...failure].every((one) => one.type === "range" || (one.type === "txn" && onlyReads(one.transaction)));

/** The most operations of an `isPlain` transaction. Its response then always fits a message (`message-size.ts`). */
const plainOperations = 16;

/** True if the transaction compares and changes only a few single keys, and returns no entries. */
export const isPlain = ({ compares, success, failure }: Transaction): boolean =>
  compares.length + success.length + failure.length <= plainOperations &&
  compares.every(({ range }) => range.end === null) &&
  [...success, ...failure].every(
    (one) =>
      one.type === "add" ||
      ((one.type === "put" || (one.type === "delete" && one.range.end === null)) && !one.previous),
  );

/** All keys with this prefix. The prefix must not be empty or end in the highest byte. */
export const prefixRange = (prefix: ByteString): KeyRange => ({ key: prefix, end: prefixEnd(prefix) });

export const covers = ({ key, end }: KeyRange, one: ByteString): boolean =>
  end === null ? one === key : one >= key && one < end;

interface Touched {
  readonly puts: readonly ByteString[];
  readonly deletes: readonly KeyRange[];
}

/**
 * True if the transaction could put a key twice, or put and delete it. Such transactions are refused, because a key
 * changes once within a revision. Two deletions are no conflict. As in etcd, only one branch of a transaction runs, but
 * both branches of a nested one are checked against its neighbours.
 */
export function changesKeyTwice({ success, failure }: Transaction): boolean {
  return touchedBy(success) === null || touchedBy(failure) === null;
}

/** The keys that the operations put and delete. @returns null if they could change a key twice. */
function touchedBy(operations: readonly TxnOperation[]): Touched | null {
  // A lone operation, such as each add of a batch, has no neighbour to be compared with.
  if (operations.length === 1 && operations[0] !== undefined) return touchedByOne(operations[0]);
  const puts = new Set<ByteString>();
  const deletes: KeyRange[] = [];
  for (const operation of operations) {
    const touched = touchedByOne(operation);
    if (touched === null) return null;
    for (const key of touched.puts) if (puts.has(key) || deletes.some((range) => covers(range, key))) return null;
    for (const range of touched.deletes) for (const key of puts) if (covers(range, key)) return null;
    for (const key of touched.puts) puts.add(key);
    deletes.push(...touched.deletes);
  }
  return { puts: [...puts], deletes };
}

function touchedByOne(operation: TxnOperation): Touched | null {
  switch (operation.type) {
    case "put":
    case "add":
      return { puts: [operation.key], deletes: [] };
    case "delete":
      return { puts: [], deletes: [operation.range] };
    case "range":
      return { puts: [], deletes: [] };
    case "txn": {
      const success = touchedBy(operation.transaction.success);
      const failure = touchedBy(operation.transaction.failure);
      if (success === null || failure === null) return null;
      // Only one branch runs, so a key that both put is put once.
      return {
        puts: [...new Set([...success.puts, ...failure.puts])],
        deletes: [...success.deletes, ...failure.deletes],
      };
    }
  }
}

/** The number of operations and comparisons, nested ones included, and the depth, which is 1 without nesting. */
export function sizeOf({ compares, success, failure }: Transaction): {
  readonly parts: number;
  readonly depth: number;
} {
  let parts = compares.length + success.length + failure.length;
  let depth = 1;
  for (const operation of [...success, ...failure]) {
    if (operation.type !== "txn") continue;
    const inner = sizeOf(operation.transaction);
    parts += inner.parts;
    depth = Math.max(depth, 1 + inner.depth);
  }
  return { parts, depth };
}

export const readsThePast = ({ success, failure }: Transaction): boolean =>
  [...success, ...failure].some(
    (one) =>
      (one.type === "range" && one.query.revision !== null) || (one.type === "txn" && readsThePast(one.transaction)),
  );

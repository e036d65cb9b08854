/** Comparisons, writes and deletions that the registry's commands share. Pure. */
import type { Condition, Operation, Part } from "../store/shared/command.ts";
import type { Compare, KeyRange, TxnOperation } from "../store/shared/transaction.ts";
import type { ByteString, LeaseId } from "../support/brand.ts";
import * as keys from "./keys.ts";
import type { CheckDefinition, CheckName, InstanceRef } from "./model.ts";
import type { Entry } from "../store/shared/entry.ts";

export type Put = Extract<Operation, { readonly type: "put" }>;

export type Transact = Extract<Operation, { readonly type: "txn" }>;

export const always = { type: "always" } as const;

export const one = (key: ByteString): KeyRange => ({ key, end: null });

export const exists = (key: ByteString): readonly Compare[] => [
  { range: one(key), result: "greater", operand: { type: "version", number: 0 } },
];

export function hasValue(key: ByteString, value: Uint8Array): Compare {
  return { range: one(key), result: "equal", operand: { type: "value", value } };
}

/** Compares the revision of a key's last change. Revision 0 means that the key does not exist. */
export function modifiedAt(key: ByteString, revision: number): Compare {
  return { range: one(key), result: "equal", operand: { type: "mod", number: revision } };
}

export function notAfter(range: KeyRange, type: "mod" | "create", revision: number): Compare {
  return { range, result: "less", operand: { type, number: revision + 1 } };
}

type Branch = readonly TxnOperation[];

export function txn(compares: readonly Compare[], success: Branch, failure: Branch = []): Transact {
  return { type: "txn", transaction: { compares, success, failure } };
}

export function put(key: ByteString, value: Uint8Array, condition: Condition = always): Put {
  return { type: "put", key, value, condition, keepIfEqual: true };
}

export function putInTxn(key: ByteString, value: Uint8Array | null, lease: LeaseId | "keep" | null): TxnOperation {
  return { type: "put", key, value, lease, previous: false };
}

/** Keeps the value of a key, and takes it off its lease. */
export const untie = (key: ByteString): TxnOperation => putInTxn(key, null, null);

export const deleteRange = (range: KeyRange): TxnOperation => ({ type: "delete", range, previous: false });

export const deleteKey = (key: ByteString): TxnOperation => deleteRange(one(key));

/** Refuses the whole command unless the comparisons hold: the other branch needs a key that never exists. */
export const refuseUnless = (compares: readonly Compare[]): Transact =>
  txn(compares, [], [putInTxn(keys.neverStored, null, "keep")]);

/** S8: deletes the states of all checks of the instance that are not in `checks`. The maintenance state stays. */
export function deleteUnlisted(ref: InstanceRef, checks: readonly CheckDefinition[]): Transact {
  const { key: first, end } = keys.statesRange(ref);
  const listed = [...checks.map(({ check }) => check), keys.maintenanceCheck(ref.instance)];
  const kept = listed.map((check) => keys.stateKey(ref, check)).toSorted((a, b) => (a < b ? -1 : 1));
  const gaps = [first, ...kept.map(keys.after)].map((key, at): KeyRange => ({ key, end: kept[at] ?? end }));
  const success = gaps.filter(({ key, end: next }) => key !== next).map(deleteRange);
  return txn([], success);
}

export const unindex = (ref: InstanceRef, named: readonly CheckName[]): readonly TxnOperation[] =>
  named.map((check) => deleteIfEqual(keys.checkIndexKey(ref.node, check), keys.indexValue(ref)));

/** Deletes an entry of the index of check names, but only if it still names the instance in `value`. */
const deleteIfEqual = (key: ByteString, value: Uint8Array): Transact => txn([hasValue(key, value)], [deleteKey(key)]);

export const remove = (key: ByteString) => ({ type: "delete", key, condition: always }) as const;

/** Changes nothing. Its condition fails if the key exists. */
export const stillAbsent = (key: ByteString): Part => ({ ...remove(key), condition: asRead(null) });

export const asRead = (entry: Pick<Entry, "modRevision"> | null): Condition =>
  entry === null ? { type: "absent" } : { type: "unchanged-since", modRevision: entry.modRevision };

/** Estimates how much a transaction reads, before it runs. Upholds L11. */
import type { Revision } from "../../../support/brand.ts";
import { limits } from "../../../support/limits.ts";
import type { ScannedKeys } from "../keys/keys.ts";
import { allOf, type Ranges } from "../keys/ranges.ts";
import { isPlain } from "../../shared/transaction.ts";
import type { Compare, KeyRange, Transaction } from "../../shared/transaction.ts";

/** True if the transaction only writes single keys. This test is much faster than the walks below, which find nothing. */
const examinesNothing = (transaction: Transaction): boolean =>
  transaction.compares.length === 0 && isPlain(transaction);

/** True if comparisons and counts would examine more keys than one command may. This bounds the time to apply it. */
export const looksAtTooMuch = (ranges: Ranges, at: Revision, transaction: Transaction): boolean =>
  !examinesNothing(transaction) &&
  scan(ranges, at, rangesIn(transaction), Infinity).keys > limits.store.transactionKeys;

/** True if a transaction that only reads would examine too many keys, deleted keys or bytes. */
export function readsTooMuch(ranges: Ranges, at: Revision, transaction: Transaction): boolean {
  const { keys, deleted } = scan(ranges, at, rangesIn(transaction), limits.store.transactionDeletedKeys);
  if (keys > limits.store.transactionKeys || deleted > limits.store.transactionDeletedKeys) return true;
  return bytesIn(ranges, at, transaction) > limits.store.comparedBytes;
}

/** The cost of a transaction in examined keys. @param withDeletions whether the ranges that it deletes count. */
export function costOfTransaction(
  ranges: Ranges,
  at: Revision,
  transaction: Transaction,
  withDeletions: boolean,
): number | "too-large" {
  if (examinesNothing(transaction)) return 0;
  const { keys, deleted } = scan(ranges, at, rangesIn(transaction), limits.store.transactionDeletedKeys);
  let passed = deleted;
  for (const range of withDeletions ? deletionsIn(transaction) : []) {
    const found = ranges.scan(range, at, limits.store.deletedKeys + 1, limits.store.transactionDeletedKeys - passed);
    passed += found.keys + found.deleted;
  }
  if (passed > limits.store.transactionDeletedKeys) return "too-large";
  const bytes = bytesIn(ranges, at, transaction);
  if (bytes > limits.store.comparedBytes) return "too-large";
  return keys + passed + Math.floor(bytes / limits.store.bytesPerExaminedKey);
}

/** Counts the keys in all ranges. Counting ends once a limit is exceeded. */
function scan(ranges: Ranges, at: Revision, all: Iterable<KeyRange>, deletedAtMost: number): ScannedKeys {
  let [keys, deleted] = [0, 0];
  for (const range of all) {
    if (range.end === null) continue;
    const found = ranges.scan(range, at, limits.store.transactionKeys + 1 - keys, deletedAtMost - deleted);
    keys += found.keys;
    deleted += found.deleted;
    if (keys > limits.store.transactionKeys || deleted > deletedAtMost) break;
  }
  return { keys, deleted };
}

/** The bytes of the compared values, with their keys. Counting ends above the limit. */
function bytesIn(ranges: Ranges, at: Revision, transaction: Transaction): number {
  let bytes = 0;
  for (const { range, operand, result } of comparesIn(transaction)) {
    // Testing one key for equality is not counted, because it reads no more bytes than the command itself contains.
    const isSmall = range.end === null && (result === "equal" || result === "not-equal");
    if (operand.type === "value" && !isSmall)
      bytes += ranges.measure(allOf(range), at, limits.store.transactionKeys).bytes;
    if (bytes > limits.store.comparedBytes) break;
  }
  return bytes;
}

function* comparesIn({ compares, success, failure }: Transaction): Generator<Compare> {
  yield* compares;
  for (const operation of [...success, ...failure]) {
    if (operation.type === "txn") yield* comparesIn(operation.transaction);
  }
}

function* rangesIn({ compares, success, failure }: Transaction): Generator<KeyRange> {
  for (const { range } of compares) yield range;
  for (const operation of [...success, ...failure]) {
    if (operation.type === "txn") yield* rangesIn(operation.transaction);
    else if (operation.type === "range") yield operation.query.range;
  }
}

function* deletionsIn({ success, failure }: Transaction): Generator<KeyRange> {
  for (const operation of [...success, ...failure]) {
    if (operation.type === "txn") yield* deletionsIn(operation.transaction);
    else if (operation.type === "delete" && operation.range.end !== null) yield operation.range;
  }
}

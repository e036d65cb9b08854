/** Estimates how much a transaction reads, before it runs. Used by the store and by the replica. Upholds L11. */
import type { Revision } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import type { Operation } from "./command.ts";
import { allOf } from "./ranges.ts";
import type { Ranges } from "./ranges.ts";
import type { Compare, KeyRange, Transaction } from "./transaction.ts";

/** True if comparisons and counts would examine more keys than one command may. This bounds the time to apply it. */
export const looksAtTooMuch = (ranges: Ranges, at: Revision, transaction: Transaction): boolean =>
  keysIn(ranges, at, transaction) > limits.transactionKeys;

/** True if comparisons of values would read more bytes than one command may. */
export const comparesTooMuch = (ranges: Ranges, at: Revision, transaction: Transaction): boolean =>
  bytesIn(ranges, at, transaction) > limits.comparedBytes;

/**
 * The cost of an operation in examined keys. The replica that receives a command checks it before the log, because the
 * outcome in the log must not depend on a limit of this version (L3).
 */
export function costOf(ranges: Ranges, at: Revision, operation: Operation): number | "too-large" {
  let cost = 0;
  for (const part of operation.type === "together" ? [...operation.required, ...operation.optional] : [operation]) {
    if (part.type !== "txn") continue;
    const bytes = bytesIn(ranges, at, part.transaction);
    if (bytes > limits.comparedBytes) return "too-large";
    cost += keysIn(ranges, at, part.transaction) + Math.floor(bytes / limits.bytesPerExaminedKey);
  }
  return cost;
}

/** The keys in all ranges. Counting ends above the limit. */
function keysIn(ranges: Ranges, at: Revision, transaction: Transaction): number {
  let keys = 0;
  for (const range of rangesIn(transaction)) {
    if (range.end !== null) keys += ranges.count(range, at, limits.transactionKeys + 1 - keys);
    if (keys > limits.transactionKeys) break;
  }
  return keys;
}

/** The bytes of the compared values, with their keys. Counting ends above the limit. */
function bytesIn(ranges: Ranges, at: Revision, transaction: Transaction): number {
  let bytes = 0;
  for (const { range, operand, result } of comparesIn(transaction)) {
    // A test of one key for equality reads no more than the command itself contains.
    const isSmall = range.end === null && (result === "equal" || result === "not-equal");
    if (operand.type === "value" && !isSmall) bytes += ranges.measure(allOf(range), at, limits.transactionKeys).bytes;
    if (bytes > limits.comparedBytes) break;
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

/**
 * Computes the sum of a transaction's `add`. A counter is an ordinary key whose value is a decimal integer. Counters are
 * safe integers, so neither JSON nor JavaScript rounds them. Changes nothing. Upholds V6.
 */
import { textOf } from "../../../support/bytes.ts";
import type { AddRefusal } from "../../shared/command.ts";
import type { Add } from "../../shared/transaction.ts";
import type { Ranges } from "../keys/ranges.ts";

/** A longer value is no counter, and is not read. Outcomes depend on this number, so it never changes (L3). */
const counterBytes = 64;

/** A number as JSON, shells and other languages write it, after an optional byte-order mark. */
const decimal = /^\uFEFF?[ \t\r\n]*[+-]?(\d+)(?:\.(\d+))?(?:[eE]([+-]?\d+))?[ \t\r\n]*$/;

/** @returns the integer that a value states, or null. The result is exact if it is a safe integer. */
function integerIn(value: Uint8Array): number | null {
  const [text, whole = "", fraction = "", exponent = "0"] = decimal.exec(textOf(value) ?? "") ?? [];
  if (text === undefined) return null;
  // The digits are tested as text, because `Number` would round a small fraction away.
  const afterPoint = (whole + fraction).slice(Math.max(0, whole.length + Number(exponent)));
  return /[1-9]/.test(afterPoint) ? null : Number(text);
}

/** @returns the key's new value, or why the add is refused. A missing key counts as 0. */
export function sumOf(ranges: Ranges, { key, by, min, max }: Add): number | AddRefusal {
  const value = ranges.shortValue(key, counterBytes);
  const current = value === null ? 0 : value === "long" ? null : integerIn(value);
  if (current === null) return { why: "not-an-integer", counter: { key, current: null } };
  if (!Number.isSafeInteger(current)) return { why: "counter-overflow", counter: { key, current: null } };
  // Adding 0 turns -0 into 0.
  const [sum, counter] = [current + by + 0, { key, current: current + 0 }];
  if (min !== null && sum < min) return { why: "below-min", counter };
  if (max !== null && sum > max) return { why: "above-max", counter };
  return Number.isSafeInteger(sum) ? sum : { why: "counter-overflow", counter };
}

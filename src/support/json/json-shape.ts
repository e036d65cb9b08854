/**
 * Small predicates for strict reading of JSON, used by all codecs. They never throw, because they read input from other
 * components. Invalid input becomes a `Malformed` value.
 */
import { packBytes } from "../bytes.ts";

/** Invalid input. `reason` is for operators, not for programs. */
export interface Malformed {
  readonly type: "malformed";
  readonly reason: string;
}

export const malformed = (reason: string): Malformed => ({ type: "malformed", reason });

/** @returns undefined if `text` is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/**
 * Encodes a value in JSON: as text if that is short, else as base64. JSON escapes turn one control byte into six
 * characters, so without this check a value of zero bytes could exceed the size of a batch.
 */
export function packValue(value: Uint8Array): string {
  const packed = packBytes(value);
  if (!packed.startsWith("t") || !hasEscapes(packed)) return packed;
  const asBase64 = Math.ceil(value.length / 3) * 4 + 1;
  return JSON.stringify(packed).length - 2 <= asBase64 ? packed : `b${value.toBase64()}`;
}

/** True if JSON escapes a character of this well-formed text. */
export const hasEscapes = (text: string): boolean => /["\\\u0000-\u001f]/.test(text);

export const isList = (value: unknown): value is readonly unknown[] => Array.isArray(value);

export const isTuple = (value: unknown, length: number): value is readonly unknown[] =>
  Array.isArray(value) && value.length === length;

export const isWhole = (value: unknown, low: number, high: number): value is number =>
  Number.isSafeInteger(value) && Number(value) >= low && Number(value) <= high;

/** Non-empty text without lone surrogates, which would change when the text is encoded as UTF-8. */
export const isText = (value: unknown, maxCharacters: number): value is string =>
  typeof value === "string" && value.length > 0 && value.length <= maxCharacters && value.isWellFormed();

/** The latest time that a JavaScript date can represent. Sums with all durations in this code stay below 2^53. */
export const latestTime = 8_640_000_000_000_000;

export const isTime = (value: unknown): value is number => isWhole(value, 0, latestTime);

export const isCount = (value: unknown): value is number => isWhole(value, 0, Number.MAX_SAFE_INTEGER);

export const isInteger = (value: unknown): value is number => Number.isSafeInteger(value);

export const isBoolean = (value: unknown): value is boolean => typeof value === "boolean";

/** Tells whether parsed JSON is a valid `Value`. The functions below build such predicates for codecs. */
export type Predicate<Value> = (value: unknown) => value is Value;

export function wholeIn<Whole extends number = number>(low: number, high = Number.MAX_SAFE_INTEGER): Predicate<Whole> {
  return (value): value is Whole => isWhole(value, low, high);
}

export function textUpTo(maxCharacters: number): Predicate<string> {
  return (value) => isText(value, maxCharacters);
}

export function oneOf<Word extends string>(words: readonly Word[]): Predicate<Word> {
  return (value): value is Word => words.some((word) => word === value);
}

export function orNull<Value>(isValid: Predicate<Value>): Predicate<Value | null> {
  return (value) => value === null || isValid(value);
}

/** Predicates for validating the registry's input. They accept any value and never throw. Pure. */
import { isList, isText, isWhole } from "../support/json/json-shape.ts";

export { isList, isText, isWhole };

export interface Rejected {
  readonly type: "rejected";
  /** Names the field and its limits. The client gets this text. */
  readonly reason: string;
}

export const rejected = (reason: string): Rejected => ({ type: "rejected", reason });

export const isRejected = (value: object): value is Rejected => "type" in value && value.type === "rejected";

export const isPlainRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === "object" && value !== null && !isList(value);

export const isOneOf = <T extends string>(value: unknown, known: readonly T[]): value is T =>
  known.some((one) => one === value);

/** Sorts the pairs by name. @returns null if a name or value is no text, or if there are too many or too long ones. */
export function textPairs(
  value: unknown,
  most: number,
  nameCharacters: number,
  textCharacters: number,
): readonly (readonly [string, string])[] | null {
  if (!isPlainRecord(value)) return null;
  const pairs: (readonly [string, string])[] = [];
  for (const [name, text] of Object.entries(value)) {
    if (!isText(name, nameCharacters)) return null;
    if (text !== "" && !isText(text, textCharacters)) return null;
    pairs.push([name, text]);
  }
  return pairs.length > most ? null : sortedByName(pairs);
}

export const sortedByName = <T>(pairs: readonly (readonly [string, T])[]): readonly (readonly [string, T])[] =>
  pairs.toSorted(([a], [b]) => (a < b ? -1 : 1));

/**
 * Conditions on a stored JSON record. The store evaluates them to decide which operations ("parts") of an `atomic`
 * command apply, so the command does not depend on an earlier read (SPEC V5). Pure.
 *
 * For example, an instance that registers again keeps the result of a health check only if the check is unchanged. So
 * its command has a fallback: an operation that resets the result, unless the stored instance matches a condition like
 *
 *     { fields: { address: "10.0.0.1" }, list: "checks", element: { check: "alive", kind: "ttl" } }
 *
 * This record matches, because it has the `fields`, and one element of its `list` has the fields of `element`:
 *
 *     { address: "10.0.0.1", port: 80, checks: [{ check: "alive", kind: "ttl", ttlMs: 10000 }] }
 */
import type { ByteString } from "../../support/brand.ts";
import { textOf } from "../../support/bytes.ts";
import type { Fallback, RecordFields, Parts, RecordMatch } from "../shared/command.ts";
import { isList, isTuple, parseJson } from "../../support/json/json-shape.ts";
import { isName, isStoredKey } from "../shared/stored-names.ts";

const isFields = (value: unknown): value is RecordFields =>
  typeof value === "object" && value !== null && !isList(value);

const fieldOf = (record: RecordFields, name: string): unknown => (Object.hasOwn(record, name) ? record[name] : null);

/** True if `record` has each of these fields with the same JSON. A missing field counts as null. */
const hasFields = (record: unknown, fields: RecordFields): record is RecordFields =>
  isFields(record) &&
  Object.entries(fields).every(([name, value]) => JSON.stringify(fieldOf(record, name)) === JSON.stringify(value));

function matches(record: unknown, { fields, list, element }: RecordMatch): boolean {
  const elements = hasFields(record, fields) ? fieldOf(record, list) : null;
  return isList(elements) && elements.some((one) => hasFields(one, element));
}

/** The fallbacks that must be applied, because their record is missing or does not match. Reads each record once. */
export function dueFallbacks(
  fallbacks: readonly Fallback[],
  valueOf: (key: ByteString) => Uint8Array | undefined,
): readonly Fallback[] {
  const records = new Map<ByteString, unknown>();
  return fallbacks.filter(({ unless }) => {
    const record = records.getOrInsertComputed(unless.key, (key) => {
      const value = valueOf(key);
      return value === undefined ? null : parseJson(textOf(value) ?? "");
    });
    return !matches(record, unless);
  });
}

/** Adds the due fallbacks to the required parts. Each replaces the optional part that has the same key. */
export function withFallbacks({ required, optional }: Parts, due: readonly Fallback[]): Parts {
  const replaced = new Set(due.map(({ part }) => part.key));
  return {
    required: [...required, ...due.map(({ part }) => part)],
    optional: optional.filter((part) => part.type === "txn" || !replaced.has(part.key)),
  };
}

/** The form of a condition in the log. `readMatch` decodes it. */
export const packMatch = ({ key, fields, list, element }: RecordMatch): readonly unknown[] => [
  key,
  fields,
  list,
  element,
];

export function readMatch(value: unknown): RecordMatch | null {
  if (!isTuple(value, 4)) return null;
  const [key, fields, list, element] = value;
  return isStoredKey(key) && isFields(fields) && isName(list) && isFields(element)
    ? { key, fields, list, element }
    : null;
}

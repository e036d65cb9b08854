/**
 * Which commands are so large that they need the log version `logSemantics.largeValues` (SPEC L16). A batch of lower
 * semantics has no larger value, and refuses a larger result of a transaction.
 */
import { textOf, unpackBytes, utf8Length } from "../../support/bytes.ts";
import { isList } from "../../support/json/json-shape.ts";
import { limits } from "../../support/limits.ts";
import { semanticsOfRecord } from "./record-semantics.ts";
import { logSemantics, oldestSemantics } from "./semantics.ts";
import { isStoredKey } from "./stored-names.ts";
import type { KeyTtl, Transaction } from "./transaction.ts";

const semanticsOfSize = (bytes: number): number =>
  bytes > limits.requests.smallValueBytes ? logSemantics.largeValues : oldestSemantics;

export const semanticsOfValue = (value: Uint8Array): number => semanticsOfSize(value.length);

export const semanticsOfTtl = (ttl: KeyTtl): number =>
  "expires" in ttl ? logSemantics.rulesOf0150 : logSemantics.rulesOf050;

/** Also covers `add` and `ttl`, which need later semantics. */
export function semanticsOfTransaction({ success, failure }: Transaction): number {
  let needed: number = oldestSemantics;
  for (const one of [...success, ...failure]) {
    if (one.type === "txn") needed = Math.max(needed, semanticsOfTransaction(one.transaction));
    else if ("ttl" in one) needed = Math.max(needed, semanticsOfTtl(one.ttl));
    else if (one.type === "add") needed = Math.max(needed, logSemantics.jobRulesOf040);
    else if (one.type === "put" && one.value !== null) needed = Math.max(needed, semanticsOfValue(one.value));
  }
  return needed;
}

/** In a snapshot's row of a lease, this number in the place of `granted` marks a key lease (SPEC E15). */
export const keyLeaseMark = 2;

/** The log version that a page of a restore needs. `rows` is unvalidated JSON. A key's row ends with its value. "m" marks a rate limit. */
export const semanticsOfRows = (rows: readonly unknown[]): number =>
  rows.reduce<number>((needed, row) => {
    if (isList(row) && row[0] === "m") return Math.max(needed, logSemantics.jobRulesOf040);
    if (isList(row) && row[0] === "l" && row[5] === keyLeaseMark) return Math.max(needed, logSemantics.rulesOf050);
    const [kind, key, value] = isList(row) ? [row[0], row[1], row.at(-1)] : [];
    if (!isStoredKey(key) || typeof value !== "string") return needed;
    if (kind === "j")
      return Math.max(
        needed,
        semanticsOfRecord(key, () => value),
      );
    if (kind !== "k") return needed;
    const ofRecord = semanticsOfRecord(key, () => textOf(unpackBytes(value) ?? new Uint8Array()) ?? "");
    return Math.max(needed, ofRecord, semanticsOfSize(unpackedBytes(value)));
  }, oldestSemantics);

function unpackedBytes(packed: string): number {
  if (!packed.startsWith("b")) return utf8Length(packed) - 1;
  const padding = packed.endsWith("==") ? 2 : Number(packed.endsWith("="));
  return ((packed.length - 1) / 4) * 3 - padding;
}

/** The size limit of a transaction's result. @param recorded the newest log version that the store has applied. */
export const resultBytesAt = (recorded: number): number =>
  recorded >= logSemantics.largeValues ? limits.store.transactionResultBytes : limits.store.earlierResultBytes;

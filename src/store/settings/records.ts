/**
 * The settings of a namespace: its quota, and the prefixes that move to other namespaces. They are ordinary keys in a key
 * space of their own, so snapshots, digests and backups contain them. Pure.
 */
import { assert } from "../../support/assert.ts";
import type { ByteString, Revision } from "../../support/brand.ts";
import { byteString, utf8 } from "../../support/bytes.ts";
import { isText, isTuple, parseJson } from "../../support/json/json-shape.ts";
import { settingSpace } from "../shared/key-space.ts";
import type { Entry } from "../shared/entry.ts";

/** The states of a move. `copying`: writes go on. `frozen`: they are refused. `moved`: the destination has the keys. */
export const moveStates = ["copying", "frozen", "moved"] as const;

export interface MoveRecord {
  /** The destination namespace. */
  readonly to: string;
  readonly state: (typeof moveStates)[number];
}

export interface PrefixMove extends MoveRecord {
  /** The prefix in its stored form, which begins with the byte of the clients' key space. */
  readonly prefix: ByteString;
  /** The revision that gave the move this state. */
  readonly revision: Revision;
}

export const quotaKey = `${settingSpace}q` as ByteString;
/** Followed by the name of a schedule that came from a Worker's code (SPEC J62). The store does not read these keys. */
export const declaredSchedulesPrefix = `${settingSpace}d` as ByteString;
export const movesPrefix = `${settingSpace}m` as ByteString;
export const moveKey = (prefix: ByteString): ByteString => `${movesPrefix}${prefix}` as ByteString;

export const isDestination = (value: unknown): value is string => isText(value, 63);

export const packMove = ({ to, state }: MoveRecord): readonly unknown[] => [to, state];

export function readMove(value: unknown): MoveRecord | null {
  if (!isTuple(value, 2)) return null;
  const [to, state] = [value[0], moveStates.find((one) => one === value[1])];
  return isDestination(to) && state !== undefined ? { to, state } : null;
}

export const moveValue = (record: MoveRecord): Uint8Array => utf8(JSON.stringify(packMove(record)));

export function moveIn({ key, value, modRevision }: Entry): PrefixMove {
  const record = readMove(parseJson(byteString(value)));
  assert(record !== null, "O1 the record of a move must be readable");
  return { prefix: key.slice(movesPrefix.length) as ByteString, ...record, revision: modRevision };
}

/** A plus sign marks a quota that also bounds decisions. */
export const quotaValue = (bytes: number, boundsDecisions = false): Uint8Array =>
  utf8(`${boundsDecisions ? "+" : ""}${bytes}`);

/** @param entry the entry of `quotaKey`. @returns null if the namespace has the default quota. */
export const quotaIn = (entry: Entry | null): number | null =>
  entry === null ? null : Number(byteString(entry.value));

/** @param entry the entry of `quotaKey`. @returns null if the quota does not bound decisions. */
export const decisionQuotaIn = (entry: Entry | null): number | null =>
  entry !== null && byteString(entry.value).startsWith("+") ? quotaIn(entry) : null;

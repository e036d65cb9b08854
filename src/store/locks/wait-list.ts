/**
 * Wait lists: keys that end in the revision that created them, so they are ordered by arrival. The first entry of a
 * wait list holds the lock or leads the election. Its create revision is the fencing token, because revisions only grow
 * (SPEC K1).
 */
import { revision, type ByteString, type Revision } from "../../support/brand.ts";

/** The hexadecimal digits of an entry's revision. The fixed length makes them sort like numbers. */
export const entryDigits = 16;

export const entryKey = (waitList: ByteString, token: Revision): ByteString =>
  `${waitList}${token.toString(16).padStart(entryDigits, "0")}` as ByteString;

/** @returns null if `key` is not an entry of that wait list. */
export function fencingTokenOf(waitList: ByteString, key: ByteString): Revision | null {
  const digits = key.startsWith(waitList) ? key.slice(waitList.length) : "";
  if (digits.length !== entryDigits || !/^[0-9a-f]+$/.test(digits)) return null;
  const token = Number.parseInt(digits, 16);
  return Number.isSafeInteger(token) ? revision(token) : null;
}

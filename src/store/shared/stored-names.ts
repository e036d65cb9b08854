/** Predicates for stored keys, leases and ids, shared by all codecs of the store. */
import type { ByteString, LeaseId } from "../../support/brand.ts";
import { isByteString } from "../../support/bytes.ts";
import { limits } from "../../support/limits.ts";
import { isText, isWhole } from "../../support/json/json-shape.ts";

/** The maximum length of request ids, session ids and fingerprints. */
const nameCharacters = 256;
const leaseCharacters = 4096;

export const isStoredKey = (value: unknown): value is ByteString =>
  typeof value === "string" && value.length > 0 && value.length <= limits.store.storedKeyBytes && isByteString(value);
/** The end of a range may be one byte longer than the longest key. */
export const isRangeEnd = (value: unknown): value is ByteString =>
  typeof value === "string" &&
  value.length > 0 &&
  value.length <= limits.store.storedKeyBytes + 1 &&
  isByteString(value);
export const isLeaseName = (value: unknown): value is LeaseId => isText(value, leaseCharacters);
export const isName = (value: unknown): value is string => isText(value, nameCharacters);
export const isAuthor = (value: unknown): value is string => isText(value, 32);
export const isTtl = (value: unknown): value is number => isWhole(value, 1, limits.store.leaseSecondsMax * 1000);

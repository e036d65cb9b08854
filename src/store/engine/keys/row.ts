/** The rows of the table of keys: one for each change of a key. */
import { revision, type ByteString, type LeaseId, type Revision } from "../../../support/brand.ts";
import type { Entry } from "../../shared/entry.ts";

/** A row without its value, which may be large. `version` 0: this row deleted the key. */
export interface KeyRow {
  readonly modRevision: Revision;
  readonly createRevision: Revision;
  readonly version: number;
  readonly lease: LeaseId | null;
}

/** A row in a snapshot. `value` is null exactly if the row is a deletion. */
export interface StoredRow extends KeyRow {
  readonly key: ByteString;
  readonly value: Uint8Array | null;
}

/** A key's row at a revision, with the size of its value. `version` 0: the key does not exist at that revision. */
export interface SizedRow extends KeyRow {
  readonly key: ByteString;
  readonly size: number;
}

/** An entry whose value may be large, and is therefore read only if it is needed. */
export interface UnreadEntry extends Pick<SizedRow, "key" | "modRevision" | "size"> {
  readonly read: () => Entry;
}

export const deletionAt = (at: Revision): KeyRow => ({
  modRevision: at,
  createRevision: revision(0),
  version: 0,
  lease: null,
});

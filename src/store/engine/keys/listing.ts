/** A request for the keys with a prefix, and the store's answers to it. */
import { assert } from "../../../support/assert.ts";
import type { ByteString, Revision } from "../../../support/brand.ts";
import { prefixEnd } from "../../../support/bytes.ts";
import type { Entry } from "../../shared/entry.ts";
import type { KeySpan } from "./key-spans.ts";

export type Unreadable =
  /** The history before `compactedRevision` is deleted. That revision and later ones are readable. */
  | { readonly type: "compacted"; readonly compactedRevision: Revision }
  /** This store has not reached the revision. Its own is `revision`. */
  | { readonly type: "future"; readonly revision: Revision };

export interface Listing {
  /** Must not be empty. */
  readonly prefix: ByteString;
  readonly after?: ByteString;
  readonly limit: number;
  readonly maxBytes: number;
  readonly revision?: Revision;
  /** The result of `sparseKeys` for this listing. The deleted keys are then not passed again. */
  readonly among?: readonly ByteString[] | undefined;
}

export interface KeyPage {
  readonly type: "page";
  readonly entries: readonly Entry[];
  readonly more: boolean;
  /** The revision at which all entries were read. */
  readonly revision: Revision;
}

export function spanOf(prefix: ByteString, after?: ByteString): KeySpan {
  assert(prefix.length > 0, "a listing stays within one key space");
  const exclusive = after !== undefined && after >= prefix;
  return { from: exclusive ? after : prefix, exclusive, until: prefixEnd(prefix) };
}

/** The commands that restore a backup and their outcome, with their encodings. `restorer.ts` applies them. */
import type { Revision } from "../../support/brand.ts";
import { isByteString } from "../../support/bytes.ts";
import { isCount, isList, isTime, orNull, wholeIn } from "../../support/json/json-shape.ts";
import { isName } from "../shared/stored-names.ts";
import { codecOf, variantCodec, type CodecTable } from "../shared/variants.ts";

/** Starts a restore, and drops the rows of an unfinished one. */
export interface BeginRestore {
  readonly type: "begin";
  readonly id: string;
  /** The revision and the log time of the backup. */
  readonly revision: Revision;
  readonly time: number;
  /** What must be empty, or the restore is refused: the keys with this prefix. "": the whole store. Null: nothing. */
  readonly vacant: string | null;
}

export type RestoreCommand =
  | BeginRestore
  /** Writes one page into temporary ("staged") tables. `rows` are snapshot rows as parsed JSON. Pages count from 0. */
  | { readonly type: "rows"; readonly id: string; readonly page: number; readonly rows: readonly unknown[] }
  /** Replaces the store with the staged rows, if exactly `pages` pages were staged. */
  | { readonly type: "finish"; readonly id: string; readonly pages: number }
  | { readonly type: "cancel"; readonly id: string }
  /** Refuses all reads and writes until a restore has finished. It is the first command after a lost quorum. */
  | { readonly type: "close" };

/**
 * - `not-empty`: see `vacant`.
 * - `from-the-future`: the backup's time is too far ahead of log time.
 * - `not-running`: another restore has begun since, or this one was cancelled or never began.
 * - `pages-missing`: the page or the number of pages does not follow the staged ones.
 * - `invalid-rows`: the store cannot read a row. The restore has ended.
 */
export const restoreResults = [
  "ok",
  "not-empty",
  "from-the-future",
  "not-running",
  "pages-missing",
  "invalid-rows",
] as const;
export type RestoreResult = (typeof restoreResults)[number];

/** The highest revision of a backup. It is well below the highest safe integer, to leave room for later revisions. */
export const highestRestoredRevision = 4e15;

const isPrefix = (value: unknown): value is string => typeof value === "string" && isByteString(value);

export const restoreCommands: CodecTable<RestoreCommand, null> = {
  begin: variantCodec("begin", "b", {
    id: isName,
    revision: wholeIn<Revision>(1, highestRestoredRevision),
    time: isTime,
    vacant: orNull(isPrefix),
  }),
  rows: variantCodec("rows", "r", { id: isName, page: isCount, rows: isList }),
  finish: variantCodec("finish", "f", { id: isName, pages: isCount }),
  cancel: variantCodec("cancel", "c", { id: isName }),
  close: variantCodec("close", "x", {}),
};

export const restoreCommandCodec = codecOf<RestoreCommand, null>(restoreCommands, null);

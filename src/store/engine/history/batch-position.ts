/** The store's position after a batch of commands, as stored in the batch's row of the table `batches`. */
import { logTime, revision, slot, type LogTime, type Revision, type Slot } from "../../../support/brand.ts";
import { numberIn, type SqlRow } from "../../../support/storage/sql.ts";

/** `before` and `revision` are the store's revisions before and after the batch. */
export interface BatchPosition {
  readonly slot: Slot;
  /** The log time after the batch: the highest timestamp of all batches so far. */
  readonly stamp: LogTime;
  readonly before: Revision;
  readonly revision: Revision;
}

export const positionIn = (row: SqlRow): BatchPosition => ({
  slot: slot(numberIn(row, "slot")),
  stamp: logTime(numberIn(row, "stamp")),
  before: revision(numberIn(row, "before")),
  revision: revision(numberIn(row, "revision")),
});

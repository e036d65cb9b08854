/**
 * Reads a span of `job_rows` as it was when a snapshot was opened (SPEC L7). A row is copied before its first change. A
 * busy queue changes more rows than fit into memory, so each page begins with the new copies, which can be dropped once
 * a peer has received them.
 */
import type { ByteString, Revision } from "../../support/brand.ts";
import { textMemory } from "../../support/bytes.ts";
import { entryOfRow, type JobRow, type JobRows } from "../jobs/storage/rows.ts";
import { isOfRunOrSchedule } from "../shared/key-space.ts";
import { encodeRow } from "./snapshot-rows.ts";

/** A peer's progress: the number of copies that it has received, and the last key of the table that it has received. */
export interface RowsSent {
  readonly copies: number;
  readonly after: ByteString;
}

const rowsAtOnce = 256;
/** The memory of a copy besides its text, in bytes. */
const copyBytes = 64;

export class SnapshotJobRows {
  /** The position before the first row. The bounds `first.after` and `#until` are never keys of rows. */
  readonly first: RowsSent;
  readonly #until: ByteString;
  readonly #rows: JobRows;
  readonly #revision: Revision;
  readonly #reader: "peer" | "backup";
  readonly #copies: { readonly key: ByteString; readonly encoded: string }[] = [];
  #bytes = 0;
  /** The position up to which copies were dropped. */
  #dropped: RowsSent;

  constructor(rows: JobRows, at: Revision, after: ByteString, until: ByteString, reader: "peer" | "backup") {
    this.#reader = reader;
    this.#rows = rows;
    this.#revision = at;
    this.#until = until;
    this.first = { copies: 0, after };
    this.#dropped = this.first;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Called before a row changes. Copies the row if the snapshot still has to send its old content. */
  keep(row: JobRow): void {
    if (row.mod > this.#revision || row.key <= this.#dropped.after || row.key >= this.#until) return;
    const encoded = this.#encode(row);
    this.#copies.push({ key: row.key, encoded });
    this.#bytes += copyBytes + textMemory(encoded);
  }

  /** J91: a backup has runs and schedules as keys, which a store of any semantics can restore. */
  #encode(row: JobRow): string {
    const isKey = this.#reader === "backup" && isOfRunOrSchedule(row.key);
    return encodeRow(isKey ? { type: "key", row: entryOfRow(row) } : { type: "job", row });
  }

  /** True if a peer can continue from this position. False if copies that it needs were dropped. */
  continues({ copies, after }: RowsSent): boolean {
    const index = copies - this.#dropped.copies;
    return index >= 0 && index <= this.#copies.length && after >= this.#dropped.after;
  }

  /** Drops what a peer has received. @param sent null if it has received the whole span. */
  drop(sent: RowsSent | null): void {
    const upTo = sent ?? { copies: this.#dropped.copies + this.#copies.length, after: this.#until };
    for (const copy of this.#copies.splice(0, upTo.copies - this.#dropped.copies))
      this.#bytes -= copyBytes + textMemory(copy.encoded);
    this.#dropped = upTo;
  }

  /** The remaining rows, each with the position before it. Null for a row that has changed since the snapshot. */
  *from(sent: RowsSent): Generator<readonly [RowsSent, string | null], void> {
    let { copies, after } = sent;
    for (const { key, encoded } of this.#copies.slice(copies - this.#dropped.copies)) {
      // A row up to `after` was sent before it changed. A backup counts its records, so it must not get one twice.
      yield [{ copies, after }, this.#reader === "backup" && key <= after ? null : encoded];
      copies += 1;
    }
    for (;;) {
      const rows = this.#rows.rowsIn({ from: after, exclusive: true, until: this.#until }, rowsAtOnce);
      for (const row of rows) {
        yield [{ copies, after }, row.mod > this.#revision ? null : this.#encode(row)];
        after = row.key;
      }
      if (rows.length < rowsAtOnce) return;
    }
  }
}

/**
 * Keeps the size of an acceptor's decisions (SPEC O10). The size of the database would include the log. The count is a
 * column of the row that each change of a decision writes anyway. A stored row may lack the column. The count then
 * starts again, and covers the stored decisions in steps.
 */
import { utf8Length } from "../../../../src/support/bytes.ts";
import { parseJson } from "../../../../src/support/json/json-shape.ts";
import { limits } from "../../../../src/support/limits.ts";
import { compareText, numberIn, textIn, type Sql, type SqlValue } from "../../../../src/support/storage/sql.ts";
import { bundleSql } from "./vote-bundles.ts";

/** An id above those of all clients' decisions. Only the row that chooses the next acceptors sorts after it (M1). */
export const AFTER_DECISIONS = "decision0";

const { ballotBytes } = limits.decisions;
/** Null for a row without a vote. */
const rowBytes = `octet_length(id) + coalesce(octet_length(value), ${bundleSql.valueBytes}) + ${ballotBytes}`;

export class DecisionSize {
  readonly #sql: Sql;
  #bytes: number;
  /** The count covers the ids up to this one. */
  #upTo: string;
  /** How many votes were stored. A stored count may lack this number, which then starts again. */
  #votes: number;

  /** @param stored the last value of `packed`, or null to start the count. */
  constructor(sql: Sql, stored: SqlValue) {
    this.#sql = sql;
    // A damaged count starts again too.
    const read = typeof stored === "string" ? parseJson(stored) : null;
    const [bytes = 0, upTo = "", votes = 0] = Array.isArray(read) ? (read as [number, string, number?]) : [];
    this.#bytes = bytes;
    this.#upTo = upTo;
    this.#votes = votes;
  }

  get packed(): string {
    return JSON.stringify([this.#bytes, this.#upTo, this.#votes]);
  }

  /** A text that changes with every vote. The size shows the votes that were stored without being counted. */
  get mark(): string {
    return `${this.#votes}/${this.#bytes}`;
  }

  get isComplete(): boolean {
    return this.#upTo === AFTER_DECISIONS;
  }

  /** Continues the count by one step if it is incomplete. @returns the size, or null if further steps are needed. */
  count(): number | null {
    if (this.isComplete) return this.#bytes;
    const [step = {}] = this.#sql.all(
      `SELECT count(*) AS counted, max(id) AS last, coalesce(sum(bytes), 0) AS bytes
       FROM (SELECT id, ${rowBytes} AS bytes FROM decisions WHERE id > ? AND id < ? ORDER BY id LIMIT ? + 0)`,
      this.#upTo,
      AFTER_DECISIONS,
      limits.store.countedDecisionsPerStep,
    );
    const isComplete = numberIn(step, "counted") < limits.store.countedDecisionsPerStep;
    this.#bytes += numberIn(step, "bytes");
    this.#upTo = isComplete ? AFTER_DECISIONS : textIn(step, "last");
    return isComplete ? this.#bytes : null;
  }

  /** @param bytesBefore the size of the value that this vote replaces. Null for a decision's first vote. */
  noteVote(id: string, value: string, bytesBefore: number | null): void {
    this.#votes += 1;
    if (compareText(id, this.#upTo) > 0) return;
    this.#bytes += utf8Length(value) + (bytesBefore === null ? utf8Length(id) + ballotBytes : -bytesBefore);
  }
}

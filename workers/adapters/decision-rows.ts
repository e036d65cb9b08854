/**
 * An acceptor's table `decisions`, which has one row for each decision. Called only by `acceptor-storage.ts`. A statement
 * costs far more than one more row in it, so the decisions of a group are read together and written together (SPEC P6).
 *
 * Phase 2 follows phase 1 within a round trip. So the promises that still await a vote are also kept in memory, and
 * phase 2 reads no row. That is safe because only this class writes the table, and it is replaced after a rollback (D3).
 */
import { sameBallot, type Ballot } from "../../src/paxos/ballot.ts";
import type { Subject, Vote } from "../../src/paxos/messages.ts";
import { utf8Length } from "../../src/support/bytes.ts";
import { limits } from "../../src/support/limits.ts";
import { runsOf, type Run } from "../../src/support/runs.ts";
import { forRows, numberIn, type Sql } from "../../src/support/storage/sql.ts";
import { AFTER_DECISIONS } from "./decision-size.ts";
import { ballotIn, packBallot, packVoteBallot, voteIn } from "./stored-votes.ts";

/** A decision's row without its vote. */
export interface DecisionHead {
  readonly promised: Ballot | null;
  /** The size of the vote's value. Null without a vote. */
  readonly valueBytes: number | null;
}

/** The new columns of one row. Null leaves a column as it is. */
interface Update {
  readonly subject: Subject;
  promised: Ballot | null;
  vote: Vote | null;
}

const noRow: DecisionHead = { promised: null, valueBytes: null };

const selectHeads = (values: string): string =>
  `SELECT column1 AS at, promised, iif(ballot IS NULL, NULL, octet_length(value)) AS bytes
   FROM (VALUES ${values}) CROSS JOIN decisions ON id = column2`;

// Without `OR FAIL`, SQLite would copy each page to undo a failed statement. The caller's transaction does that anyway.
const writePromises = (values: string): string =>
  `INSERT OR FAIL INTO decisions (promised, id) VALUES ${values} ON CONFLICT (id) DO UPDATE SET promised = ?1`;
const writeVotes = (values: string): string =>
  `INSERT OR FAIL INTO decisions (promised, ballot, id, value) VALUES ${values}
   ON CONFLICT (id) DO UPDATE SET promised = coalesce(?1, promised), ballot = ?2, value = excluded.value`;

export class DecisionRows {
  readonly #sql: Sql;
  /** Copies of rows, with the changes in `#updates`. */
  readonly #heads = new Map<Subject, DecisionHead>();
  /** The changes since the last `write`. */
  readonly #updates = new Map<Subject, Update>();

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  /** Reads the heads together, so that `head` needs no statement for them. */
  read(subjects: readonly Subject[]): void {
    // Abandoned promises and declined messages leave heads behind.
    if (this.#heads.size > limits.decisions.cachedPromises && this.#updates.size === 0) this.#heads.clear();

    const unknown = subjects.filter((subject) => !this.#heads.has(subject));
    const numbered = unknown.map((subject, at) => [at, subject]);
    const found = new Map(forRows(this.#sql, numbered, selectHeads).map((row) => [row["at"], row]));
    for (const [at, subject] of unknown.entries()) {
      const row = found.get(at);
      const valueBytes = row === undefined || row["bytes"] === null ? null : numberIn(row, "bytes");
      this.#heads.set(subject, row === undefined ? noRow : { promised: ballotIn(row, "promised"), valueBytes });
    }
  }

  head(subject: Subject): DecisionHead {
    if (!this.#heads.has(subject)) this.read([subject]);
    return this.#heads.get(subject) ?? noRow;
  }

  /** @returns the stored vote, or none. */
  votes(subject: Subject): readonly Vote[] {
    if (this.head(subject).valueBytes === null) return [];
    const rows = this.#sql.all("SELECT 1 AS slot, ballot, value FROM decisions WHERE id = ?", subject);
    return rows.map((row) => voteIn(row));
  }

  setPromise(subject: Subject, promised: Ballot): void {
    this.#heads.set(subject, { promised, valueBytes: this.head(subject).valueBytes });
    this.#updateOf(subject).promised = promised;
  }

  setVote(subject: Subject, vote: Vote): void {
    this.#heads.set(subject, { promised: this.head(subject).promised, valueBytes: utf8Length(vote.value) });
    this.#updateOf(subject).vote = vote;
  }

  #updateOf(subject: Subject): Update {
    const update = this.#updates.get(subject) ?? { subject, promised: null, vote: null };
    this.#updates.set(subject, update);
    return update;
  }

  /** Stores the promises and votes that were set. Must be called in the same transaction. */
  write(): void {
    for (const run of runsOf([...this.#updates.values()], haveSameBallots)) this.#writeRun(run);
    this.#updates.clear();

    for (const [subject, { promised, valueBytes }] of this.#heads) {
      const awaitsVote = promised !== null && valueBytes === null;
      if (!awaitsVote) this.#heads.delete(subject);
    }
  }

  /** The updates of a run have the same ballots, so a statement binds those only once. */
  #writeRun(run: Run<Update>): void {
    const [first] = run;
    const promised = first.promised && packBallot(first.promised);
    const rows = run.map(({ subject, vote }) => (vote === null ? [subject] : [subject, vote.value]));
    if (first.vote === null) forRows(this.#sql, rows, writePromises, [promised]);
    else forRows(this.#sql, rows, writeVotes, [promised, packVoteBallot(first.vote)]);
  }

  /** Deletes some of the clients' decisions. */
  discard(): void {
    this.write();
    this.#heads.clear();
    this.#sql.all(
      "DELETE FROM decisions WHERE id IN (SELECT id FROM decisions WHERE id < ? ORDER BY id LIMIT ? + 0)",
      AFTER_DECISIONS,
      limits.log.messagePageRows,
    );
  }
}

const areEqual = (a: Ballot | null = null, b: Ballot | null = null): boolean =>
  a === b || (a !== null && sameBallot(a, b));

const haveSameBallots = (a: Update, b: Update): boolean =>
  areEqual(a.promised, b.promised) &&
  areEqual(a.vote?.ballot, b.vote?.ballot) &&
  a.vote?.inherited === b.vote?.inherited;

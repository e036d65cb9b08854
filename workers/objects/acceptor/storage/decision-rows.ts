/**
 * Stores an acceptor's promises and votes for decisions (values that are chosen once). A decision's key is its "subject".
 * Called only by `acceptor-storage.ts`, which first sets the changes of a step, and then calls `write` (SPEC D4 to D6).
 *
 * Cloudflare bills each written row. A decision gets a promise and then a vote, but its row in the table `decisions` is
 * usually written only once:
 *
 * | Change                      | Where it goes                                                                      |
 * | --------------------------- | ---------------------------------------------------------------------------------- |
 * | a promise, before any row   | the acceptor's one row of state, which is written anyway (`open-promises.ts`)      |
 * | a single or a large vote    | the decision's row                                                                 |
 * | several small votes at once | a "bundle": one row for many votes (`vote-bundles.ts`)                             |
 *
 * The row of a bundled decision only points to its vote, and is written a little later (`waiting-rows.ts`).
 *
 * A statement costs far more than one more row in it, so the decisions of a step are read and written together (P6).
 * The copies in memory are safe because only this class writes the table, and it is replaced after a rollback (D3).
 */
import { DamagedRow } from "../../../../src/paxos/acceptor.ts";
import { sameBallot, type Ballot } from "../../../../src/paxos/ballot.ts";
import type { DecisionRow } from "../../../../src/paxos/change/messages.ts";
import type { Subject, Vote } from "../../../../src/paxos/messages.ts";
import { assert } from "../../../../src/support/assert.ts";
import { utf8Length } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { runsOf } from "../../../../src/support/runs.ts";
import { compareText, forRows, type Sql, type SqlValue } from "../../../../src/support/storage/sql.ts";
import { readHeads, readVote, rowsAfter, type DecisionHead } from "./decision-reads.ts";
import { AFTER_DECISIONS } from "./decision-size.ts";
import { OpenPromises } from "./open-promises.ts";
import { idChecksum, packPromise, packVoteBallot } from "./stored-votes.ts";
import { appendVotes, bundledValueBytes } from "./vote-bundles.ts";
import { WaitingRows } from "./waiting-rows.ts";

/** A decision's new state. */
interface Update {
  readonly subject: Subject;
  readonly hasRow: boolean;
  promised: Ballot;
  /** Null leaves the stored vote as it is. */
  vote: Vote | null;
}

type VoteUpdate = Update & { readonly vote: Vote };

// Without `OR FAIL`, SQLite would copy each page to undo a failed statement. The caller's transaction does that anyway.
const writePromises = (values: string): string =>
  `INSERT OR FAIL INTO decisions (id, id_checksum, promised) VALUES ${values}
   ON CONFLICT (id) DO UPDATE SET promised = excluded.promised`;
const writeVotes = (values: string): string =>
  `INSERT OR FAIL INTO decisions (id, id_checksum, promised, ballot, value) VALUES ${values} ON CONFLICT (id)
   DO UPDATE SET promised = excluded.promised, ballot = excluded.ballot, value = excluded.value, place = NULL`;

const promiseColumns = ({ subject, promised }: Pick<Update, "subject" | "promised">): readonly SqlValue[] => [
  subject,
  idChecksum(subject),
  packPromise(subject, promised),
];
const voteColumns = (update: VoteUpdate): readonly SqlValue[] => [
  ...promiseColumns(update),
  packVoteBallot(update.subject, update.vote),
  update.vote.value,
];

export class DecisionRows {
  readonly waiting: WaitingRows;
  readonly #sql: Sql;
  readonly #open: OpenPromises;
  /** The "head" of each decision that was read: its promise, and the size of its vote. Includes `#updates`. */
  readonly #heads = new Map<Subject, DecisionHead | DamagedRow>();
  /** The changes since the last `write`. */
  readonly #updates = new Map<Subject, Update>();

  /** @param openPromises the text that the caller has stored last, from the getter `openPromises`. */
  constructor(sql: Sql, openPromises = "[]") {
    this.#sql = sql;
    this.#open = new OpenPromises(openPromises);
    this.waiting = new WaitingRows(sql);
  }

  /** The promises of decisions without a row, as text. The caller stores it in the acceptor's row of state. */
  get openPromises(): string {
    return this.#open.packed;
  }

  /** Reads the heads together, so that `head` needs no statement for them. */
  read(subjects: readonly Subject[]): void {
    // `write` clears the heads. But they would pile up while no message changes anything.
    if (this.#heads.size > limits.decisions.cachedHeads && this.#updates.size === 0) this.#heads.clear();

    const unknown: Subject[] = [];
    for (const subject of subjects) {
      if (this.#heads.has(subject)) continue;
      const promised = this.#open.get(subject);
      if (promised === null) unknown.push(subject);
      else this.#heads.set(subject, { promised, valueBytes: null, hasRow: false });
    }

    this.waiting.write(unknown);
    for (const [subject, head] of readHeads(this.#sql, unknown)) this.#heads.set(subject, head);
  }

  /** @throws {DamagedRow} */
  head(subject: Subject): DecisionHead {
    if (!this.#heads.has(subject)) this.read([subject]);
    const head = this.#heads.get(subject);
    assert(head !== undefined, "D5 a read gives each decision a head");
    if (head instanceof DamagedRow) throw head;
    return head;
  }

  /** @returns the stored vote, or none. @throws {DamagedRow} */
  votes(subject: Subject): readonly Vote[] {
    const { valueBytes, vote } = this.head(subject);
    return valueBytes === null ? [] : [vote ?? readVote(this.#sql, subject)];
  }

  /**
   * The clients' decisions after this subject, sorted. Those with only a promise and no row are merged in, because new
   * acceptors copy this list, and must keep the promises too (M6).
   */
  *after(subject: Subject): Generator<DecisionRow | DamagedRow> {
    this.waiting.writeAll();
    const open = this.#open
      .all()
      .filter((one) => compareText(one.subject, subject) > 0)
      .map((one): DecisionRow => ({ subject: one.subject, promised: one.promised, vote: null }))
      .toSorted((a, b) => compareText(a.subject, b.subject));

    for (const row of rowsAfter(this.#sql, subject)) {
      while (open[0] !== undefined && !(row instanceof DamagedRow) && compareText(open[0].subject, row.subject) < 0)
        yield* open.splice(0, 1);
      yield row;
    }
    yield* open;
  }

  setPromise(subject: Subject, promised: Ballot): void {
    this.#updateOf(subject, promised).promised = promised;
    this.#heads.set(subject, { ...this.head(subject), promised });
  }

  setVote(subject: Subject, vote: Vote): void {
    const { promised, hasRow } = this.head(subject);
    this.#updateOf(subject, promised ?? vote.ballot).vote = vote;
    this.#heads.set(subject, { promised, valueBytes: utf8Length(vote.value), hasRow, vote });
  }

  #updateOf(subject: Subject, promised: Ballot): Update {
    const update = this.#updates.get(subject) ?? { subject, hasRow: this.head(subject).hasRow, promised, vote: null };
    this.#updates.set(subject, update);
    return update;
  }

  /**
   * Stores the promises and votes that were set. The caller must store `openPromises` in the same transaction.
   * @param counter the acceptor's counter after this step.
   */
  write(counter: number): void {
    const updates = [...this.#updates.values()];
    this.#updates.clear();
    this.#heads.clear();

    const { hasRoom } = this.#open;
    const promises: Pick<Update, "subject" | "promised">[] = [];
    for (const update of updates.filter(({ vote }) => vote === null)) {
      // Synod's own decision on the next set of acceptors needs a row, because its promise must survive `discard`.
      const isClientsDecision = update.subject < AFTER_DECISIONS;
      const mayGoWithoutRow = hasRoom && !update.hasRow && isClientsDecision;
      if (mayGoWithoutRow) this.#open.set(update.subject, update.promised, counter);
      else promises.push(update);
    }
    const votes = updates.filter((update): update is VoteUpdate => update.vote !== null);
    for (const { subject } of [...promises, ...votes]) this.#open.delete(subject);

    // If a proposer has died between its phases, no vote follows. Its promises get rows after a while.
    const abandoned = this.#open.abandoned(counter);
    for (const { subject } of abandoned) this.#open.delete(subject);

    forRows(this.#sql, [...promises, ...abandoned].map(promiseColumns), writePromises);
    this.#writeVotes(votes);
  }

  #writeVotes(updates: readonly VoteUpdate[]): void {
    const inOwnRow = updates.filter((update) => !fitsBundle(update));
    const places: (readonly [Subject, number])[] = [];
    // A bundle has one ballot, so only consecutive votes with the same ballot share one.
    for (const run of runsOf(updates.filter(fitsBundle), (a, b) => sameBallot(a.promised, b.promised))) {
      if (run.length < limits.decisions.leastBundledVotes) inOwnRow.push(...run);
      else places.push(...appendVotes(this.#sql, run[0].promised, run));
    }

    forRows(this.#sql, inOwnRow.map(voteColumns), writeVotes);
    if (places.length > 0) this.waiting.add(places);
  }

  /** True if `discard` would delete something. */
  holdsAny(): boolean {
    const any = "SELECT 1 FROM decisions WHERE id < ? UNION ALL SELECT 1 FROM bundles LIMIT 1";
    return this.#open.all().length > 0 || this.#sql.all(any, AFTER_DECISIONS).length > 0;
  }

  /** Deletes some of the clients' decisions. The bundles go last, because a row without its bundle looks damaged. */
  discard(): void {
    this.waiting.writeAll();
    this.#heads.clear();
    for (const { subject } of this.#open.all()) this.#open.delete(subject);
    const { messagePageRows } = limits.log;
    const deleted = this.#sql.all(
      "DELETE FROM decisions WHERE id IN (SELECT id FROM decisions WHERE id < ? ORDER BY id LIMIT ? + 0) RETURNING 1",
      AFTER_DECISIONS,
      messagePageRows,
    );
    const deleteBundles = "DELETE FROM bundles WHERE id IN (SELECT id FROM bundles LIMIT ? + 0)";
    this.#sql.all(deleteBundles, messagePageRows - deleted.length);
  }
}

/**
 * Whether a vote may go into a bundle. Besides large votes, three kinds may not:
 *
 * - The decision has a row already. A bundle never changes, so each further vote would leave an outdated one behind.
 * - The vote is a copy from a backup or from earlier acceptors. Such copies arrive sorted, so their rows are cheap.
 * - The promise differs from the vote's ballot. A bundle stores one ballot for both.
 */
const fitsBundle = ({ hasRow, promised, vote }: VoteUpdate): boolean =>
  !hasRow &&
  vote.inherited !== true &&
  sameBallot(vote.ballot, promised) &&
  utf8Length(vote.value) <= bundledValueBytes;

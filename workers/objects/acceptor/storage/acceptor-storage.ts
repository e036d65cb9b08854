/**
 * Stores the state of an acceptor, the voter of Paxos, in SQLite: its votes on the slots of the log, and on decisions
 * (single values that are chosen outside the log). Each reply increments a stored counter (D2). A vote's row contains
 * that counter, so a vote writes only one row. The identity, the promised ballot and the floor (the slot up to which
 * votes are no longer needed) change rarely, and share one row. There are no tables before initialization.
 *
 * A start finds the counter by searching the few rows of votes. Decisions are never deleted, so a start cannot search
 * them, and an index would be billed as a row. Their counter therefore goes into the shared row, and each phase of a
 * decision, or of a group of them, writes that row too. `decision-rows.ts` stores the decisions themselves.
 */
import { assert } from "../../../../src/support/assert.ts";
import { slot, type Slot } from "../../../../src/support/brand.ts";
import { migrate, recordFormat, type StoredKind } from "../../../../src/support/storage/formats.ts";
import { limits } from "../../../../src/support/limits.ts";
import { LongTexts } from "../../../../src/support/storage/long-texts.ts";
import {
  hasTable,
  numberIn,
  textIn,
  type Sql,
  type SqlRow,
  type SqlValue,
} from "../../../../src/support/storage/sql.ts";
import {
  DamagedRow,
  emptySubjectState,
  type AcceptorChange,
  type SubjectState,
} from "../../../../src/paxos/acceptor.ts";
import { higherBallot } from "../../../../src/paxos/ballot.ts";
import type { ChangeView } from "../../../../src/paxos/change/acceptor.ts";
import type { DecisionRow, DecisionsPage, PageBounds } from "../../../../src/paxos/change/messages.ts";
import type { StoredIdentity } from "../../../../src/paxos/identity.ts";
import type { Subject, Vote } from "../../../../src/paxos/messages.ts";
import { BacklogStorage } from "./backlog-storage.ts";
import { DecisionRows } from "./decision-rows.ts";
import { AFTER_DECISIONS, DecisionSize } from "./decision-size.ts";
import { checkedVote, checksumOf, decodeRow } from "./stored-votes.ts";
import { packBallot, packVoteBallot, unpackBallot } from "./stored-votes.ts";
import { createBundles } from "./vote-bundles.ts";
import { createWaiting } from "./waiting-rows.ts";
import { successorIn } from "../../../../src/paxos/change/choice.ts";
import type { SetObjects } from "../../../../src/paxos/membership.ts";

/** The rows of formats 1 to 9 need no change. Their number rises, so that no release before 0.16.0 opens them (L15). */
const acceptorKind: StoredKind = { name: "acceptor", format: 10, migrations: [{ to: 10, run: () => undefined }] };

/** 0.1.0 checks no format. So the identity is stored inside an object that it takes for a retired one, and it casts no vote. */
const packIdentity = (identity: StoredIdentity): string =>
  JSON.stringify({ retired: `it has the storage format ${acceptorKind.format} of a newer Synod`, identity });

/** Format 1 has the plain identity. */
function unpackIdentity(text: string): StoredIdentity {
  const stored = JSON.parse(text) as StoredIdentity | { readonly identity: StoredIdentity };
  return "identity" in stored ? stored.identity : stored;
}

const schema = [
  `CREATE TABLE IF NOT EXISTS acceptor (
     id INTEGER PRIMARY KEY CHECK (id = 1), object TEXT NOT NULL, data_centre TEXT, enrolment TEXT NOT NULL,
     counter INTEGER NOT NULL, promised TEXT, floor INTEGER NOT NULL, highest INTEGER NOT NULL, decision_size TEXT,
     open_promises TEXT, checksum TEXT, damaged INTEGER)`,
  `CREATE TABLE IF NOT EXISTS votes (
     slot INTEGER PRIMARY KEY, counter INTEGER NOT NULL, ballot TEXT NOT NULL, value TEXT NOT NULL)`,
  `CREATE TABLE IF NOT EXISTS decisions (
     id TEXT PRIMARY KEY, promised TEXT, ballot TEXT, value TEXT, place INTEGER, id_checksum INTEGER) WITHOUT ROWID`,
  createBundles,
  createWaiting,
];

/** What the tables of 0.15.0 and earlier lack. */
const additions = [
  "ALTER TABLE decisions ADD COLUMN place INTEGER",
  "ALTER TABLE decisions ADD COLUMN id_checksum INTEGER",
  createBundles,
  createWaiting,
  "ALTER TABLE acceptor ADD COLUMN checksum TEXT",
  "ALTER TABLE acceptor ADD COLUMN damaged INTEGER",
  "ALTER TABLE acceptor ADD COLUMN open_promises TEXT",
];

/** The columns of the shared row that its checksum covers. */
const checkedColumns = ["enrolment", "promised", "floor", "highest", "open_promises"] as const;
const checksumOfShared = (row: SqlRow): string => checksumOf(...checkedColumns.map((column) => String(row[column])));

/** D4: an acceptor with a damaged shared or waiting row may have lost any promise or vote, so it retires. */
const damagedIdentity: StoredIdentity = {
  cluster: "",
  namespace: "",
  region: "",
  incarnation: "unknown",
  members: null,
  open: false,
  retired: "its stored identity or promises are damaged",
};
const damagedColumns = { enrolment: JSON.stringify(damagedIdentity), promised: null, floor: 0, highest: 0 };

const writeShared = `INSERT OR REPLACE INTO acceptor
  (id, ${checkedColumns.join(", ")}, checksum, object, data_centre, counter, decision_size, damaged)
  VALUES (1, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`;
const overwriteVote = `UPDATE votes SET slot = ?, counter = ?, ballot = ?, value = ?
  WHERE slot = (SELECT min(slot) FROM votes) AND slot <= ? RETURNING slot`;

/** The content of the single row of the table `acceptor`. */
interface StoredState {
  readonly storedIdentity: StoredIdentity;
  readonly object: string;
  readonly dataCentre: string | null;
  readonly counter: number;
  readonly subjectState: SubjectState;
  /** True once a read has met a damaged row (D4). */
  readonly isDamaged: boolean;
}

export class AcceptorStorage implements ChangeView {
  readonly backlog: BacklogStorage;
  readonly #sql: Sql;
  readonly #longVotes: LongTexts;
  #decisions: DecisionRows;
  #state: StoredState | null;
  #decisionSize: DecisionSize;
  #leftToTrim = false;
  /** True while the row has the identity of an earlier format. The next vote then rewrites that row. */
  #hasOldIdentity = false;

  constructor(sql: Sql) {
    this.#sql = sql;
    this.#longVotes = new LongTexts(sql, "vote_pieces");
    this.#decisions = new DecisionRows(sql);
    this.#decisionSize = new DecisionSize(sql, null);
    this.backlog = new BacklogStorage(sql);
    this.#state = this.#load();
  }

  #load(): StoredState | null {
    const [stored] = hasTable(this.#sql, "acceptor") ? this.#sql.all("SELECT * FROM acceptor WHERE id = 1") : [];
    if (stored === undefined) return null;
    migrate(this.#sql, acceptorKind);
    if (stored["open_promises"] === undefined) for (const statement of additions) this.#sql.all(statement);

    const row = this.#loadDecisions(stored) ? stored : { ...stored, ...damagedColumns };
    if (row["decision_size"] === undefined) this.#sql.all("ALTER TABLE acceptor ADD COLUMN decision_size TEXT");
    this.#decisionSize = new DecisionSize(this.#sql, row["decision_size"] ?? null);
    if (typeof row["decision_size"] !== "string") {
      // P10: an acceptor whose row lacks the size has not recorded which decisions other regions missed.
      this.backlog.drop();
      this.#sql.all("UPDATE acceptor SET decision_size = ?", this.#decisionSize.packed);
    }
    const [votes] = this.#sql.all(
      "SELECT coalesce(max(counter), 0) AS counter, coalesce(max(slot), 0) AS slot FROM votes",
    );
    assert(votes !== undefined, "an aggregate has one row");
    const storedIdentity = unpackIdentity(textIn(row, "enrolment"));
    this.#hasOldIdentity = row["enrolment"] !== packIdentity(storedIdentity);
    return {
      storedIdentity,
      object: textIn(row, "object"),
      dataCentre: row["data_centre"] === null ? null : textIn(row, "data_centre"),
      counter: Math.max(numberIn(row, "counter"), numberIn(votes, "counter")),
      subjectState: {
        promised: row["promised"] === null ? null : unpackBallot(textIn(row, "promised")).ballot,
        floor: slot(numberIn(row, "floor")),
        highest: slot(Math.max(numberIn(row, "highest"), numberIn(votes, "slot"))),
      },
      isDamaged: row["damaged"] === 1,
    };
  }

  /** @returns false if the shared row or a waiting row is damaged. */
  #loadDecisions(row: SqlRow): boolean {
    const { checksum = null, open_promises: openPromises } = row;
    if (checksum !== null && checksum !== checksumOfShared(row)) return false;
    if (typeof openPromises === "string") this.#decisions = new DecisionRows(this.#sql, openPromises);
    return this.#decisions.waiting.load();
  }

  get storedIdentity(): StoredIdentity | null {
    return this.#state?.storedIdentity ?? null;
  }
  /** The id of the Durable Object that wrote these rows. If it is not this object's id, the rows are a copy. */
  get object(): string | null {
    return this.#state?.object ?? null;
  }
  get dataCentre(): string | null {
    return this.#state?.dataCentre ?? null;
  }
  get counter(): number {
    return this.#state?.counter ?? 0;
  }

  get isDamaged(): boolean {
    return this.#state?.isDamaged ?? false;
  }

  /** Changes with every vote for a decision (Y11). */
  get decisionsMark(): string {
    return this.#decisionSize.mark;
  }

  /** Null while decisions that were stored without a size are being counted. Each call continues that count. */
  decisionBytes(): number | null {
    return this.#state === null ? 0 : this.#countDecisions();
  }

  #countDecisions(): number | null {
    if (!this.#decisionSize.isComplete) this.#decisions.waiting.writeAll();
    return this.#decisionSize.count();
  }

  /** True while rows of decisions wait to be written (D6). */
  get hasWaitingRows(): boolean {
    return !this.#decisions.waiting.isEmpty;
  }

  /** Writes some of the rows that wait. No reply changes by that. */
  writeWaitingRows(): void {
    this.#decisions.waiting.writeSome(limits.decisions.idleRows);
  }

  subjectState(subject: Subject): SubjectState {
    if (this.#state === null) return emptySubjectState;
    if (subject === "log") return this.#state.subjectState;
    const { promised, valueBytes } = this.#decisions.head(subject);
    return { promised, floor: slot(0), highest: slot(valueBytes === null ? 0 : 1) };
  }

  /** Reads the decisions of a group together, so that their steps need no statements of their own. */
  readDecisions(subjects: readonly Subject[]): void {
    if (this.#state !== null) this.#decisions.read(subjects);
  }

  decisions(after: Subject, bounds?: PageBounds): DecisionsPage {
    const mostRows =
      bounds?.long === true ? bounds.rows : Math.min(limits.log.messagePageRows, bounds?.rows ?? Infinity);
    const rows: DecisionRow[] = [];
    let bytes = 0;
    const pageEndingHere = (): DecisionsPage => ({
      kind: "decisions",
      after,
      upTo: rows.at(-1)?.subject ?? after,
      rows,
    });
    for (const row of this.#decisions.after(after)) {
      if (row instanceof DamagedRow) {
        this.recordDamage();
        if (bounds?.salvage === true) continue;
        // D4: a page ends before a damaged row. So a list also passes different damaged rows in two acceptors.
        if (rows.length > 0) return pageEndingHere();
        throw row;
      }
      if (!row.subject.startsWith(bounds?.prefix ?? "")) break;
      bytes += JSON.stringify(row.subject).length + (row.vote?.value.length ?? 0) + limits.decisions.ballotBytes;
      if (rows.length >= mostRows || (rows.length > 0 && bytes > limits.log.messagePageBytes)) return pageEndingHere();
      rows.push(row);
    }
    return { kind: "decisions", after, upTo: null, rows };
  }

  /** Its own set, those that it points to, doubts or has voted for, and the set before each. */
  knownSets(): readonly SetObjects[] {
    if (this.storedIdentity === null) return [];
    const { set, pointer, doubt, members } = this.storedIdentity;
    const voted = this.#sql
      .all("SELECT value FROM decisions WHERE id >= ? AND value IS NOT NULL", AFTER_DECISIONS)
      .map((row) => successorIn(textIn(row, "value")));
    const named = [set, pointer, doubt?.set, ...voted].flatMap((one) => one ?? []);
    const previous = named.flatMap((one) => one.previous ?? []);
    const own = members === null ? [] : [{ plan: set?.plan ?? null, members }];
    return [...named, ...previous, ...own].map((one) => ({ plan: one.plan, members: one.members }));
  }

  holdsVotes(): boolean {
    if (this.#state === null) return false;
    return this.#sql.all("SELECT 1 FROM votes LIMIT 1").length > 0 || this.#decisions.holdsAny();
  }

  votes(subject: Subject, from: Slot, maxRows: number, maxBytes: number) {
    const votes: Vote[] = [];
    if (from > this.subjectState(subject).highest) return { votes, next: null };
    if (subject !== "log") return { votes: this.#decisions.votes(subject), next: null };
    let bytes = 0;
    for (let at: number = from; ;) {
      // Reads few rows at a time: values may be large, and a page must not read far beyond its end.
      const rows = this.#sql.all("SELECT slot, ballot, value FROM votes WHERE slot >= ? ORDER BY slot LIMIT 8", at);
      for (const row of rows) {
        const vote = decodeRow(() => this.#logVoteIn(row));
        if (votes.length >= maxRows || (votes.length > 0 && bytes + vote.value.length > maxBytes))
          return { votes, next: vote.slot };
        votes.push(vote);
        bytes += vote.value.length;
        at = vote.slot + 1;
      }
      if (rows.length < 8) return { votes, next: null };
    }
  }

  #logVoteIn(row: SqlRow): Vote {
    const at = slot(numberIn(row, "slot"));
    return checkedVote("log", at, unpackBallot(textIn(row, "ballot")), this.#longVotes.unpack(at, row, "value"));
  }

  /** Stores the acceptor's identity. The first call creates the tables. */
  enrol(storedIdentity: StoredIdentity, object: string): void {
    if (this.#state === null) {
      for (const statement of schema) this.#sql.all(statement);
      if (!this.backlog.hasTables) this.backlog.create([]);
      recordFormat(this.#sql, acceptorKind);
    }
    this.#state = {
      storedIdentity,
      object: this.#state?.object ?? object,
      dataCentre: this.dataCentre,
      counter: this.counter,
      subjectState: this.#state?.subjectState ?? emptySubjectState,
      isDamaged: this.isDamaged,
    };
    this.#writeState();
  }

  recordDataCentre(dataCentre: string): void {
    if (this.#state === null || this.#state.dataCentre === dataCentre) return;
    this.#state = { ...this.#state, dataCentre };
    this.#writeState();
  }

  /** Remembers for `/status` that a read has met a damaged row. */
  recordDamage(): void {
    if (this.#state === null || this.#state.isDamaged) return;
    this.#state = { ...this.#state, isDamaged: true };
    this.#writeState();
  }

  /** Stores the changes of one step, and increments the counter (D2). @returns the new counter. */
  save(changes: readonly AcceptorChange[]): number {
    assert(this.#state !== null, "F1 only an initialized acceptor has anything to save");
    const counter = this.#state.counter + 1;
    let { subjectState } = this.#state;
    let counted = false;
    if (changes.some((one) => one.type === "voted" && one.subject !== "log")) this.#countDecisions();
    const openBefore = this.#decisions.openPromises;
    for (const change of changes) {
      switch (change.type) {
        case "promised":
          if (change.subject === "log")
            subjectState = { ...subjectState, promised: higherBallot(subjectState.promised, change.ballot) };
          else this.#decisions.setPromise(change.subject, change.ballot);
          break;
        case "voted": {
          const { slot: at, value } = change.vote;
          if (change.subject === "log") {
            const under = packVoteBallot("log", change.vote);
            this.#writeVote([at, counter, under, this.#longVotes.pack(at, value)], subjectState);
            subjectState = { ...subjectState, highest: slot(Math.max(subjectState.highest, at)) };
            counted = true;
          } else {
            this.#decisionSize.noteVote(change.subject, value, this.#decisions.head(change.subject).valueBytes);
            this.#decisions.setVote(change.subject, change.vote);
          }
          break;
        }
        case "trimmed":
          subjectState = {
            ...subjectState,
            floor: change.floor,
            highest: slot(Math.max(subjectState.highest, change.floor)),
          };
          this.#leftToTrim = true;
          break;
        case "discarded":
          this.#discard();
          break;
      }
    }
    // A step without changes may run outside of a transaction, so it must not move any promise.
    if (changes.length > 0) this.#decisions.write(counter);
    const rare =
      this.#hasOldIdentity ||
      this.#decisions.openPromises !== openBefore ||
      subjectState.promised !== this.#state.subjectState.promised ||
      subjectState.floor !== this.#state.subjectState.floor;
    this.#state = { ...this.#state, counter, subjectState };
    if (changes.length === 0) this.#sql.all("UPDATE acceptor SET counter = ? WHERE id = 1", counter);
    else if (rare || !counted) this.#writeState();
    if (this.#leftToTrim) this.#trim(subjectState.floor - limits.log.spareVotes);
    return counter;
  }

  /**
   * L5: a new vote overwrites the lowest row if that row is at or below the floor, up to which votes are no longer
   * needed. Deleting the row instead would be billed as another written row.
   */
  #writeVote(row: readonly [at: Slot, counter: number, under: string, value: SqlValue], before: SubjectState): void {
    const isNew = row[0] > before.highest;
    if (isNew && before.floor > 0 && this.#sql.all(overwriteVote, ...row, before.floor).length > 0) return;
    this.#sql.all("INSERT OR REPLACE INTO votes (slot, counter, ballot, value) VALUES (?, ?, ?, ?)", ...row);
  }

  #discard(): void {
    this.#decisionSize = new DecisionSize(this.#sql, null);
    this.#trim(Number.MAX_SAFE_INTEGER);
    this.#leftToTrim = false;
    this.#decisions.discard();
  }

  #trim(floor: number): void {
    const [row] = this.#sql.all("SELECT coalesce(min(slot), 0) AS lowest FROM votes");
    const lowest = row === undefined ? 0 : numberIn(row, "lowest");
    const upTo = Math.min(floor, lowest + limits.log.trimmedVotesPerEvent - 1);
    if (lowest > 0 && lowest <= floor) this.#sql.all("DELETE FROM votes WHERE slot <= ?", upTo);
    // Also removes the extra rows of long votes whose main row was overwritten.
    this.#longVotes.remove(0, Math.max(upTo, lowest - 1));
    this.#leftToTrim = upTo < floor;
  }

  #writeState(): void {
    if (this.#state === null) return;
    const { storedIdentity, object, dataCentre, counter, subjectState, isDamaged } = this.#state;
    const checked = {
      enrolment: packIdentity(storedIdentity),
      promised: subjectState.promised === null ? null : packBallot(subjectState.promised),
      floor: subjectState.floor,
      highest: subjectState.highest,
      open_promises: this.#decisions.openPromises,
    };
    this.#sql.all(
      writeShared,
      ...checkedColumns.map((column) => checked[column]),
      checksumOfShared(checked),
      object,
      dataCentre,
      counter,
      this.#decisionSize.packed,
      isDamaged ? 1 : null,
    );
    this.#hasOldIdentity = false;
  }
}

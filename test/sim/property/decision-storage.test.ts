/**
 * Sends random changes to an acceptor's storage on SQLite, which restarts and whose transactions are rolled back. Its
 * reads, lists, copies and size must be those of a plain map. Then one character of the database changes.
 */
import * as fc from "fast-check";
import { expect, onTestFinished, test } from "vitest";
import { DamagedRow, type AcceptorChange } from "../../../src/paxos/acceptor.ts";
import { ballot, higherBallot, type Ballot } from "../../../src/paxos/ballot.ts";
import type { DecisionRow } from "../../../src/paxos/change/messages.ts";
import { BEFORE_DECISIONS, compareSubjects, salvageBounds } from "../../../src/paxos/change/pages.ts";
import { decisionSubject, LOG, type Subject, type Vote } from "../../../src/paxos/messages.ts";
import { slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import type { SqlValue } from "../../../src/support/storage/sql.ts";
import { AcceptorStorage } from "../../../workers/objects/acceptor/storage/acceptor-storage.ts";
import { bundledValueBytes } from "../../../workers/objects/acceptor/storage/vote-bundles.ts";
import { lower } from "../../support/lower-limits.ts";
import { enrolledStorage, testMembers } from "../../support/memory-acceptor.ts";
import { NodeSql } from "../../support/node-sql.ts";
import { withErrorInReport } from "../../support/properties.ts";

/** More than one statement reads. UTF-16 and UTF-8 order the last two prefixes differently. */
const subjects = ["a", 'é"', "\uff5e", "😀"].flatMap((prefix) =>
  Array.from({ length: 18 }, (_, at) => decisionSubject(`${prefix}${at}`)),
);
const fillings = ["", "é😀\0\n", "x".repeat(200), "x".repeat(2_000)];

const event = fc.record({
  type: fc.constantFrom("promise", "promise", "vote", "vote", "vote", "inherit", "log", "inquiry", "recount", "idle"),
  group: fc.oneof(
    fc.shuffledSubarray(subjects, { minLength: 1, maxLength: 3 }),
    fc.shuffledSubarray(subjects, { minLength: 8, maxLength: 16 }),
    fc.shuffledSubarray(subjects),
  ),
  round: fc.integer({ min: 1, max: 3 }),
  filling: fc.nat(fillings.length + 1),
  /** A comparison reads all decisions, which gives the waiting ones their rows. */
  isCompared: fc.constantFrom(false, false, false, true),
  fault: fc.constantFrom("none", "none", "none", "restart", "rollback"),
});
type Event = typeof event extends fc.Arbitrary<infer One> ? One : never;

/** The last two kinds of value are the longest that fits a bundle, and the shortest that does not. */
function valueOf(subject: Subject, { round, filling }: Event): string {
  const start = `${subject} ${round} `;
  return start + (fillings[filling] ?? "y".repeat(bundledValueBytes - Buffer.byteLength(start) + (filling % 2)));
}

class Stored {
  readonly sql = new NodeSql();
  readonly rows = new Map<Subject, DecisionRow>();
  readonly log: Vote[] = [];
  storage = new AcceptorStorage(this.sql);

  constructor() {
    const { storedIdentity } = enrolledStorage(testMembers("wnam", "enam", "weur"), "wnam");
    this.storage.enrol(storedIdentity ?? expect.fail(), "object");
  }

  restart(): void {
    this.storage = new AcceptorStorage(this.sql);
  }

  #changesOf(one: Event): readonly AcceptorChange[] {
    const by = ballot(one.round, "p", "p");
    if (one.type === "inquiry" || one.type === "recount" || one.type === "idle") return [];
    if (one.type === "log")
      return [{ type: "voted", subject: LOG, vote: { slot: slot(this.log.length + 1), ballot: by, value: "batch" } }];

    return one.group.flatMap((subject): AcceptorChange[] => {
      const before = this.rows.get(subject)?.promised ?? null;
      const promised = higherBallot(before, by) as Ballot;
      const raised: AcceptorChange[] = promised === before ? [] : [{ type: "promised", subject, ballot: promised }];
      const vote = { slot: slot(1), ballot: promised, value: valueOf(subject, one) };
      if (one.type === "promise") return raised;
      const stored = one.type === "vote" ? vote : ({ ...vote, ballot: by, inherited: true } as const);
      return [...raised, { type: "voted", subject, vote: stored }];
    });
  }

  take(one: Event): void {
    if (one.type === "recount") this.sql.all("UPDATE acceptor SET decision_size = NULL");
    if (one.type === "recount" || one.fault === "restart") this.restart();

    const changes = this.#changesOf(one);
    this.sql.all("BEGIN");
    if (one.type === "idle") this.storage.writeWaitingRows();
    else this.storage.readDecisions(one.group);
    this.storage.save(changes);
    this.sql.all(one.fault === "rollback" ? "ROLLBACK" : "COMMIT");
    if (one.fault === "rollback") return this.restart();

    for (const change of changes) this.#note(change);
  }

  #note(change: AcceptorChange): void {
    if (change.type !== "promised" && change.type !== "voted") return;
    const { subject } = change;
    const row = this.rows.get(subject);
    if (change.type === "promised")
      this.rows.set(subject, { subject, promised: change.ballot, vote: row?.vote ?? null });
    else if (row === undefined) this.log.push(change.vote);
    else this.rows.set(subject, { ...row, vote: change.vote });
  }

  get sorted(): readonly DecisionRow[] {
    return [...this.rows.values()].toSorted((a, b) => compareSubjects(a.subject, b.subject));
  }
}

function read(storage: AcceptorStorage, subject: Subject): DecisionRow | undefined {
  const { promised } = storage.subjectState(subject);
  const [vote = null] = storage.votes(subject, slot(1), 1, 1).votes;
  return promised === null ? undefined : { subject, promised, vote };
}

/** Reads pages as lists, backups and handovers do. */
function list(storage: AcceptorStorage, prefix: Subject, rows: number, salvage = false): readonly DecisionRow[] {
  const found: DecisionRow[] = [];
  for (let after: Subject | null = prefix; after !== null;) {
    const page = storage.decisions(after, { ...(salvage && salvageBounds()), prefix, rows });
    found.push(...page.rows);
    after = page.upTo;
  }
  return found;
}

function bytesOf(storage: AcceptorStorage): number {
  return storage.decisionBytes() ?? bytesOf(storage);
}

function expectEqual(stored: Stored, pageRows: number): void {
  const { storage, sorted } = stored;
  // The decisions that are not read singly show whether a list has the waiting ones.
  const some = subjects.filter((_, at) => at % 2 === 0);
  const found = some.map((subject) => read(storage, subject));
  expect(found, "D5 each decision").toEqual(some.map((subject) => stored.rows.get(subject)));
  expect(list(storage, BEFORE_DECISIONS, pageRows), "D5 the pages").toEqual(sorted);

  const prefix = decisionSubject("é");
  const inPrefix = sorted.filter(({ subject }) => subject.startsWith(prefix));
  expect(list(storage, prefix, pageRows), "D5 the pages of a prefix").toEqual(inPrefix);
}

function checkChanges(events: readonly Event[], pageRows: number): void {
  const stored = new Stored();
  for (const one of events) {
    stored.take(one);
    if (one.isCompared) expectEqual(stored, pageRows);
  }
  stored.restart();

  const sizes = stored.sorted.map(({ subject, vote }) =>
    vote === null ? 0 : Buffer.byteLength(subject + vote.value) + limits.decisions.ballotBytes,
  );
  expect(bytesOf(stored.storage), "O10 each vote counts once").toBe(sizes.reduce((a, b) => a + b, 0));

  expectEqual(stored, pageRows);

  const restore = lower({ messagePageRows: 2 });
  while (stored.storage.holdsVotes()) stored.storage.save([{ type: "discarded" }]);
  restore();
  stored.restart();
  expect(list(stored.storage, BEFORE_DECISIONS, pageRows), "M10 the decisions are deleted").toEqual([]);
  expect(stored.sql.all("SELECT 1 FROM bundles"), "M10 the bundles are deleted").toEqual([]);
}

const smallLimits = {
  openPromiseSteps: 3,
  openPromiseCharacters: 300,
  cachedHeads: 3,
  countedDecisionsPerStep: 7,
  leastBundledVotes: 2,
  waitingRows: 20,
  idleRows: 5,
};

test.each([{}, smallLimits])("[D5] [D6] [O10] [M10] the storage equals a map, with the limits %o", async (lowered) => {
  const restore = lower(lowered);
  try {
    const histories = fc.array(event, { minLength: 3, maxLength: 14, size: "max" });
    await fc.assert(fc.property(histories, fc.constantFrom(1, 5, 40), checkChanges), {
      numRuns: 60,
      ...withErrorInReport,
    });
  } finally {
    restore();
  }
});

test("[D6] the storage equals a map after a burst of new decisions that stops at any point", async () => {
  onTestFinished(lower({ leastBundledVotes: 2, waitingRows: 12, idleRows: 5 }));
  const step = fc.record({
    type: fc.constantFrom("vote", "vote", "vote", "idle"),
    fault: fc.constantFrom("none", "none", "none", "none", "restart", "rollback"),
  });
  const order = fc.shuffledSubarray(subjects, { minLength: subjects.length });
  const property = fc.property(order, fc.array(step, { minLength: 4, maxLength: 18, size: "max" }), (ids, steps) => {
    const usual = { round: 1, filling: 0, isCompared: false };
    checkChanges(
      steps.map((one, at) => ({ ...usual, ...one, group: ids.slice(4 * at, 4 * at + 4) })),
      40,
    );
  });
  await fc.assert(property, { numRuns: 40, ...withErrorInReport });
});

/** The columns that a reply depends on, with the key of their rows. */
const columns = {
  decisions: ["id", ["id", "id_checksum", "promised", "ballot", "value", "place"]],
  bundles: ["id", ["ballot", "votes"]],
  waiting: ["id", ["places", "checksum"]],
  votes: ["slot", ["ballot", "value"]],
  acceptor: ["id", ["enrolment", "floor", "highest", "open_promises", "checksum"]],
} as const;

/** An `UPDATE` would move the row to the place of its new id. A disk leaves it where it is. */
function replaceId(sql: NodeSql, id: SqlValue, flipped: Uint8Array): void {
  const [row = {}] = sql.all("SELECT * FROM decisions WHERE id = ?", id);
  // In its record, the id is followed by the promise or by the place, which has three bytes here.
  const following = row["promised"] === null ? Buffer.from(Number(row["place"]).toString(16), "hex") : Buffer.from("[");
  const wanted = Buffer.concat([Buffer.from(String(id)), following]);
  sql.changeFile((file) => {
    for (let at = file.indexOf(wanted); at >= 0; at = file.indexOf(wanted, at + 1)) file.set(flipped, at);
  });
  expect(sql.all("SELECT 1 FROM decisions WHERE +id = ? AND id_checksum = ?", id, row["id_checksum"] ?? 0)).toEqual([]);
}

/** Flips one bit of one byte of the column in one row. @returns false if no row has a value there. */
function flipBit(sql: NodeSql, table: string, key: string, column: string, [row, at, bit]: readonly number[]): boolean {
  const rows = sql.all(`SELECT ${key} AS key, ${column} AS value FROM ${table} WHERE ${column} IS NOT NULL`);
  const { key: id = null, value } = rows[(row ?? 0) % rows.length] ?? {};
  if (value === undefined || value === null) return false;

  if (typeof value === "number") {
    const flipped = Number(BigInt(value) ^ (1n << BigInt((at ?? 0) % 24)));
    sql.all(`UPDATE ${table} SET ${column} = ? WHERE ${key} = ?`, flipped, id);
    return true;
  }
  const [{ bytes } = {}] = sql.all(`SELECT CAST(${column} AS BLOB) AS bytes FROM ${table} WHERE ${key} = ?`, id);
  const flipped = (bytes as Uint8Array).map((byte, index, all) =>
    index === (at ?? 0) % all.length ? byte ^ (1 << (bit ?? 0)) : byte,
  );
  const type = typeof value === "string" ? "TEXT" : "BLOB";
  if (column === key) replaceId(sql, id, flipped);
  else sql.all(`UPDATE ${table} SET ${column} = CAST(? AS ${type}) WHERE ${key} = ?`, flipped, id);
  return true;
}

function unlessDamaged<Result>(work: () => Result, instead: Result): Result {
  try {
    return work();
  } catch (error) {
    if (error instanceof DamagedRow) return instead;
    throw error;
  }
}

function checkDamage(stored: Stored, mostLost: number): void {
  const { storage, rows, log, sorted } = stored;
  if (storage.storedIdentity?.retired !== null) return;

  const sound = subjects.filter((subject) => {
    const found = unlessDamaged(() => read(storage, subject), null);
    if (found !== null) expect(found, "D4 a decision is right, or its read fails").toEqual(rows.get(subject));
    return found !== null;
  });
  expect(
    unlessDamaged(() => list(storage, BEFORE_DECISIONS, 5), sorted),
    "D4 a list is whole, or fails",
  ).toEqual(sorted);
  // A damaged id also fails the reads of some sound rows.
  const salvaged = list(storage, BEFORE_DECISIONS, 5, true);
  const isKept = ({ subject }: DecisionRow): boolean =>
    sound.includes(subject) || salvaged.some((row) => row.subject === subject);
  expect(salvaged, "D4 a recovery gets each sound row").toEqual(sorted.filter(isKept));
  expect(sorted.length - salvaged.length, "D4 the rows that a recovery lacks").toBeLessThanOrEqual(mostLost);

  const votes = unlessDamaged(() => storage.votes(LOG, slot(1), 100, 1e6).votes, log);
  expect(votes, "D4 the votes of the log are right, or their read fails").toEqual(log);
  expect(storage.subjectState(LOG)).toEqual({ promised: null, floor: 0, highest: log.length });
}

const targets = Object.entries(columns).flatMap(([table, [key, names]]) => names.map((name) => [table, name, key]));

test.each(targets)("[D4] a flipped bit in %s.%s changes no reply", async (table, column, key) => {
  const usual = { round: 1, filling: 1, fault: "none", isCompared: false } as const;
  const history: readonly Event[] = [
    { ...usual, type: "vote", group: subjects.slice(0, 20) },
    { ...usual, type: "vote", group: subjects.slice(20, 22) },
    { ...usual, type: "inherit", group: subjects.slice(22, 24) },
    { ...usual, type: "promise", group: subjects.slice(19, 26), round: 2 },
    { ...usual, type: "idle", group: [] },
    { ...usual, type: "vote", group: subjects.slice(30, 40) },
    { ...usual, type: "log", group: [] },
  ];
  const flips = fc.tuple(fc.nat(1_000), fc.noBias(fc.nat(10_000)), fc.nat(7));
  const property = fc.property(flips, (flip) => {
    const stored = new Stored();
    for (const one of history) stored.take(one);
    expect(flipBit(stored.sql, table, key, column, flip)).toBe(true);
    stored.restart();
    checkDamage(stored, table === "bundles" && column === "ballot" ? 20 : 1);
  });
  // The second byte of a ballot is its round, whose change leaves the syntax valid.
  const examples: [[number, number, number]][] = [[[0, 1, 0]], [[1, 1, 0]]];
  await fc.assert(property, { numRuns: column === "id" ? 150 : 25, examples, ...withErrorInReport });
});

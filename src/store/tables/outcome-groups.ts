/**
 * Stores the outcomes of one `POST /batch` in one row, a "group", because a row for each write would double its billed
 * rows. Their ids are `batch/<idempotency key>/<position>`, and the group's id is that without the position.
 *
 * Groups are only a form of storage (SPEC X7). Readers get the rows that `stored_outcomes` would have, and a replica that
 * has loaded a snapshot has them there. An id may be in both tables. Then the later deadline counts, because an outcome
 * is only ever replaced by one with a later deadline. Called by `outcomes.ts` and the digests.
 */
import { assert } from "../../support/assert.ts";
import { isList, isTuple, parseJson } from "../../support/json/json-shape.ts";
import { compareText, hasTable, textIn, type Sql, type SqlRow } from "../../support/storage/sql.ts";
import type { LocalNotes } from "../engine/meta/local-notes.ts";
import { createOutcomeGroups, outcomeGroups } from "../engine/schema.ts";
import type { BeforeChange } from "./earlier-rows.ts";
import { Sweeper } from "./sweeper.ts";

/** One outcome, as an element of the column `outcomes`. */
export type Member = readonly [position: string, deadline: number, fingerprint: string, packedOutcome: unknown];

/** The members by their position. */
type Group = ReadonlyMap<string, Member>;

/** The groups that one statement of a scan reads, and that one step of the sweeper checks. A group may have 130 kB. */
const groupsAtOnce = 8;
/** The ids that are remembered to have no group. Each waiting request has one. */
const mostAbsent = 4096;

/**
 * The id of the group that may have this outcome, or null. An idempotency key with a slash gets no group. So no group's
 * id begins with another one, and the order of the groups is that of their outcomes.
 */
export function groupOf(id: string): string | null {
  const end = id.startsWith("batch/") ? id.indexOf("/", "batch/".length) + 1 : 0;
  return end === 0 || id.includes("/", end) ? null : id.slice(0, end);
}

export class OutcomeGroups {
  readonly #sql: Sql;
  readonly #beforeChange: BeforeChange;
  readonly #sweeper: Sweeper;
  /** Whether the table exists. Null until that was looked up. */
  #exists: boolean | null;
  /** Two caches, with which the writes of one request need one lookup: ids without a group, and the last group read. */
  readonly #absent = new Set<string>();
  #last: { readonly id: string; readonly group: Group } | null = null;
  #added = 0;

  constructor(sql: Sql, storeExists: boolean, notes: LocalNotes, beforeChange: BeforeChange) {
    this.#sql = sql;
    this.#beforeChange = beforeChange;
    this.#exists = storeExists ? null : false;
    this.#sweeper = new Sweeper(sql, notes, {
      name: outcomeGroups,
      expiry: "deadline",
      note: "swept-groups",
      limit: groupsAtOnce,
      beforeDelete: (id) => this.#announce(id, membersIn(this.#select(id) ?? {}) ?? []),
    });
  }

  get #isUsed(): boolean {
    return (this.#exists ??= hasTable(this.#sql, outcomeGroups));
  }

  /** The row of an outcome, even if it has expired. */
  row(id: string): SqlRow | null {
    const groupId = groupOf(id);
    if (groupId === null) return null;
    const member = this.#read(groupId)?.get(id.slice(groupId.length));
    return member === undefined ? null : rowOf(groupId, member);
  }

  #read(id: string): Group | null {
    if (this.#absent.has(id) || !this.#isUsed) return null;
    if (this.#last?.id === id) return this.#last.group;

    const row = this.#select(id);
    if (row === undefined) {
      if (this.#absent.size >= mostAbsent) this.#absent.clear();
      this.#absent.add(id);
      return null;
    }
    const members = membersIn(row);
    assert(members !== null, "X1 a group of outcomes must be readable");
    this.#last = { id, group: byPosition(members) };
    return this.#last.group;
  }

  #select(id: string): SqlRow | undefined {
    return this.#sql.all(`SELECT outcomes FROM ${outcomeGroups} WHERE id = ?`, id)[0];
  }

  /** Adds members to a group, or replaces them. A group exists already if its request was split, or is retried. */
  add(id: string, added: readonly Member[]): void {
    const earlier = this.#read(id);
    this.#announce(id, added);
    if (!this.#isUsed) createOutcomeGroups(this.#sql);
    this.#exists = true;

    const members = earlier === null ? added : [...byPosition([...earlier.values(), ...added]).values()];
    const lastDeadline = members.reduce((last, [, deadline]) => Math.max(last, deadline), 0);
    const statement = `INSERT OR REPLACE INTO ${outcomeGroups} (id, deadline, outcomes) VALUES (?, ?, ?)`;
    this.#sql.all(statement, id, lastDeadline, JSON.stringify(members));
    this.#added += 1;
  }

  /** Called before members change. Open snapshots read them first, and then the caches forget their group. */
  #announce(id: string, members: Iterable<Member>): void {
    for (const [position] of members) this.#beforeChange("outcome", id + position);
    this.#absent.delete(id);
    this.#last = null;
  }

  /** Deletes some groups whose members have all expired. @returns true if there may be more. */
  sweep(now: number): boolean {
    const added = this.#added;
    this.#added = 0;
    return this.#isUsed && this.#sweeper.sweep(now, added);
  }

  /** The first `limit` rows after an id, in order. @param validAt a log time. Rows that expire earlier are left out. */
  after(after: string, limit: number, validAt = 0): readonly SqlRow[] {
    const rows: SqlRow[] = [];
    // The first group may begin before `after`, which may be any id, also one with further slashes.
    for (const group of this.#groupsFrom(/^batch\/[^/]*\//.exec(after)?.[0] ?? after, validAt)) {
      const id = textIn(group, "id");
      // A damaged group must show in a digest, and must not stop the replica that computes it.
      const members = membersIn(group) ?? [["", Number.MAX_SAFE_INTEGER, "unreadable", null]];
      const later = members.filter(([position, deadline]) => id + position > after && deadline >= validAt);
      for (const member of later.toSorted(([a], [b]) => compareText(a, b))) {
        if (rows.push(rowOf(id, member)) >= limit) return rows;
      }
    }
    return rows;
  }

  /** The number of outcomes in all groups, expired ones included. Counting ends above `atMost`. */
  count(atMost: number): number {
    let count = 0;
    for (const group of this.#groupsFrom("", 0)) {
      count += membersIn(group)?.length ?? 1;
      if (count > atMost) break;
    }
    return count;
  }

  *#groupsFrom(first: string, validAt: number): Generator<SqlRow, void> {
    if (!this.#isUsed) return;
    const select = (order: ">=" | ">", id: string): readonly SqlRow[] =>
      this.#sql.all(
        `SELECT id, outcomes FROM ${outcomeGroups} WHERE id ${order} ? AND deadline >= ? ORDER BY id LIMIT ${groupsAtOnce}`,
        ...[id, validAt],
      );
    for (let groups = select(">=", first); ;) {
      yield* groups;
      const last = groups[groupsAtOnce - 1];
      if (last === undefined) return;
      groups = select(">", textIn(last, "id"));
    }
  }
}

/** Merges the first `limit` rows of `stored_outcomes` with those of the groups. @returns the first `limit` of both. */
export function withGrouped(rows: readonly SqlRow[], grouped: readonly SqlRow[], limit: number): readonly SqlRow[] {
  if (grouped.length === 0) return rows;
  const byId = new Map(rows.map((row) => [String(row["id"]), row]));
  for (const row of grouped) {
    const id = textIn(row, "id");
    const own = byId.get(id);
    if (own === undefined || Number(own["deadline"]) < Number(row["deadline"])) byId.set(id, row);
  }
  const sorted = [...byId].toSorted(([a], [b]) => compareText(a, b));
  return sorted.slice(0, limit).map(([, row]) => row);
}

const byPosition = (members: readonly Member[]): Group => new Map(members.map((member) => [member[0], member]));

const rowOf = (groupId: string, [position, deadline, fingerprint, packed]: Member): SqlRow => ({
  id: groupId + position,
  deadline,
  fingerprint,
  outcome: JSON.stringify(packed),
});

const isMember = (value: unknown): value is Member =>
  isTuple(value, 4) && typeof value[0] === "string" && typeof value[1] === "number" && typeof value[2] === "string";

/** @returns null if the row is damaged. */
function membersIn({ outcomes }: SqlRow): readonly Member[] | null {
  const members = typeof outcomes === "string" ? parseJson(outcomes) : null;
  return isList(members) && members.every(isMember) ? members : null;
}

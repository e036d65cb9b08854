/**
 * The store: the state machine of a namespace's log. Its replica applies the chosen batches in order and reads, and
 * peers load snapshots. It uses no Paxos, clock or random numbers. The same slots give the same logical rows and
 * outcomes on every replica, also after restarts (SPEC L1-L4, L7, T1, X1-X3, E1, H1). All data in memory comes from its
 * tables. An empty database reads as an empty store and is not written.
 */
import { assert } from "../support/assert.ts";
import { logTime, nextSlot, revision, slot } from "../support/brand.ts";
import type { ByteString, Instant, LeaseId, LogTime, RequestId, Revision, Slot } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import { unshared } from "../support/memory-budget.ts";
import type { MemoryShare } from "../support/memory-budget.ts";
import type { Sql } from "../support/sql.ts";
import { oldestSemantics, SEMANTICS } from "./commands/command.ts";
import type { Batch, Operation, Outcome } from "./commands/command.ts";
import type { Entry } from "./keys/entry.ts";
import { costOf } from "./commands/operation-table.ts";
import { ChangeLog, mostTouched } from "./history/change-log.ts";
import type { Touched } from "./history/change-log.ts";
import { digestOf, isDigestible } from "./digest.ts";
import type { KeptBatch } from "./history/latest-batches.ts";
import type { Malformed } from "../support/json-shape.ts";
import { claimable, claimedJobs, namedJobs, nothingClaimable } from "./jobs/claim-reads.ts";
import type { Claimable } from "./jobs/claim-reads.ts";
import type { ClaimedJob } from "./jobs/exchange.ts";
import { isJobLease } from "./jobs/keys.ts";
import { findJobs } from "./jobs/listing.ts";
import type { JobsFound, JobsWanted } from "./jobs/listing.ts";
import { wholeNamespace } from "./jobs/order.ts";
import type { TimerList } from "./jobs/order.ts";
import { rowEvents } from "./jobs/row-reads.ts";
import { jobsOfLease } from "./jobs/running.ts";
import { spanOf } from "./keys/listing.ts";
import type { Listing, Page, Unreadable } from "./keys/listing.ts";
import type { PageBounds } from "./keys/keys.ts";
import type { Lease } from "./leases/lease.ts";
import type { LocalNotes } from "./local-notes.ts";
import { EventReader } from "./history/events.ts";
import type { EventBounds, EventQuery, Events } from "./history/events.ts";
import type { BatchContext } from "./keys/key-changes.ts";
import { CommandRunner } from "./command-runner.ts";
import type { Remembered } from "./commands/outcomes.ts";
import { openTables } from "./tables.ts";
import type { StoreTables } from "./tables.ts";
import type { RemoveRow } from "./history/changes.ts";
import type { RangePosition, Stretch } from "./keys/ranges.ts";
import { hasValuesToMove, moveSomeValues } from "./migrations/0002-moving-large-values.ts";
import { pageDigest, rangesAfter } from "./page-digest.ts";
import type { Cursor, PageDigest, RowRange } from "./page-digest.ts";
import { RegistryFormat } from "./registry-format.ts";
import { createTables, markComplete, markIncomplete, prepareTables, putTablesBack, setTablesAside } from "./schema.ts";
import { noteReloaded, reloadReasonIn } from "./snapshot/reload.ts";
import type { Reload, ReloadReason } from "./snapshot/reload.ts";
import { Snapshot } from "./snapshot/snapshot.ts";
import { SnapshotLoad } from "./snapshot/snapshot-load.ts";
import { storeLimits } from "./store-limits.ts";
import type { StoreLimits } from "./store-limits.ts";
import type { KeyRange, RangeQuery, RangeResult, Transaction } from "./transactions/transaction.ts";
import { readTransaction } from "./transactions/read.ts";
import type { ReadResult } from "./transactions/read.ts";
import type { StoreOptions } from "./store-options.ts";

/** The revision of an empty store. As in etcd it is 1, so that 0 can mean "none". */
const firstRevision = revision(1);

export class Store {
  readonly knows = SEMANTICS;
  readonly registryFormat: RegistryFormat;
  readonly #sql: Sql;
  readonly #limits: StoreLimits;
  readonly #memory: MemoryShare;
  #tables: StoreTables;
  #commands: CommandRunner;
  #exists: boolean;
  #load: SnapshotLoad | null = null;
  #reload: Reload | null = null;
  #touched: Touched = [];

  constructor(sql: Sql, options: StoreOptions = {}) {
    this.#sql = sql;
    this.#limits = { ...storeLimits, ...options.limits };
    this.#memory = options.memory ?? unshared;
    this.#exists = prepareTables(sql);
    this.registryFormat = new RegistryFormat(sql);
    this.#tables = openTables(this.#sql, this.#limits, this.#exists);
    this.#commands = new CommandRunner(this.#tables);
    if (this.#exists && this.provenSemantics === oldestSemantics) this.registryFormat.openedAt(this.revision);
    const reason = reloadReasonIn(this.notes);
    if (reason !== null) this.beginReload(reason);
    moveSomeValues(this.#tables);
  }

  get exists(): boolean {
    return this.#exists;
  }

  /** True between `beginLoad` and `endLoad` or `abandonLoad`. The store then reads as empty and applies nothing. */
  get loading(): boolean {
    return this.#load !== null;
  }

  /** Not null while the store's rows are known to be wrong (SPEC L14). It is `loading` for that time. */
  get reload(): Reload | null {
    return this.#reload;
  }

  get appliedSlot(): Slot {
    return this.#tables.history.newest?.slot ?? slot(0);
  }

  get revision(): Revision {
    return this.#tables.history.newest?.revision ?? firstRevision;
  }

  get logTime(): LogTime {
    return this.#tables.history.newest?.stamp ?? logTime(0);
  }

  /** The first revision that can be read. 0 if all of them can. The current one is always readable. */
  get compactedRevision(): Revision {
    return revision(Math.min(this.#firstWatchable, this.revision));
  }

  /**
   * The first revision whose events can be read. It may be the next one, if the history of the current one is deleted.
   */
  get #firstWatchable(): Revision {
    const { history, compaction } = this.#tables;
    return revision(Math.max(history.clearedRevision, compaction.floor));
  }

  /** The semantics that every replica is known to support, because this store has applied them (SPEC L10). */
  get provenSemantics(): number {
    return this.#tables.semantics.newest;
  }

  get notes(): LocalNotes {
    return this.#tables.notes;
  }

  /** The first slot that `batchesFrom` can return. */
  get firstKeptSlot(): Slot {
    return this.#tables.history.firstKeptSlot;
  }

  /** Creates the tables if they do not exist. Called before the first write, and never for a read. */
  create(): void {
    if (this.#exists) return;
    createTables(this.#sql);
    this.#exists = true;
    this.#reopen();
  }

  /**
   * Applies one batch. If this throws, the database has refused a statement or a rule was violated. The memory of this
   * object is then invalid, and its owner must roll back and restart from the tables.
   *
   * @param encoded the chosen value of `batch`. It is stored unchanged for peers.
   * @returns the outcome of each command, in order.
   */
  apply(at: Slot, encoded: string, batch: Batch): readonly Outcome[] {
    assert(!this.loading, "L7 nothing is applied to half a snapshot");
    assert(at === nextSlot(this.appliedSlot), `L1 slots are applied in order: ${at} after ${this.appliedSlot}`);
    assert(batch.semantics <= SEMANTICS, "L4 a batch with unknown semantics is not applied");
    this.create();
    const { keys, leases, sessions, outcomes, history, compaction, clearedDeletions, semantics } = this.#tables;
    semantics.note(batch.semantics);
    const before = this.revision;
    const now = logTime(Math.max(this.logTime, batch.stamp));
    const changes = new ChangeLog((part, rows) => history.insertPart({ slot: at, part, rows }));
    const context: BatchContext = { slot: at, now, revision: before, changes, resultBytes: 0, isBrief: false };
    const results = batch.commands.map((command) => this.#commands.apply(command, context));
    this.#tables.jobRows.flush();
    this.#tables.jobOrder.flush();
    leases.flush();
    sessions.flush(now);
    const position = { slot: at, stamp: now, before, revision: context.revision };
    history.append(position, outcomes.takeAdded(), changes.end(), encoded);
    const mostDelayed = this.#memory.isExceeded("delayedRows") ? 0 : this.#limits.unwrittenRows;
    keys.endBatch({ slot: slot(at - 1), revision: before }, position, encoded.length, mostDelayed);
    const removeRow: RemoveRow = (key, mod, deletion) => {
      // L9: a removed row must not be restored.
      if (mod > (keys.written?.revision ?? Infinity)) keys.settle(position);
      keys.remove(key, mod);
      if (deletion) clearedDeletions.note(key, mod);
    };
    history.clear(removeRow, (batch) => {
      // L9: all rows of this batch are written before it is cleared.
      if (batch > (keys.written?.slot ?? Infinity)) keys.settle(position);
    });
    history.clearUnchanged();
    compaction.sweep(history, removeRow);
    clearedDeletions.flush();
    this.#touch(changes.touched);
    outcomes.forget(now);
    if (at % limits.migrationSlots === 0) moveSomeValues(this.#tables);
    return results;
  }

  /**
   * Writes some of the delayed key rows. Must be called after each step and outside its transaction, because SQLite
   * copies every page that a nested transaction changes.
   */
  writeBehind(): void {
    if (this.#exists) this.#tables.keys.writeBehind();
    this.#memory.hold("delayedRows", this.#tables.keys.delayedBytes);
  }

  /** True if there is work for an idle replica: many delayed rows, or a migration. */
  get mayRest(): boolean {
    const { history, keys } = this.#tables;
    if (hasValuesToMove(this.#tables)) return true;
    return this.#exists && history.newest !== null && keys.mayRest(history.newest, this.#limits.unwrittenRows);
  }

  /** Writes some of the delayed rows, so that the next start need not restore them, and continues a migration. */
  rest(): void {
    moveSomeValues(this.#tables);
    const { history, keys } = this.#tables;
    if (this.#exists && history.newest !== null) keys.rest(history.newest, this.#limits.unwrittenRows);
    this.#memory.hold("delayedRows", keys.delayedBytes);
  }

  get(key: ByteString): Entry | null {
    return this.#exists ? this.#tables.jobRows.entry(key) : null;
  }

  getAt(key: ByteString, at: Revision): Entry | Unreadable | null {
    return this.#unreadable(at) ?? (this.#exists ? this.#tables.keys.at(key, at) : null);
  }

  list(listing: Listing): Page | Unreadable {
    const at = listing.revision ?? this.revision;
    const unreadable = this.#unreadable(at);
    if (unreadable !== null) return unreadable;
    if (!this.#exists) return { type: "page", entries: [], more: false, revision: at };
    const { keys, jobRows } = this.#tables;
    const { prefix, after, limit, maxBytes } = listing;
    const { rows, more } = jobRows.holds(prefix)
      ? jobRows.page(prefix, after, limit, maxBytes)
      : keys.page(spanOf(prefix, after), at, listing);
    return { type: "page", entries: rows, more, revision: at };
  }

  /** The current number of keys with this prefix, counted up to `atMost`. */
  count(prefix: ByteString, atMost: number): number {
    return this.#exists ? this.#tables.keys.count(spanOf(prefix), this.revision, atMost) : 0;
  }

  /** Counts up to `atMost` keys. @returns null if that passes over more than `limit` keys, deleted ones included. */
  countWithin(range: KeyRange, at: Revision | null, atMost: number, limit: number): number | null {
    const { keys, deleted } = this.#tables.ranges.scan(range, at ?? this.revision, Math.min(atMost, limit + 1), limit);
    return keys + deleted > limit ? null : keys;
  }

  /** As in `Ranges`, at the current revision. */
  stretch(range: KeyRange, atMost: number): Stretch | null {
    return this.#tables.ranges.stretch(range, this.revision, atMost);
  }

  /** One page of a range. @returns `more` also if `bounds` left no space for the rest. */
  range(query: RangeQuery, position: RangePosition, bounds: PageBounds, counted?: number): RangeResult | Unreadable {
    const at = query.revision ?? this.revision;
    const unreadable = this.#unreadable(at);
    if (unreadable !== null) return unreadable;
    return this.#exists
      ? this.#tables.ranges.read(query, at, bounds, position, counted)
      : { entries: [], more: false, count: 0 };
  }

  /**
   * The newest change in a range, deletions included. It is the index of the range. If history was deleted it may be
   * later than the actual change, but never earlier (SPEC S5). 0 if nothing has changed. Reads no values.
   * @param atMost with more keys than this, the result is the current revision.
   */
  lastChange(range: KeyRange, atMost: number = limits.rangeKeys): Revision {
    const { ranges, clearedDeletions } = this.#tables;
    return revision(
      Math.max(
        ranges.lastChange(range, atMost) ?? this.revision,
        Math.min(clearedDeletions.lastDeletion(range), this.revision),
      ),
    );
  }

  /** The keys that the operation would examine now. */
  costOf(operation: Operation): number | "too-large" {
    return costOf(this.#tables.ranges, this.revision, operation);
  }

  /** The keys that were examined since the tables were opened. */
  get examined(): number {
    return this.#tables.ranges.examined;
  }

  /** Executes a transaction that only reads. */
  readTransaction(transaction: Transaction): ReadResult {
    assert(this.#exists || this.loading === false, "L7 half a snapshot is not read");
    return readTransaction(this.#tables, this.revision, transaction, (past) => this.#unreadable(past)?.type ?? null);
  }

  /** Events from a position on. Empty if the position is in the future. */
  events(query: EventQuery, bounds: EventBounds): Events | Extract<Unreadable, { type: "compacted" }> {
    const first = this.#firstWatchable;
    if (query.from.revision < first) return { type: "compacted", compactedRevision: first };
    const { keys, history, jobRows } = this.#tables;
    return (
      rowEvents(jobRows, query, this.revision) ?? new EventReader(keys, history).read(query, this.revision, bounds)
    );
  }

  /** The keys that have changed since the last call, for watches that wait for them. */
  takeTouched(): Touched {
    const touched = this.#touched;
    this.#touched = [];
    return touched;
  }

  #touch(keys: Touched): void {
    this.registryFormat.touched(keys);
    const known = this.#touched;
    const isKept = known !== null && keys !== null && known.length + keys.length <= mostTouched;
    this.#touched = isKept ? [...known, ...keys] : null;
  }

  /** The stored outcome of a command, or null. */
  remembered(id: RequestId): Remembered | null {
    return this.#exists ? this.#tables.outcomes.find(id, this.logTime) : null;
  }

  lease(id: LeaseId): Lease | null {
    return this.#exists ? this.#tables.leases.get(id) : null;
  }

  /** Leases after one, ordered by id. */
  leases(after: string, limit: number): readonly Lease[] {
    return this.#exists ? this.#tables.leases.listed(after, limit) : [];
  }

  claimable(queue: string, now: number): Claimable {
    return this.#exists ? claimable(this.#tables, queue, Math.max(now, this.logTime)) : nothingClaimable;
  }

  claimedJobs(queue: string, names: readonly string[], token: number): readonly ClaimedJob[] {
    return claimedJobs(this.#tables, queue, names, token);
  }

  /** The queues that may have changed since the last call, for claims that wait. Null: all of them. */
  takeChangedQueues(): ReadonlySet<string> | null {
    return this.#commands.takeChangedQueues();
  }

  namedJobs(queue: string, names: readonly string[]): readonly Entry[] {
    return this.#exists ? namedJobs(this.#tables, queue, names) : [];
  }

  /** One page of the jobs of a queue. */
  jobs(wanted: JobsWanted, now = 0): JobsFound {
    return this.#exists ? findJobs(this.#tables, wanted, Math.max(now, this.logTime)) : { jobs: [], next: null };
  }

  /** The log time of the first timer in a list. Infinity if there is none. Reads no row unless the timers have changed. */
  firstTimer(list: TimerList): number {
    return this.#exists && this.provenSemantics > oldestSemantics ? this.#tables.jobOrder.firstTimer(list) : Infinity;
  }

  /** The names of the timers that are due at a log time, the earliest first. */
  dueTimers(list: TimerList, at: number, limit: number): readonly string[] {
    if (this.firstTimer(list) > at) return [];
    const first = this.#tables.jobOrder.page(wholeNamespace, list, { after: null, limit });
    return first.filter(({ rank }) => rank <= at).map(({ name }) => name);
  }

  /** At most `limit` keys of a lease, in order. */
  leaseKeys(id: LeaseId, limit: number, after: ByteString | null = null): readonly ByteString[] {
    return this.#exists ? this.#tables.leases.keysOf(id, limit, after) : [];
  }

  /** The number of keys or attempts that end with a lease. Keys are counted up to `atMost`. */
  leaseSize(id: LeaseId, atMost: number): number {
    return (isJobLease(id) ? jobsOfLease(this.#tables, id) : this.leaseKeys(id, atMost)).length;
  }

  /** Leases for which an `expire` command may be proposed: they are overdue by more than the maximum clock skew. */
  dueLeases(now: Instant, limit: number): readonly Lease[] {
    return this.#exists ? this.#tables.leases.due(now, limit) : [];
  }

  /**
   * No lease is due before this time. Null if there is no lease. It may be in the past: then `dueLeases` reads the
   * table again and corrects it, unless leases are really due and their `expire` is not applied yet.
   */
  nextDue(): number | null {
    return this.#exists ? this.#tables.leases.nextDue() : null;
  }

  /** As in `Leases`. */
  nextCheckpoint(after: number, exactUpTo: number): number {
    return this.#exists ? this.#tables.leases.nextCheckpoint(after, exactUpTo) : Infinity;
  }

  /** Applied batches for a peer that catches up. Empty if it has all of them. */
  batchesFrom(from: Slot, maxBytes: number, maxRows: number): readonly KeptBatch[] | "gone" {
    if (from > this.appliedSlot) return [];
    return from < this.firstKeptSlot ? "gone" : this.#tables.history.kept(from, maxBytes, maxRows);
  }

  /** A hash of the logical rows. It reads all of them, so it is for checks and tests only. */
  digest(): string {
    return this.#exists ? digestOf(this.#tables) : "0".repeat(16);
  }

  /** As in `page-digest.ts`. */
  rangesAfter(cursors: readonly Cursor[], rows: number): readonly RowRange[] {
    return rangesAfter(this.#tables, cursors, rows);
  }

  /** As in `page-digest.ts`. */
  pageDigest(ranges: readonly RowRange[], rows: number): PageDigest {
    return pageDigest(this.#tables, ranges, rows);
  }

  /** False if the digest would take longer than one event may. */
  get isDigestible(): boolean {
    return !this.#exists || isDigestible(this.#tables, this.revision);
  }

  openSnapshot(): Snapshot {
    assert(this.appliedSlot > 0, "an empty store has nothing to give");
    const tables = this.#tables;
    return new Snapshot(tables, () => this.#tables === tables);
  }

  /**
   * Begins to load a peer's snapshot. The old tables are kept until the snapshot is complete, because others may rely
   * on the slots that this replica has durably applied (L5). May be called again to start over.
   */
  beginLoad(): void {
    if (!this.loading) setTablesAside(this.#sql);
    this.#exists = false;
    createTables(this.#sql);
    markIncomplete(this.#sql);
    this.registryFormat.forget();
    this.#reopen();
    this.#load = new SnapshotLoad(this.#tables);
  }

  /** Drops the snapshot and restores the store as it was before `beginLoad`. Rows that are wrong stay aside. */
  abandonLoad(): void {
    assert(this.#load !== null, "beginLoad comes before abandonLoad");
    if (this.#reload !== null) return this.#load.hasBegun ? this.beginLoad() : undefined;
    this.#load = null;
    this.#exists = putTablesBack(this.#sql);
    this.#reopen();
  }

  /** L14: sets the rows aside until a snapshot has replaced them, also after restarts. */
  beginReload(reason: ReloadReason): void {
    assert(this.#exists, "only a store with rows is reloaded");
    this.notes.set("reload", reason);
    this.#reload = { reason, slot: this.appliedSlot };
    this.beginLoad();
  }

  /** Uses the rows again that `beginReload` has set aside. */
  cancelReload(): void {
    const reload = this.#reload;
    assert(reload !== null, "beginReload comes before cancelReload");
    this.#reload = null;
    this.abandonLoad();
    this.notes.set("reload", null);
    noteReloaded(this.notes, { ...reload, at: this.logTime, keptRows: true });
  }

  /**
   * @param rows one page. Pages must come in order. @returns null if it was accepted. After a refusal, loading must
   * start over.
   */
  loadPage(rows: string): Malformed | null {
    assert(this.#load !== null, "beginLoad comes before loadPage");
    const refused = this.#load.take(rows);
    this.#tables.keys.flush();
    return refused;
  }

  /** @returns null if the store now has the state of its source. Otherwise loading may start over or be abandoned. */
  endLoad(): Malformed | null {
    assert(this.#load !== null, "beginLoad comes before endLoad");
    const refused = this.#load.finish();
    if (refused !== null) return refused;
    this.#load = null;
    markComplete(this.#sql);
    this.#exists = true;
    this.#reopen();
    if (this.#reload !== null) noteReloaded(this.notes, { ...this.#reload, at: this.logTime, keptRows: false });
    this.#reload = null;
    return null;
  }

  #unreadable(at: Revision): Unreadable | null {
    if (at > this.revision) return { type: "future", revision: this.revision };
    const { compactedRevision } = this;
    return at < compactedRevision ? { type: "compacted", compactedRevision } : null;
  }

  #reopen(): void {
    this.#touch(null);
    this.#tables = openTables(this.#sql, this.#limits, this.#exists);
    this.#commands = new CommandRunner(this.#tables);
  }
}

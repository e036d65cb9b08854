/**
 * The store: the state machine of a namespace's log. Its replica applies the chosen batches in order and reads, and
 * peers load snapshots. It uses no Paxos, clock or random numbers. The same slots give the same logical rows and
 * outcomes on every replica, also after restarts (SPEC L1-L4, L7, T1, X1-X3, E1, H1). All data in memory comes from its
 * tables. An empty database reads as an empty store and is not written.
 */
import { assert } from "../support/assert.ts";
import { logTime, nextSlot, slot, type Slot } from "../support/brand.ts";
import { limits } from "../support/limits.ts";
import { unshared, type MemoryShare } from "../support/memory/memory-budget.ts";
import type { Sql } from "../support/storage/sql.ts";
import type { Batch, Outcome } from "./shared/command.ts";
import { logSemantics, oldestSemantics, SEMANTICS } from "./shared/semantics.ts";
import { ChangeLog, mostTouched, type TouchedKeys } from "./engine/history/change-log.ts";
import { startOf, type EventBounds, type EventQuery } from "./engine/history/events.ts";
import { RecentKeys } from "./engine/history/recent-keys.ts";
import type { Malformed } from "../support/json/json-shape.ts";
import type { LocalNotes } from "./engine/meta/local-notes.ts";
import type { BatchContext } from "./engine/key-changes.ts";
import type { QueueFollower } from "./jobs/operations.ts";
import { CommandRunner } from "./command-runner.ts";
import { openTables, type StoreTables } from "./tables/tables.ts";
import { appendBatch } from "./tables/cleaning.ts";
import { hasValuesToMove, moveSomeValues } from "./engine/migrations/0002-moving-large-values.ts";
import { RegistryFormat } from "./engine/meta/registry-format.ts";
import {
  createTables,
  dropTablesAside,
  markComplete,
  markIncomplete,
  prepareTables,
  putTablesBack,
  setTablesAside,
} from "./engine/schema.ts";
import { noteReloaded, reloadReasonIn, type Reload, type ReloadReason } from "./engine/meta/reload.ts";
import { loadRestoreRow, switchIfFinished } from "./snapshot/restorer.ts";
import { LoadAttempts } from "./snapshot/load-attempts.ts";
import { OpenBackups, type BackupPage } from "./snapshot/open-backups.ts";
import { StoreSpace } from "./tables/space.ts";
import { stateOf, type Usage } from "./settings/usage.ts";
import { Snapshot } from "./snapshot/snapshot.ts";
import { SnapshotLoad } from "./snapshot/snapshot-load.ts";
import { defaultLimits, type StoreLimits } from "./shared/store-limits.ts";
import { StoreReader } from "./store-reader.ts";

export interface StoreOptions {
  readonly limits?: Partial<StoreLimits>;
  /** The store's share of the isolate's memory. It affects when buffered key rows are written, but never an outcome. */
  readonly memory?: MemoryShare;
  /** Measures the database without its free pages. Affects only the clean-up, and which writes the replica accepts. */
  readonly usedBytes?: () => number;
}

export class Store extends StoreReader {
  readonly knows = SEMANTICS;
  readonly registryFormat: RegistryFormat;
  readonly backups: OpenBackups;
  readonly loadAttempts: LoadAttempts;
  /** The last slot that all other replicas are known to have. They may still fetch the later batches (O5). */
  peersSlot = 0;
  readonly #sql: Sql;
  readonly #limits: StoreLimits;
  readonly #memory: MemoryShare;
  protected tables: StoreTables;
  #commands: CommandRunner;
  #space: StoreSpace;
  readonly #usedBytes: StoreOptions["usedBytes"];
  protected hasTables: boolean;
  #load: SnapshotLoad | null = null;
  #reload: Reload | null = null;
  #touched: TouchedKeys = [];
  readonly #recentKeys = new RecentKeys();

  constructor(sql: Sql, options: StoreOptions = {}) {
    super();
    this.#sql = sql;
    this.#limits = { ...defaultLimits(), ...options.limits };
    this.#memory = options.memory ?? unshared;
    this.backups = new OpenBackups(this.#memory);
    this.loadAttempts = new LoadAttempts(sql);
    this.hasTables = prepareTables(sql);
    this.registryFormat = new RegistryFormat(sql);
    this.tables = openTables(this.#sql, this.#limits, this.hasTables);
    this.#commands = new CommandRunner(this.tables);
    this.#usedBytes = options.usedBytes;
    this.#space = new StoreSpace(this.tables, this.#usedBytes);
    if (this.hasTables && this.provenSemantics === oldestSemantics) this.registryFormat.openedAt(this.revision);
    const reason = reloadReasonIn(this.notes);
    if (reason !== null) this.beginReload(reason);
    moveSomeValues(this.tables);
  }

  /** The id of the store's Durable Object, if it has one. */
  get object(): string | null {
    return this.#memory.object;
  }

  /** True between `beginLoad` and `endLoad` or `abandonLoad`. The store then reads as empty and applies nothing. */
  get loading(): boolean {
    return this.#load !== null;
  }

  /** Set while the rows are known to be wrong and await a peer's snapshot (SPEC L14). `loading` is true meanwhile. */
  get reload(): Reload | null {
    return this.#reload;
  }

  /** The applied slot, or during a `reload` the slot of the rows that were set aside. */
  get ownSlot(): Slot {
    return this.#reload?.slot ?? this.appliedSlot;
  }

  get usage(): Usage {
    return this.#space.usage;
  }

  get notes(): LocalNotes {
    return this.tables.notes;
  }

  /** Creates the tables if they do not exist. Called before the first write, and never for a read. */
  create(): void {
    if (this.hasTables) return;
    createTables(this.#sql);
    this.hasTables = true;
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
    const before = this.revision;
    const { now, revision: first } = this.#beginBatch(at, batch);
    const { keys, leases, sessions, outcomes, history, semantics } = this.tables;
    semantics.note(batch.semantics);
    const isSmall =
      batch.commands.length <= limits.store.pendingCommands && encoded.length <= this.#limits.pendingCommandCharacters;
    this.tables.pending.beginBatch(now, isSmall && semantics.newest >= logSemantics.rulesOf050);
    const changes = new ChangeLog((part, rows) => history.insertPart({ slot: at, part, rows }));
    const context: BatchContext = {
      slot: at,
      now,
      revision: first,
      changes,
      resultBytes: 0,
      isBrief: false,
      author: undefined,
    };
    const results = batch.commands.map((command) => this.#commands.apply(command, context));
    this.tables.jobRows.flush();
    this.tables.jobOrder.flush();
    leases.flush();
    sessions.flush(now);
    this.tables.rateLimits.flush(now);
    const position = { slot: at, stamp: now, before, revision: context.revision };
    const mostDelayed = this.#memory.isExceeded("delayedRows") ? 0 : this.#limits.unwrittenRows;
    keys.endBatch({ slot: slot(at - 1), revision: before }, position, encoded.length, mostDelayed);
    const pending = this.tables.pending.endBatch(at);
    appendBatch(this.tables, position, {
      outcomes: outcomes.takeAdded(),
      changes: changes.end(),
      value: encoded,
      pending,
    });
    this.#touch(changes.touched);
    this.#recentKeys.add({ before: first, revision: context.revision, stamp: now }, changes.touched);
    outcomes.forget(now);
    if (at % limits.digests.migrationSlots === 0) moveSomeValues(this.tables);
    this.#space.applied();
    return results;
  }

  /** @returns the log time and the revision with which the commands of the batch begin. A restore may raise both. */
  #beginBatch(at: Slot, batch: Batch): Pick<BatchContext, "now" | "revision"> {
    const now = logTime(Math.max(this.logTime, batch.stamp));
    const usual = { revision: this.revision, now };
    const restored = switchIfFinished(this.tables, batch, at, usual);
    if (restored === null) return usual;
    this.registryFormat.forget();
    this.#reopen();
    return restored;
  }

  /**
   * Writes some of the key rows that were delayed in memory. Must be called after each step of the replica and outside
   * its transaction, because SQLite copies every page that a nested transaction changes.
   */
  writeBehind(): void {
    if (this.hasTables) this.tables.keys.writeBehind();
    this.#memory.hold("delayedRows", this.tables.keys.delayedBytes);
  }

  /** True if there is work for an idle replica: many delayed rows, a migration, or space to free. */
  get mayRest(): boolean {
    const { history, keys } = this.tables;
    if (hasValuesToMove(this.tables) || (!this.loading && this.#space.mayReclaim(this.peersSlot))) return true;
    return this.hasTables && history.newest !== null && keys.mayRest(history.newest, this.#limits.unwrittenRows);
  }

  /** Writes some of the delayed rows, so that the next start need not restore them, and continues a migration. */
  rest(): void {
    if (!this.loading) this.#space.rest(this.peersSlot);
    moveSomeValues(this.tables);
    const { history, keys } = this.tables;
    if (this.hasTables && history.newest !== null) keys.rest(history.newest, this.#limits.unwrittenRows);
    this.#memory.hold("delayedRows", keys.delayedBytes);
  }

  /** Like `events`, for a watch that is already open. A compaction does not end it if it has missed nothing (N6). */
  furtherEvents(query: EventQuery, bounds: EventBounds): ReturnType<StoreReader["events"]> {
    const result = this.events(query, bounds);
    if (result.type === "events" || !this.#recentKeys.isUnchanged(query, result.compactedRevision)) return result;
    return this.events({ ...query, from: startOf(result.compactedRevision) }, bounds);
  }

  /** The keys that have changed since the last call, for watches that wait for them. */
  takeTouched(): TouchedKeys {
    const touched = this.#touched;
    this.#touched = [];
    return touched;
  }

  #touch(keys: TouchedKeys): void {
    this.registryFormat.touched(keys);
    const known = this.#touched;
    const isKept = known !== null && keys !== null && known.length + keys.length <= mostTouched;
    this.#touched = isKept ? [...known, ...keys] : null;
  }

  /** The queues that may have changed since the last call, for workers that wait for jobs. Null: all of them. */
  takeChangedQueues(follower: QueueFollower = "claims"): ReadonlySet<string> | null {
    return this.#commands.takeChangedQueues(follower);
  }

  /** One page of a backup. @param cursor null for the first page. @returns null if the reader must start over. */
  backupPage(id: string, cursor: string | null): BackupPage | null {
    if (this.appliedSlot > 0) return this.backups.page(id, cursor, () => this.openSnapshot("backup"));
    return cursor === null
      ? { slot: slot(0), revision: this.revision, time: logTime(0), rows: "[]", next: null }
      : null;
  }

  openSnapshot(reader: "peer" | "backup" = "peer"): Snapshot {
    assert(this.appliedSlot > 0, "an empty store has nothing to give");
    const tables = this.tables;
    return new Snapshot(tables, () => this.tables === tables, reader);
  }

  /**
   * L34: keeps the history that peers and open backups need, until the next call. At the quota, writes need the space.
   * Batches that changed nothing stay even then, because they would otherwise last only five minutes.
   * @param forPeers the first slot that a peer needs, or Infinity.
   */
  holdHistory(forPeers: number): void {
    const forAll = Math.min(forPeers, this.backups.firstNeededSlot);
    const isFull = forAll < Infinity && stateOf(this.usage) === "exceeded";
    const { history } = this.tables;
    if (isFull) history.hold({ unchanged: forPeers, expired: Infinity, compacted: Infinity });
    else history.hold({ unchanged: forAll, expired: forAll, compacted: forPeers });
  }

  /**
   * Begins to load a peer's snapshot. The old tables are kept until the snapshot is complete, because other replicas
   * may rely on the slots that this replica has durably applied (L5). May be called again to start over.
   */
  beginLoad(): void {
    this.tables.pending.flush();
    if (!this.loading) setTablesAside(this.#sql);
    this.hasTables = false;
    createTables(this.#sql);
    markIncomplete(this.#sql);
    this.registryFormat.forget();
    this.#reopen();
    this.#load = new SnapshotLoad(this.tables, (row) => loadRestoreRow(this.tables, row));
  }

  /** True if a snapshot may not fit beside the old rows. Never during a `reload`, which must keep those rows (L14). */
  get needsRoom(): boolean {
    return this.loading && this.#reload === null && (this.#usedBytes?.() ?? 0) >= 2 * limits.store.reloadableBytes;
  }

  /** Deletes the rows from before `beginLoad`. The caller must know that nobody relies on them (L27). */
  makeRoom(): void {
    assert(this.needsRoom, "L27 old rows are only given up for room");
    dropTablesAside(this.#sql);
  }

  /** Drops the snapshot and puts back the tables from before `beginLoad`. During a `reload` it only starts over. */
  abandonLoad(): void {
    assert(this.#load !== null, "beginLoad comes before abandonLoad");
    if (this.#reload !== null) return this.#load.hasBegun ? this.beginLoad() : undefined;
    this.#load = null;
    this.hasTables = putTablesBack(this.#sql);
    this.#reopen();
  }

  /** L14: sets the rows aside until a snapshot has replaced them, also after restarts. */
  beginReload(reason: ReloadReason): void {
    assert(this.hasTables, "only a store with rows is reloaded");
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

  /** Loads the next page. @returns null if it was accepted. After a refusal, loading must start over. */
  loadPage(rows: string): Malformed | null {
    assert(this.#load !== null, "beginLoad comes before loadPage");
    const refused = this.#load.take(rows);
    this.tables.keys.flush();
    return refused;
  }

  /** @returns null if the store now has the state of its source. Otherwise loading may start over or be abandoned. */
  endLoad(): Malformed | null {
    assert(this.#load !== null, "beginLoad comes before endLoad");
    const refused = this.#load.finish();
    if (refused !== null) return refused;
    this.#load = null;
    markComplete(this.#sql);
    this.hasTables = true;
    this.#reopen();
    if (this.#reload !== null) noteReloaded(this.notes, { ...this.#reload, at: this.logTime, keptRows: false });
    this.#reload = null;
    return null;
  }

  #reopen(): void {
    this.#touch(null);
    this.#recentKeys.clear();
    this.tables = openTables(this.#sql, this.#limits, this.hasTables);
    this.#commands = new CommandRunner(this.tables);
    this.#space = new StoreSpace(this.tables, this.#usedBytes);
  }
}

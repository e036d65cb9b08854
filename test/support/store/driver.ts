/**
 * Drives a store as a replica would: every batch goes through its encoded form, so that nothing is shared between the
 * test and the store. Used by the store's and the registry's tests.
 */
import { decodeBatch } from "../../../src/store/commands/batch-codec.ts";
import type {
  Command,
  Condition,
  ExpiryGuard,
  Fence,
  NeededLease,
  Operation,
  Outcome,
  Part,
} from "../../../src/store/shared/command.ts";
import { lockPrefix, userKey } from "../../../src/store/shared/key-space.ts";
import { oldestSemantics } from "../../../src/store/shared/semantics.ts";
import { Store, type StoreOptions } from "../../../src/store/store.ts";
import type { KeyPage } from "../../../src/store/engine/keys/listing.ts";
import type { KeyTtl, Transaction } from "../../../src/store/shared/transaction.ts";
import { leaseId, logTime, requestId, revision, slot, type ByteString } from "../../../src/support/brand.ts";
import { textOf, utf8 } from "../../../src/support/bytes.ts";
import { batchText } from "../batch-text.ts";
import { NodeSql } from "../node-sql.ts";

export const startTime = 1_000_000;

/** Limits under which a few batches are a long history. */
export const smallLimits = {
  commandLifeMs: 100,
  stampAheadMs: 50,
  deadlineAheadMs: 10_000,
  sessionLifeMs: 1_000,
  historyMs: 200,
  historyRevisions: 5,
  unchangedBatchMs: 150,
  keptSlots: 4,
  unwrittenRows: 3,
  clearedBatchesPerApply: 4,
  clearedOutcomesPerApply: 2,
  snapshotPageRows: 3,
  snapshotPageBytes: 300,
  maxSkewMs: 10,
  endedJobs: 100,
};

export const key = (name: string): ByteString => userKey(utf8(name));
const always: Condition = { type: "always" };

export interface PutParts {
  readonly condition?: Condition;
  readonly lease?: string;
  readonly ttlMs?: number;
  /** The ttl of the key itself, in ms. */
  readonly ttl?: number | undefined;
  /** A lease that must have been granted. */
  readonly tie?: string;
  readonly group?: string;
  /** The allowed prefixes of the lease's keys. */
  readonly within?: readonly string[];
  readonly needs?: { readonly lease: string; readonly renew: boolean; readonly within?: readonly string[] };
  readonly keepIfEqual?: boolean;
}

export function put(name: string, value: string, parts: PutParts = {}): Part {
  const { condition = always, lease, ttlMs = 1_000, tie, group, within, needs, keepIfEqual } = parts;
  const bounds = {
    ...(group === undefined ? {} : { group }),
    ...(within === undefined ? {} : { within: within.map(key) }),
  };
  return {
    type: "put",
    key: key(name),
    value: utf8(value),
    condition,
    ...(lease === undefined ? {} : { lease: { id: leaseId(lease), ttlMs, ...bounds } }),
    ...keyTtl(parts.ttl),
    ...(needs === undefined ? {} : { needs: neededBy(needs) }),
    ...(tie === undefined ? {} : { tie: leaseId(tie) }),
    ...(keepIfEqual === undefined ? {} : { keepIfEqual }),
  };
}

const ownedLike = leaseId(String(1n << 62n));
export const keyTtl = (ms: number | undefined): { readonly ttl?: KeyTtl } =>
  ms === undefined ? {} : { ttl: { ms, ownedLike } };
export const keyExpires = (expires: number): { readonly ttl: KeyTtl } => ({ ttl: { expires, ownedLike } });

const neededBy = ({ lease, renew: renewed, within }: NonNullable<PutParts["needs"]>): NeededLease => ({
  lease: leaseId(lease),
  renew: renewed,
  ...(within === undefined ? {} : { within: within.map(key) }),
});

export const remove = (name: string, condition: Condition = always): Part => ({
  type: "delete",
  key: key(name),
  condition,
});

export const expire = (lease: string, renewal: number, guard?: ExpiryGuard): Operation => ({
  type: "expire",
  lease: leaseId(lease),
  renewal,
  ...(guard === undefined ? {} : { guard }),
});

export const txn = (transaction: Transaction): Part => ({ type: "txn", transaction });
export const together = (required: readonly Part[], optional: readonly Part[] = []): Operation => ({
  type: "atomic",
  required,
  optional,
});
export const grant = (lease: string, ttlMs = 1_000): Operation => ({ type: "grant", lease: leaseId(lease), ttlMs });
export const renew = (lease: string, within?: readonly string[]): Operation => ({
  type: "renew",
  lease: leaseId(lease),
  ...(within === undefined ? {} : { within: within.map(key) }),
});
export const revoke = (lease: string): Operation => ({ type: "revoke", lease: leaseId(lease) });
export const compact = (to: number): Operation => ({ type: "compact", revision: revision(to) });

/** A lock's queue. */
export const queue = (name: string): ByteString => lockPrefix(utf8(name));

export const enqueue = (name: string, lease: string, { ttlMs = 1_000, value = "" } = {}): Operation => ({
  type: "join",
  waitList: queue(name),
  value: utf8(value),
  lease: { id: leaseId(lease), ttlMs },
});

export interface CommandParts {
  readonly id?: string;
  readonly deadline?: number;
  readonly fingerprint?: string;
  readonly order?: { readonly session: string; readonly sequence: number };
  readonly guard?: Fence;
  readonly author?: string;
}

/**
 * The command with plain value bytes, for comparisons. The bytes of short text values are otherwise computed lazily.
 */
export function lookedAt(command: Command): Command {
  const { operation } = command;
  if (operation.type === "put") return { ...command, operation: valueLookedAt(operation) };
  if (operation.type !== "atomic") return command;
  const [required, optional] = [operation.required, operation.optional].map((parts) =>
    parts.map((part) => (part.type === "put" ? valueLookedAt(part) : part)),
  );
  return { ...command, operation: { type: "atomic", required: required ?? [], optional: optional ?? [] } };
}

function valueLookedAt(put: Extract<Operation, { readonly type: "put" }>): typeof put {
  const { text: _, ...rest } = { ...put, value: put.value };
  return rest;
}

export class Driver {
  readonly sql: NodeSql;
  readonly options: StoreOptions;
  store: Store;
  /** The stamp of the next batch. */
  now = startTime;
  /** The lowest semantics of the next batch. */
  semantics: number = oldestSemantics;
  #lastId = 0;

  constructor(options: StoreOptions = {}, sql: NodeSql = new NodeSql()) {
    this.sql = sql;
    this.options = options;
    this.store = new Store(sql, options);
  }

  command(operation: Operation, parts: CommandParts = {}): Command {
    const {
      id = `generated-${(this.#lastId += 1)}`,
      deadline = this.now + 50,
      fingerprint,
      order,
      guard,
      author,
    } = parts;
    return {
      id: requestId(id),
      deadline: logTime(deadline),
      ...(fingerprint === undefined ? {} : { fingerprint }),
      ...(order === undefined ? {} : { order }),
      ...(guard === undefined ? {} : { guard }),
      ...(author === undefined ? {} : { author }),
      operation,
    };
  }

  batch(commands: readonly Command[]): string {
    return batchText({ stamp: logTime(this.now), commands }, this.semantics);
  }

  applyText(text: string): readonly Outcome[] {
    const batch = decodeBatch(text);
    if ("type" in batch) throw new Error(`batch refused: ${JSON.stringify(batch)}`);
    const outcomes = this.store.apply(slot(this.store.appliedSlot + 1), text, batch);
    this.store.writeBehind();
    return outcomes;
  }

  apply(...commands: readonly Command[]): readonly Outcome[] {
    return this.applyText(this.batch(commands));
  }

  /** One command in a batch of its own. */
  one(operation: Operation, parts: CommandParts = {}): Outcome {
    const [outcome] = this.apply(this.command(operation, parts));
    if (outcome === undefined) throw new Error("no outcome");
    return outcome;
  }

  /** Simulates a restart on the same database. */
  reopen(): void {
    this.store = new Store(this.sql, this.options);
  }

  value(name: string): string | null {
    const entry = this.store.get(key(name));
    return entry === null ? null : textOf(entry.value);
  }

  page(prefix: string, limit = 100): KeyPage {
    const page = this.store.list({ prefix: key(prefix), limit, maxBytes: 1_000_000 });
    if (page.type !== "page") throw new Error(page.type);
    return page;
  }

  /** Rows written by `work`. */
  rowsWritten(work: () => void): number {
    const before = this.sql.changes;
    work();
    return this.sql.changes - before;
  }
}

/** Loads a snapshot of `source` into a new store. @returns a driver for that store. */
export function loadFrom(source: Driver, whileReading: (page: number) => void = () => undefined): Driver {
  const snapshot = source.store.openSnapshot();
  const target = new Driver(source.options);
  target.now = source.now;
  target.store.beginLoad();
  let cursor: string | null = null;
  for (let number = 0; ; number += 1) {
    const page = snapshot.page(cursor);
    if (page.type !== "page") throw new Error(page.type);
    const refused = target.store.loadPage(page.rows);
    if (refused !== null) throw new Error(refused.reason);
    whileReading(number);
    cursor = page.next;
    if (cursor === null) break;
  }
  const refused = target.store.endLoad();
  if (refused !== null) throw new Error(refused.reason);
  return target;
}

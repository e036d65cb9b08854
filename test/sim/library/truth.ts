/**
 * What has really happened: a store of its own applies each slot as soon as the acceptors have chosen it. So it is never
 * behind a response. Values contain marks, such as `#writer.1.7#`, which name the call that wrote them.
 */
import { decodeBatch } from "../../../src/store/commands/batch-codec.ts";
import { startOf } from "../../../src/store/engine/history/events.ts";
import { jobOfId, recordKey } from "../../../src/store/jobs/storage/keys.ts";
import { isStopping, readJob, type JobRecord } from "../../../src/store/jobs/storage/record.ts";
import type { StoreLimits } from "../../../src/store/shared/store-limits.ts";
import { Store } from "../../../src/store/store.ts";
import { leaseId, slot, type ByteString } from "../../../src/support/brand.ts";
import { textOf } from "../../../src/support/bytes.ts";
import { NodeSql } from "../../support/node-sql.ts";
import type { ChosenLog } from "../checkers/chosen-log.ts";
import { violated } from "../violated.ts";

export interface TrueChange {
  /** With the byte of its key space. */
  readonly key: string;
  readonly revision: number;
  /** The mark in the new value, or "" if it has none. Null for a deletion. */
  readonly mark: string | null;
  /** The new value. Empty for a deletion. */
  readonly text: string;
  /** The mark before the change. Null if the key did not exist. */
  readonly before: string | null;
  /** The end of a lease's time caused it. */
  readonly isExpiry: boolean;
}

const markIn = (text: string): string => /#[\w.]+#/.exec(text)?.[0] ?? "";

const everyKey = {
  range: { key: "a" as ByteString, end: "\u00ff" as ByteString },
  puts: true,
  deletes: true,
  previous: false,
};
const unbounded = { events: 1e6, bytes: 1e9, changes: 1e6 };

export class Truth {
  /** In the order of the log. */
  readonly changes: TrueChange[] = [];
  /** Each is called with every change, after the whole slot was applied. */
  readonly listeners: ((change: TrueChange) => void)[] = [];
  /** Each is called after every slot. */
  readonly invariants: (() => void)[] = [];
  readonly #current = new Map<string, TrueChange>();
  readonly #sql = new NodeSql();
  readonly #store: Store;
  readonly #chosen: ChosenLog;
  #applied = 0;

  constructor(chosen: ChosenLog, limits: Partial<StoreLimits>) {
    this.#chosen = chosen;
    this.#store = new Store(this.#sql, { limits });
  }

  get revision(): number {
    return this.#store.revision;
  }

  /** The last change of each existing key with this prefix, in the order of the keys. By default now. */
  keys(prefix: string, revision?: number): readonly TrueChange[] {
    const last =
      revision === undefined
        ? this.#current
        : new Map(this.changes.filter((one) => one.revision <= revision).map((one) => [one.key, one]));
    const found = [...last.values()].filter(({ key, mark }) => mark !== null && key.startsWith(prefix));
    return found.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  }

  hasLease(id: string): boolean {
    return this.#store.lease(leaseId(id)) !== null;
  }

  /** Whether this attempt at the job is the valid one now. */
  isRunning(id: string, token: number): boolean {
    const record = this.#job(id);
    return record?.state === "running" && record.token === token;
  }

  isToldToStop(id: string): boolean {
    const record = this.#job(id);
    return record !== null && isStopping(record);
  }

  #job(id: string): JobRecord | null {
    const found = jobOfId(id);
    const entry = found === null ? null : this.#store.get(recordKey(found.queue, found.job));
    return entry === null ? null : readJob(entry.value);
  }

  /** Applies the slots that were chosen since the last call. */
  advance(): void {
    for (let encoded; (encoded = this.#chosen.at(this.#applied + 1)) !== null;) {
      this.#applied += 1;
      const added = this.#apply(encoded);
      this.changes.push(...added);
      for (const change of added) for (const listener of this.listeners) listener(change);
      for (const check of this.invariants) check();
    }
  }

  close(): void {
    this.#sql.close();
  }

  #apply(encoded: string): readonly TrueChange[] {
    const batch = decodeBatch(encoded);
    if ("type" in batch) violated("L4", `slot ${this.#applied} cannot be read: ${batch.type}`);
    const from = startOf(this.revision + 1);
    const outcomes = this.#store.apply(slot(this.#applied), encoded, batch);
    const expiries = outcomes.flatMap((one) => (one.type === "expired" && one.deletedKeys > 0 ? [one.revision] : []));
    const found = this.#store.events({ ...everyKey, from }, unbounded);
    if (found.type !== "events") violated("N1", `the changes of slot ${this.#applied} cannot be read`);
    return found.events.map(({ type, entry: { key, value, modRevision: revision } }) => {
      const text = textOf(value) ?? "";
      const mark = type === "put" ? markIn(text) : null;
      const before = this.#current.get(key)?.mark ?? null;
      const change = { key, revision, mark, text, before, isExpiry: expiries.includes(revision) };
      this.#current.set(key, change);
      return change;
    });
  }
}

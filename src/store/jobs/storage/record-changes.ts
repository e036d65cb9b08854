/**
 * The records that one command of jobs, runs or schedules reads and changes. They are written at the end, each once
 * with its last value (SPEC V1), as a key with history or as a row without history (`rows.ts`).
 */
import { revision, type ByteString, type LeaseId, type Revision } from "../../../support/brand.ts";
import { utf8Length, type BytesOrText } from "../../../support/bytes.ts";
import { limits } from "../../../support/limits.ts";
import { isOfRunOrSchedule } from "../../shared/key-space.ts";
import type { BatchContext, KeyChanges } from "../../engine/key-changes.ts";
import type { JobTables } from "./tables.ts";
import type { JobBudget } from "./budget.ts";
import { storedText } from "./record.ts";
import type { JobRow } from "./rows.ts";

interface NewValue {
  /** A function stands for a value that can be read again, and so need not stay in memory. */
  readonly value: BytesOrText | (() => BytesOrText);
  readonly lease: LeaseId | null;
}

const valueOf = ({ value }: NewValue): BytesOrText => (typeof value === "function" ? value() : value);

const isLarge = (value: BytesOrText): boolean =>
  (typeof value === "string" ? utf8Length(value) : value.length) > limits.jobs.runRowBytes;

export class RecordChanges {
  readonly #tables: JobTables;
  readonly #keys: KeyChanges;
  readonly #context: BatchContext;
  readonly #budget: JobBudget;
  readonly #at: Revision;
  /** The new value of each changed record. Null deletes the record. */
  readonly #changed = new Map<ByteString, NewValue | null>();
  /** The keys of the jobs that this command creates. They contain its new revision, so no lookup could find them. */
  readonly #created = new Set<ByteString>();

  constructor(tables: JobTables, keys: KeyChanges, context: BatchContext, budget: JobBudget) {
    this.#tables = tables;
    this.#keys = keys;
    this.#context = context;
    this.#budget = budget;
    this.#at = revision(context.revision + 1);
  }

  /** Like `read`, but does not count towards the command's limit of reads and writes (`JobBudget`). */
  peek(key: ByteString): BytesOrText | null {
    const changed = this.#changed.get(key);
    if (changed === undefined) return this.#tables.jobRows.value(key);
    return changed === null ? null : valueOf(changed);
  }

  read(key: ByteString): BytesOrText | null {
    const value = this.peek(key);
    this.#budget.spend(value ?? "");
    return value;
  }

  get hasChanges(): boolean {
    return this.#changed.size > 0;
  }

  has(key: ByteString): boolean {
    return this.#changed.has(key);
  }

  /** True if the record is still stored as a key, which its next change replaces by a row. */
  isUnconverted(key: ByteString): boolean {
    const { jobRows } = this.#tables;
    if (!jobRows.holds(key) || this.has(key) || !jobRows.mayHaveKeys(key)) return false;
    return jobRows.row(key) === null && this.#keys.existing(key) !== null;
  }

  markCreated(key: ByteString): void {
    this.#created.add(key);
  }

  /** @param lease ignored if the record is stored as a row, because only keys can be tied to a lease. */
  put(key: ByteString, value: NewValue["value"], lease: LeaseId | null = null): void {
    this.#changed.set(key, { value, lease });
    this.#budget.spend(typeof value === "function" ? "" : value);
  }

  delete(key: ByteString): void {
    this.#changed.set(key, null);
    this.#budget.spend("");
  }

  write(): void {
    const { jobRows } = this.#tables;
    this.#keys.combining(() => {
      for (const [key, next] of this.#changed) {
        const hasChanged = jobRows.holds(key) ? this.#writeRow(key, next) : this.#writeKey(key, next);
        if (hasChanged) this.#context.revision = this.#at;
      }
    });
  }

  #writeKey(key: ByteString, next: NewValue | null): boolean {
    const current = this.#created.has(key) ? null : this.#keys.existing(key);
    if (next !== null) this.#keys.put(key, current, valueOf(next), next.lease, this.#at, this.#context);
    else if (current !== null) this.#keys.remove(key, current, this.#at, this.#context);
    return next !== null || current !== null;
  }

  #writeRow(key: ByteString, next: NewValue | null): boolean {
    const { jobRows, leases } = this.#tables;
    const isCreated = this.#created.has(key);
    const current = isCreated ? null : jobRows.row(key);
    // J89: a record is either a row or a key, and may change between the two with its size.
    if (next !== null && isOfRunOrSchedule(key) && isLarge(valueOf(next))) {
      if (current !== null) this.#setRow(key, current, null);
      jobRows.noteKey(key);
      return this.#writeKey(key, next);
    }
    const earlier = isCreated || current !== null || !jobRows.mayHaveKeys(key) ? null : this.#keys.existing(key);
    if (earlier !== null) {
      // The key is detached directly, so that its lease does not end with it: the lease's jobs may go on as rows.
      if (earlier.lease !== null) leases.detach(earlier.lease, key);
      this.#keys.remove(key, { ...earlier, lease: null }, this.#at, this.#context);
    }
    if (next === null && current === null) return earlier !== null;
    this.#setRow(key, current, next === null ? null : { key, mod: this.#at, value: storedText(valueOf(next)) });
    this.#context.changes.touch(key);
    return true;
  }

  #setRow(key: ByteString, before: JobRow | null, after: JobRow | null): void {
    const { jobRows } = this.#tables;
    if (isOfRunOrSchedule(key)) jobRows.replaced.add(key, this.#at, before);
    jobRows.set(key, before, after);
  }
}

/**
 * Stores the jobs that one command changes. Below semantics 4, a job is one key with all its fields,
 * tied to the lease of its claim (the worker's request that got the job). From semantics 4 on, a
 * job is a small row. Its large fields are separate keys, and a list records its claim (SPEC J26, J27).
 */
import type { ByteString, LeaseId, Revision } from "../../../support/brand.ts";
import type { BytesOrText } from "../../../support/bytes.ts";
import type { JobTables } from "./tables.ts";
import { recordKey, type JobName } from "./keys.ts";
import { fieldKeysOf, withoutLargeFields } from "./large-fields.ts";
import type { RecordChanges } from "./record-changes.ts";
import { jobText, readJob, type JobRecord } from "./record.ts";
import { endClaimIfDone, runningRow } from "./running.ts";

/** What a record adds to the `bytes` of its queue. Done and cancelled jobs add nothing, as their number is limited. */
function countedBytes(record: JobRecord | null): number {
  if (record === null || record.state === "done" || record.state === "cancelled") return 0;
  return record.errors.reduce((sum, { apart }) => sum + (apart?.bytes ?? 0), record.dataBytes + record.checkpointBytes);
}

export class StoredJobs {
  readonly #tables: JobTables;
  readonly #records: RecordChanges;
  /** The revision before the command. */
  readonly #before: Revision;
  /** By queue, the tokens of the claims of which a job has stopped running. Their leases may have to end. */
  readonly #left = new Map<string, Set<number>>();
  /** The last parsed record. It saves parsing again, because a job is mostly written right after it was read. */
  #last: { readonly value: BytesOrText; readonly record: JobRecord } | null = null;
  #lastKey: { readonly queue: string; readonly job: JobName; readonly key: ByteString } | null = null;

  constructor(tables: JobTables, records: RecordChanges, before: Revision) {
    this.#tables = tables;
    this.#records = records;
    this.#before = before;
  }

  read(queue: string, job: JobName): JobRecord | null {
    return this.#parsed(this.#records.read(this.#keyOf(queue, job)));
  }

  /** @returns the change of the queue's `bytes`. */
  write(queue: string, job: JobName, isNew: boolean, after: JobRecord, lease: LeaseId | null): number {
    const key = this.#keyOf(queue, job);
    if (isNew) this.#records.markCreated(key);
    if (!this.#tables.jobRows.isInUse) {
      this.#records.put(key, jobText(after), lease);
      return 0;
    }
    const stored = isNew ? null : this.#parsed(this.#records.peek(key));
    const { record, values } = withoutLargeFields(queue, job, after);
    this.#replace(queue, job, stored, record);
    // A job that is a key has its large fields inline. They are read again, as those of 1,000 jobs exceed the memory.
    const inKey = stored === null || values.size === 0 ? null : withoutLargeFields(queue, job, stored).values;
    for (const [field, value] of values)
      this.#records.put(field, inKey?.get(field) === value ? this.#readerOf(queue, job, field) : value);
    this.#records.put(key, jobText(record));
    return countedBytes(record) - countedBytes(stored);
  }

  /** @returns the change of the queue's `bytes`. */
  delete(queue: string, job: JobName): number {
    const key = this.#keyOf(queue, job);
    const stored = this.#tables.jobRows.isInUse ? this.#parsed(this.#records.peek(key)) : null;
    this.#replace(queue, job, stored, null);
    this.#records.delete(key);
    return -countedBytes(stored);
  }

  /** Ends the leases of claims that have no running job left. Called after the records were written. */
  endClaims(): void {
    for (const [queue, tokens] of this.#left) for (const token of tokens) endClaimIfDone(this.#tables, queue, token);
  }

  /** Deletes the large fields that the job no longer has, and lists it under its claim. */
  #replace(queue: string, job: JobName, before: JobRecord | null, after: JobRecord | null): void {
    const { jobOrder } = this.#tables;
    const to = after === null ? null : runningRow(queue, job, after);
    if (to !== null) jobOrder.add(queue, to, to.name);
    if (before === null) return;
    const kept = after === null ? [] : fieldKeysOf(queue, job, after);
    for (const field of fieldKeysOf(queue, job, before)) if (!kept.includes(field)) this.#records.delete(field);
    const from = runningRow(queue, job, before);
    if (from === null || from.name === to?.name) return;
    jobOrder.remove(queue, from, from.name);
    this.#left.getOrInsertComputed(queue, () => new Set()).add(before.token);
  }

  /** Returns a function that reads a large field from the job's record as it was stored in a key. */
  #readerOf(queue: string, job: JobName, field: ByteString): () => string {
    return () => {
      const value = this.#tables.keys.at(recordKey(queue, job), this.#before)?.value ?? "{}";
      return withoutLargeFields(queue, job, readJob(value)).values.get(field) ?? "null";
    };
  }

  /** Reuses the last key, because the runtime hashes each new string again for a lookup in a map. */
  #keyOf(queue: string, job: JobName): ByteString {
    if (this.#lastKey?.job !== job || this.#lastKey.queue !== queue)
      this.#lastKey = { queue, job, key: recordKey(queue, job) };
    return this.#lastKey.key;
  }

  #parsed(value: BytesOrText | null): JobRecord | null {
    if (value === null) return null;
    if (this.#last?.value !== value) this.#last = { value, record: readJob(value) };
    return this.#last.record;
  }
}

/**
 * The large fields of a job: its data, checkpoint, result, error messages and stacks. Each is a key of its own, so the
 * record stays small and a change of the job touches none of them (SPEC J27).
 */
import type { ByteString } from "../../../support/brand.ts";
import { utf8Length, type BytesOrText } from "../../../support/bytes.ts";
import { limits } from "../../../support/limits.ts";
import { jobSpaceOf } from "../../shared/key-space.ts";
import { holderIn } from "./kept-key.ts";
import { dataKey, partsOf, within, type JobName } from "./keys.ts";
import { jobText, readJob, storedText, type JobError, type JobRecord } from "./record.ts";
import { withSharedTexts } from "./shared-texts.ts";

export type ReadValue = (key: ByteString) => BytesOrText | null;

export interface DividedRecord {
  readonly record: JobRecord;
  readonly values: ReadonlyMap<ByteString, string>;
}

const fieldKey = (queue: string, job: JobName, field: "checkpoint" | "result" | number): ByteString =>
  within("job-data", queue, `${job}/${field}`);

/** J60: the id is a hash of the stack, so attempts that fail in the same way share one key. Its value is JSON. */
export const stackKey = (queue: string, job: JobName, id: string): ByteString =>
  within("job-data", queue, `${job}/stack-${id}`);

const texts = [
  { field: "checkpoint", size: "checkpointBytes" },
  { field: "result", size: "resultBytes" },
] as const;

/** The size of a text inside a record. */
const sizeOf = (text: string): number => utf8Length(JSON.stringify(text));

export function withoutLargeFields(queue: string, job: JobName, whole: JobRecord): DividedRecord {
  const values = new Map<ByteString, string>();
  let record = whole;
  for (const { field, size } of texts) {
    const text = whole[field];
    if (text === null) continue;
    const bytes = sizeOf(text);
    if (bytes > limits.jobs.jobInlineBytes) {
      values.set(fieldKey(queue, job, field), text);
      record = { ...record, [field]: null, [size]: bytes };
    } else if (whole[size] > 0) record = { ...record, [size]: 0 };
  }
  if (whole.errors.length === 0) return { record, values };
  let id = Math.max(...whole.errors.map(({ apart }) => apart?.id ?? 0));
  const errors = whole.errors.map((error): JobError => {
    const bytes = sizeOf(error.message);
    if (bytes <= limits.jobs.jobInlineErrorBytes) return error;
    id += 1;
    // The message is stored as JSON, because a truncated message may end in half a surrogate pair.
    values.set(fieldKey(queue, job, id), JSON.stringify(error.message));
    return { ...error, message: "", apart: { id, bytes } };
  });
  return { record: { ...record, errors }, values };
}

/** The keys of the fields that this record stores apart, except for its data. */
export function fieldKeysOf(queue: string, job: JobName, record: JobRecord): readonly ByteString[] {
  const keys: ByteString[] = [];
  for (const { field, size } of texts) if (record[size] > 0) keys.push(fieldKey(queue, job, field));
  for (const { apart } of record.errors) if (apart !== undefined) keys.push(fieldKey(queue, job, apart.id));
  for (const { stack } of record.errors) if (stack !== undefined) keys.push(stackKey(queue, job, stack));
  return keys;
}

export function withLargeFields(read: ReadValue, queue: string, job: JobName, record: JobRecord): JobRecord {
  const textAt = (field: Parameters<typeof fieldKey>[2]): string =>
    storedText(read(fieldKey(queue, job, field)) ?? "null");
  const errors = record.errors.map(({ apart, ...error }) =>
    apart === undefined ? error : { ...error, message: String(JSON.parse(textAt(apart.id))) },
  );
  let whole: JobRecord = { ...record, errors };
  for (const { field, size } of texts) if (record[size] > 0) whole = { ...whole, [field]: textAt(field), [size]: 0 };
  return whole;
}

/** The value of a row as gateways read it. A job's record gets its large fields back, and a key names its job. */
export function wholeEntry(read: ReadValue, key: ByteString, value: string): string {
  if (jobSpaceOf(key) === "unique-job") return holderIn(value);
  // The text is searched first, because most records have no large fields and need not be parsed.
  const parts = jobSpaceOf(key) === "job" && /"(?:checkpointBytes|resultBytes|apart)":/.test(value) && partsOf(key);
  return parts ? jobText(withLargeFields(read, parts.queue, parts.rest, readJob(value))) : value;
}

export const dataOf = (read: ReadValue, queue: string, job: JobName, record: JobRecord): string =>
  record.data ?? withSharedTexts(read, storedText(read(dataKey(queue, job)) ?? "null"));

/** About the size of a job with all its fields, in bytes. */
export const sizeOfJob = (record: JobRecord): number =>
  record.errors.reduce(
    (sum, { apart }) => sum + (apart?.bytes ?? 0),
    utf8Length(jobText(record)) + record.dataBytes + record.checkpointBytes + record.resultBytes,
  );

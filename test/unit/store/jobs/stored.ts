/** Looks at how a store holds its jobs, and copies it. */
import { expect } from "vitest";
import { jobPrefixes, type JobSpace } from "../../../../src/store/shared/key-space.ts";
import { loadFrom } from "../../../support/store/driver.ts";
import { Jobs } from "../../../support/store/job-driver.ts";
import type { AttemptUpdate } from "../../../../src/store/jobs/queues/job-commands.ts";

/** The number of current keys in a space. */
export const keysIn = ({ store }: Jobs, space: JobSpace): number => store.count(jobPrefixes[space], 1e6);

export function rowsIn({ sql, store }: Jobs, space: JobSpace): number {
  // A digest flushes the pending rows.
  store.digest();
  const statement = "SELECT count(*) AS n FROM job_rows WHERE substr(key, 1, 2) = CAST(? AS BLOB)";
  return Number(sql.all(statement, jobPrefixes[space])[0]?.["n"]);
}

/** A replica that has loaded a snapshot. It must have the rows that the source had when the snapshot was opened. */
export function copyOf(source: Jobs, whileReading?: (page: number) => void): Jobs {
  const digest = source.store.digest();
  const { sql, now, store } = loadFrom(source, whileReading);
  expect(store.digest()).toBe(digest);
  return Object.assign(new Jobs(source.options, sql), { now, semantics: source.semantics });
}

/** JSON text of this many bytes. Inside a record it has four more. */
export const text = (bytes: number, letter = "x"): string => JSON.stringify(letter.repeat(bytes - 2));

export const checkpoint = (value: string): AttemptUpdate => ({ type: "beat", progress: null, checkpoint: value });
export const progress: AttemptUpdate = { type: "beat", progress: 0.5, checkpoint: null };

/** Runs attempts at a job, and reads their stacks. */
import { expect } from "vitest";
import type { AttemptUpdate } from "../../../../../src/store/jobs/queues/job-commands.ts";
import { stackKey } from "../../../../../src/store/jobs/storage/large-fields.ts";
import { storedText } from "../../../../../src/store/jobs/storage/record.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { failed, type Jobs } from "../../../../support/store/job-driver.ts";

export const { jobFailures, jobStackCharacters, throughputPeriodMs, throughputPeriods } = limits.jobs;
export const thrown = (stack: string): AttemptUpdate => failed({ afterMs: 0, stack });

/** Runs one attempt at the next job, which takes 70 ms. */
export function attempt(jobs: Jobs, update: AttemptUpdate): void {
  const { jobs: names, token } = jobs.claim();
  jobs.now += 70;
  expect(jobs.report(names[0] ?? "", token, update)).toBe("ok");
}

export const stacksOf = (jobs: Jobs, job: string): readonly unknown[] =>
  jobs.job(job).errors.map(({ stack = "" }): unknown => {
    const entry = jobs.store.get(stackKey(jobs.queue, job, stack));
    return entry && JSON.parse(storedText(entry.value));
  });

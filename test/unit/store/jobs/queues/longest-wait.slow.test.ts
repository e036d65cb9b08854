/** Tests which job gives a queue the age of its ready jobs. */
import { expect, test, vi } from "vitest";
import { readJob, waitsSince } from "../../../../../src/store/jobs/storage/record.ts";
import { JobRows } from "../../../../../src/store/jobs/storage/rows.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { failed, Jobs, type NewParts } from "../../../../support/store/job-driver.ts";

function waitedMs({ store, queue, now }: Jobs): number {
  const { jobs } = store.jobs({ queue, which: "oldest", after: null, limit: 2 });
  return now - Math.min(...jobs.map(({ value }) => waitsSince(readJob(value))));
}

function failAll(jobs: Jobs, update = failed({ retry: false })): void {
  while (jobs.claimableIn === 0) {
    const { jobs: names, token } = jobs.claim(100);
    jobs.answer(
      { type: "report", reports: names.map((job) => ({ queue: jobs.queue, job, token, update })) },
      "reported",
    );
  }
}

/** Each puts a job at the front of the queue, which is ready after 9 s. @returns what makes it ready. */
const causes: Record<string, (jobs: Jobs, parts: NewParts) => () => unknown> = {
  "a dead job is retried": (jobs, parts) => {
    const [job = ""] = jobs.add(parts);
    failAll(jobs);
    return () => jobs.change("retry", job);
  },
  "a cancelled job is retried": (jobs, parts) => {
    const [job = ""] = jobs.add(parts);
    jobs.change("cancel", job);
    return () => jobs.change("retry", job);
  },
  "the pause of a failed job ends": (jobs, parts) => {
    jobs.add(parts);
    failAll(jobs, failed({ afterMs: 9000 }));
    return () => jobs.claim();
  },
  "a delay ends": (jobs, parts) => {
    jobs.add({ ...parts, delayMs: 9000 });
    return () => jobs.claim();
  },
};

const places: readonly (readonly [front: NewParts, waiting: NewParts])[] = [
  [{}, {}],
  [{ group: "a" }, { group: "a" }],
  [{ group: "a" }, { group: "b" }],
  [{ group: "a" }, {}],
  [{ priority: 9 }, { priority: 1 }],
];

test.each(Object.keys(causes))("[J43] the age stays when %s", (cause) => {
  for (const [front, waiting] of places) {
    const jobs = new Jobs();
    const makeReady = causes[cause]?.(jobs, front);
    jobs.update({ paused: true });
    jobs.now += 1000;
    jobs.add(waiting);
    jobs.now += 8000;
    makeReady?.();
    expect([front, waiting, waitedMs(jobs)]).toEqual([front, waiting, 8000]);
  }
});

test("[J43] of jobs that were all retried, the one that was retried first has waited longest", () => {
  const jobs = new Jobs();
  const names = jobs.add({}, {}, {});
  failAll(jobs);
  for (const at of [1, 2, 0]) {
    jobs.change("retry", names[at] ?? "");
    jobs.now += 1000;
  }
  expect(waitedMs(jobs)).toBe(3000);
});

test.each([
  ["one group", () => ""],
  ["a group each", String],
])("[J43] a bounded search finds the job behind a large bulk retry, with %s", (_, groupOf) => {
  const jobs = new Jobs();
  for (let at = 0; at < 2 * limits.jobs.jobsReadForAge; at += 1000)
    jobs.add(...Array.from({ length: 1000 }, (_one, index) => ({ group: groupOf(at + index) })));
  failAll(jobs);
  for (const at of [-1, -2, -3]) {
    jobs.add({ group: groupOf(at) });
    jobs.now += 1000;
  }
  jobs.bulk("retry", "dead");
  jobs.tend();
  const reads = vi.spyOn(JobRows.prototype, "value");
  expect(waitedMs(jobs)).toBe(3000);
  expect(reads.mock.calls.length).toBeLessThan(1.3 * limits.jobs.jobsReadForAge);
  reads.mockRestore();
});

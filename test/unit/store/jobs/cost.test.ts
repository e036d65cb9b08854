/** The database cost of jobs. */
import { expect, it, vi } from "vitest";
import type { Outcome } from "../../../../src/store/shared/command.ts";
import type { JobCommand } from "../../../../src/store/jobs/commands.ts";
import { smallLimits } from "../../../support/store/driver.ts";
import { done, Jobs, newJob } from "../../../support/store/job-driver.ts";
import type { NewJob } from "../../../../src/store/jobs/queues/job-commands.ts";

/** Half of the waiting jobs are delayed. */
function costOfClaim(waiting: number, max: number): { readonly statements: number; readonly rows: number } {
  const jobs = new Jobs();
  jobs.add(...Array.from({ length: waiting }, (_, at) => ({ delayMs: (at % 2) * 60_000 })));
  const all = vi.spyOn(jobs.sql, "all");
  expect(jobs.claim(max).jobs).toHaveLength(max);
  return { statements: all.mock.calls.length, rows: all.mock.results.flatMap(({ value }): unknown => value).length };
}

it("a claim reads the same rows, however many jobs wait", () => {
  expect(costOfClaim(1000, 1)).toEqual(costOfClaim(300, 1));
});

it("a claim of 100 jobs needs fewer than 50 statements", () => {
  expect(costOfClaim(400, 100).statements).toBeLessThan(50);
});

/** Rows and statements for each job, while the queue deletes old jobs and the store clears its history. */
function costOfLife(commands: number, jobsEach: number): { readonly rows: number; readonly statements: number } {
  const jobs = new Jobs({ limits: { ...smallLimits, endedJobs: 300 } });
  const { queue } = jobs;
  const batch = (commandOf: (index: number) => JobCommand): readonly Outcome[] => {
    jobs.now += 40;
    const all = Array.from({ length: commands }, (_, at) => jobs.command({ type: "jobs", command: commandOf(at) }));
    return jobs.apply(...all);
  };
  const live = (): void => {
    batch(() => ({ type: "add", queue, jobs: Array<NewJob>(jobsEach).fill(newJob({ data: "x".repeat(298) })) }));
    const claims = batch(() => ({ type: "claim", queue, max: jobsEach, worker: "w", leaseGroup: null }));
    batch((at) => {
      const claim = claims[at];
      if (claim?.type !== "jobs" || claim.answer.type !== "claimed") throw new Error("no claim");
      const { jobs: names, token } = claim.answer;
      return { type: "report", reports: names.map((job) => ({ queue, job, token, update: done() })) };
    });
  };
  for (let round = 0; round < 8; round += 1) live();
  const all = vi.spyOn(jobs.sql, "all");
  const rows = jobs.rowsWritten(() => [live(), live()]);
  expect(jobs.state).toMatchObject({ waiting: 0, running: 0, done: 300 });
  const lives = 2 * commands * jobsEach;
  return { rows: rows / lives, statements: all.mock.calls.length / lives };
}

it("[J27] the life of a job writes fewer than 4.5 rows in batches of 100", () => {
  const { rows, statements } = costOfLife(1, 100);
  expect(rows).toBeGreaterThan(4);
  expect(rows).toBeLessThan(4.5);
  expect(statements).toBeLessThan(0.5);
});

it("[J27] single jobs of 64 workers write as few, and share their statements", () => {
  const { rows, statements } = costOfLife(64, 1);
  expect(rows).toBeLessThan(4.5);
  expect(statements).toBeLessThan(0.75);
});

it("a claim that follows a restart reads its jobs with few statements", () => {
  const jobs = new Jobs();
  jobs.add(...Array.from({ length: 200 }, () => ({})));
  jobs.reopen();
  const all = vi.spyOn(jobs.sql, "all");
  jobs.claim(100);
  expect(all.mock.calls.filter(([statement]) => statement.includes("FROM job_rows")).length).toBeLessThan(12);
});

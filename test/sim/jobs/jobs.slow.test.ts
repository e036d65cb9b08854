/** Queues, workflows and schedules in a simulated cluster. `npm run sim -- --mode jobs` runs more seeds. */
import { expect, it } from "vitest";
import { exercise, runSeed } from "../exercise.ts";

/** What must have happened at least once. */
const happened = [
  "job-added-200",
  "job-report-lost",
  "job-timed-out",
  "job-snoozed",
  "job-stack-stored",
  "job-write-fenced",
  "job-result-with-writes",
  "job-result-with-follow-up",
  "job-claimed-by-report",
  "job-deleted-in-bulk",
  "queue-paused",
  "job-pushed",
  "push-refused",
  "run-merge-checked",
  "run-failure-checked",
  "schedule-on-time",
  "schedule-paused",
];

it("[J1] [J2] [J3] [J4] [J5] [J6] [J7] [J8] [J9] [J13] [J16] [J17] [J28] [J29] [J30] [J31] [J32] [J33] [J34] [J35] [J60] [J61] [J85] hold while workers, regions and clocks fail", async () => {
  const { missing } = await exercise([3], happened, () => ({ jobs: true }));
  expect(missing).toEqual([]);
});

it("[J95] [J96] hold while clients cancel and retry runs", async () => {
  const { missing } = await exercise([7], ["run-retried", "run-dead-job-replaced"], () => ({ jobs: true }));
  expect(missing).toEqual([]);
});

it("[J28] a pushed job that the job 401 replaces counts as no refusal", async () => {
  const { counts } = await runSeed(524_300_078, { jobs: true });
  expect(counts["job-pushed"]).toBeGreaterThan(0);
});

/** Queues that delete their done jobs early, in a simulated cluster whose regions change or are upgraded. */
import { expect, it } from "vitest";
import { exercise } from "../exercise.ts";
import { keepsFewJobs } from "./kept-keys.ts";

const happened = ["job-key-kept", "job-follow-up-dead", "run-failure-checked"];

it("[J98] [J99] [J100] hold while workers, regions and clocks fail", async () => {
  // The regions change with the seed 9, and one is upgraded with the seed 5.
  const { missing } = await exercise([9, 5], happened, () => ({ jobs: true }), 60, keepsFewJobs);
  expect(missing).toEqual([]);
});

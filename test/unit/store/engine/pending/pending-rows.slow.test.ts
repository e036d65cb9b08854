/** Pending rows under a flood of jobs. */
import { expect, it } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { Jobs } from "../../../../support/store/job-driver.ts";

it("[L31] a flood stores a limited amount of changes in a minute", () => {
  const jobs = new Jobs().upgrade();
  for (let batch = 0; batch < 400; batch += 1)
    jobs.add(...Array.from({ length: 10 }, () => ({ data: "x".repeat(200) })));
  const [row] = jobs.sql.all("SELECT sum(length(pending)) AS n FROM batches");
  expect(Number(row?.["n"]) / limits.store.pendingCharactersPerMinute).toBeCloseTo(1, 1);
  jobs.now += 60_000;
  expect(jobs.rowsWritten(() => jobs.add({}))).toBe(1);
});

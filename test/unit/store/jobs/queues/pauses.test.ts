/** Tests that paused time does not count for `startWithin`, against a sum of the other time. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { Jobs } from "../../../../support/store/job-driver.ts";

const dayMs = 86_400_000;
const open = { paused: false, concurrency: null };
const days = fc.array(fc.constantFrom(open, open, { paused: true }, { concurrency: 0 }), { maxLength: 12 });

test("[J84] a job expires only by the days on which it was ready in an open queue", async () => {
  const property = fc.property(days, fc.nat(2), (all, delayDays) => {
    const jobs = new Jobs();
    jobs.set({ startWithinMs: 2 * dayMs });
    const added = all.flatMap((settings) => {
      jobs.update(settings);
      const names = jobs.add({ delayMs: delayDays * dayMs });
      jobs.now += dayMs;
      return names;
    });
    jobs.update(open);
    jobs.claim(100);
    const openDays = all.map((_, day) => all.slice(day + delayDays).filter((one) => one === open).length);
    expect(added.map((job) => jobs.job(job).state === "dead")).toEqual(openDays.map((count) => count > 2));
  });
  await fc.assert(property, { numRuns: 30, seed: 1 });
});

test("[J84] a job survives more pauses than its queue remembers", () => {
  const jobs = new Jobs();
  const added = jobs.add({});
  for (let pauses = 0; pauses < 2 * limits.jobs.queuePauses; pauses += 1) {
    jobs.update({ paused: true });
    jobs.now += 15 * dayMs;
    jobs.update(open);
  }
  expect([jobs.claim().jobs, jobs.state.pauses.length]).toEqual([added, limits.jobs.queuePauses]);
});

test.each([
  [logSemantics.jobRulesOf040, "dead"],
  [logSemantics.rulesOf050, "running"],
])("[J84] after a long pause under semantics 7 that ends with semantics %d, a job is %s", (semantics, state) => {
  const jobs = new Jobs().upgrade(logSemantics.jobRulesOf040);
  const [job = ""] = jobs.add({});
  jobs.update({ paused: true });
  jobs.now += 15 * dayMs;
  jobs.upgrade(semantics).update(open);
  jobs.claim();
  expect(jobs.job(job).state).toBe(state);
});

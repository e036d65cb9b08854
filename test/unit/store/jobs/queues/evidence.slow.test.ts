/** What a job keeps of a thousand attempts. */
import { describe, expect, it } from "vitest";
import { jobText } from "../../../../../src/store/jobs/storage/record.ts";
import { Jobs } from "../../../../support/store/job-driver.ts";
import { keysIn } from "../stored.ts";
import { jobFailures, jobStackCharacters, thrown, attempt, stacksOf } from "./attempts.ts";

describe("the attempts at a job", () => {
  it("[J60] take bounded room however many there are, and are deleted with the job", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({ attemptsMax: 1000 });
    const stacks = Array.from({ length: 1000 }, (_, at) => String(at).padEnd(jobStackCharacters, "€"));
    for (const stack of stacks) attempt(jobs, thrown(stack));
    expect(stacksOf(jobs, job)).toEqual(stacks.slice(-jobFailures));
    expect(jobText(jobs.job(job)).length).toBeLessThan(2000);
    expect(keysIn(jobs, "job-data")).toBe(jobFailures);
    jobs.bulk("delete", "dead");
    expect(keysIn(jobs, "job-data")).toBe(0);
  });
});

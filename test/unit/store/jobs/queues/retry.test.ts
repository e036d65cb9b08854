/** Tests the retry of a job that waits, and follow-up jobs that have the key of their predecessor. */
import { describe, expect, test } from "vitest";
import { jobResultCodec } from "../../../../../src/store/jobs/commands.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { done, failed, Jobs, newJob, type NewParts } from "../../../../support/store/job-driver.ts";

function inBackoff(jobs: Jobs, ...added: readonly NewParts[]): readonly string[] {
  const names = jobs.add(...added);
  jobs.report(names[0] ?? "", jobs.claim().token, failed({ afterMs: 60_000 }));
  return names;
}

describe("a retry of a waiting job", () => {
  test("[J42] ends the pause after a failure, and keeps the count of attempts", () => {
    const jobs = new Jobs();
    const [job = ""] = inBackoff(jobs, {});
    jobs.now += 1000;
    expect([jobs.change("retry", job), jobs.claimableIn]).toEqual(["waiting", 0]);
    expect([jobs.claim().jobs, jobs.job(job).attempts]).toEqual([[job], 2]);
  });

  test.each([false, true])("[J11] keeps the order of its group; a claim has just moved a later job: %s", (hasMoved) => {
    const jobs = new Jobs();
    jobs.update({ perGroup: 1 });
    const [first = "", second = ""] = inBackoff(jobs, { group: "g" }, { group: "g" });
    jobs.add({ group: "h", delayMs: 1000 });
    jobs.now += hasMoved ? 1000 : 1;
    expect(jobs.claim().jobs).toHaveLength(hasMoved ? 1 : 0);
    jobs.change("retry", first);
    const { jobs: claimed, token } = jobs.claim(9);
    jobs.report(first, token, done());
    expect([claimed, jobs.claim(9).jobs]).toEqual([[first], [second]]);
  });

  test("leaves the delay that the job was added with, and says so", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({ delayMs: 5000 });
    const result = jobs.answer({ type: "retry", queue: jobs.queue, job }, "changed");
    expect([result.readyAt, jobs.claimableIn]).toEqual([jobs.now + 5000, 5000]);
    expect(jobResultCodec.read(jobResultCodec.pack(result))).toEqual(result);
  });

  test("[L10] changes nothing before semantics 7", () => {
    const jobs = new Jobs().upgrade(6);
    jobs.change("retry", inBackoff(jobs, {})[0] ?? "");
    expect(jobs.claimableIn).toBe(60_000);
  });
});

test.each([
  ["waiting", "waiting", null],
  ["all", "dead", null],
  ["dead", "dead", "waiting"],
] as const)("[J42] while %s jobs are deleted, a retry of a %s job reports what remains: %s", (deleted, state, left) => {
  const jobs = new Jobs({ limits: { jobCommandKeys: 15 } });
  const last = jobs.add(...Array.from({ length: 40 }, () => ({}))).at(-1) ?? "";
  const { jobs: claimed, token } = jobs.claim(40);
  for (const job of claimed) jobs.report(job, token, failed({ retry: state === "waiting" }));
  expect(jobs.bulk("delete", deleted).finished).toBe(false);
  expect([jobs.find(last)?.state, jobs.change("retry", last)]).toEqual([state, left]);
  jobs.tend();
  expect(jobs.find(last)?.state ?? null).toBe(left);
});

test.each([
  [logSemantics.grace, true],
  [logSemantics.jobRows, false],
])("[L3] under semantics %i, a retried job keeps the token of its last attempt: %s", (semantics, isKept) => {
  const jobs = new Jobs().upgrade(semantics);
  const [job = ""] = jobs.add({});
  const { token } = jobs.claim();
  jobs.report(job, token, failed({ retry: false }));
  jobs.change("retry", job);
  expect(jobs.job(job)).toMatchObject({ state: "waiting", token: isKept ? token : 0 });
});

describe("a follow-up job with the key of the job that adds it", () => {
  function finish(jobs: Jobs, ...followUps: readonly NewParts[]) {
    const { jobs: claimed, token } = jobs.claim();
    const { queue } = jobs;
    const reports = [{ queue, job: claimed[0] ?? "", token, update: done() }];
    const adds = [{ type: "add", queue, jobs: followUps.map(newJob) }] as const;
    return () => jobs.answer({ type: "report", reports, adds }, "reported");
  }

  test.each([1, 2])("[J42] is added once, with the data %i", (data) => {
    const jobs = new Jobs();
    jobs.add({ key: "k", data: 1 });
    const report = finish(jobs, { key: "k", data }, { key: "k", data });
    const { added = [] } = report();
    expect([added.map(({ created }) => created), report().reports]).toEqual([[true, false], ["ok"]]);
    expect(jobs.add({ key: "k", data })).toEqual([added[0]?.job]);
    expect([jobs.taken(9), jobs.state.done]).toEqual([[data], 1]);
  });

  test("[L10] is taken for that job before semantics 7", () => {
    const jobs = new Jobs().upgrade(6);
    const [job] = jobs.add({ key: "k" });
    expect(finish(jobs, { key: "k" })().added).toMatchObject([{ job, created: false }]);
  });
});

/** Tests adding a job under a key that another job has, and adding to a full queue. */
import { describe, expect, test } from "vitest";
import { limits } from "../../../../../src/support/limits.ts";
import { done, failed, Jobs, newJob, type NewParts } from "../../../../support/store/job-driver.ts";
import type { AttemptUpdate } from "../../../../../src/store/jobs/queues/job-commands.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";

const add = (jobs: Jobs, parts: NewParts = {}) =>
  jobs.answer({ type: "add", queue: jobs.queue, jobs: [newJob({ key: "k", ...parts })] }, "added").jobs[0];

const ways: Readonly<Record<string, (jobs: Jobs, job: string) => unknown>> = {
  waiting: () => undefined,
  running: (jobs) => jobs.claim(),
  done: (jobs, job) => jobs.report(job, jobs.claim().token, done()),
  dead: (jobs, job) => jobs.report(job, jobs.claim().token, failed({ retry: false })),
  cancelled: (jobs, job) => jobs.change("cancel", job),
  cancelling: (jobs, job) => [jobs.claim(), jobs.change("cancel", job)],
};

function withJob(state: string) {
  const jobs = new Jobs();
  const [old = ""] = jobs.add({ key: "k" });
  ways[state]?.(jobs, old);
  return { jobs, old };
}

describe("a job under a known key", () => {
  test.each(["waiting", "running", "done", "dead"])("[J14] is not added while the other one is %s", (state) => {
    const { jobs, old } = withJob(state);
    expect(add(jobs)).toEqual({ job: old, created: false, conflict: false, existing: { state, ignored: [] } });
  });

  test.each(["cancelled", "cancelling"])("[J14] is added if the other one is %s, and keeps the key", (state) => {
    const { jobs, old } = withJob(state);
    const added = add(jobs, { data: 2 });
    expect(added).toEqual({ job: added?.job, created: true, conflict: false });
    jobs.abort(old);
    jobs.bulk("delete", "cancelled");
    expect(add(jobs, { data: 2 })).toMatchObject({ job: added?.job, created: false });
    expect(jobs.claim(9).jobs).toEqual([added?.job]);
  });

  test.each([
    ["done", limits.jobs.endedJobsMs],
    ["dead", limits.jobs.deadJobsMs],
  ])("[J14] is added once a %s job has expired, even if the timer is late", (state, keptMs) => {
    const { jobs } = withJob(state);
    jobs.now += keptMs - 1;
    expect(add(jobs)?.created).toBe(false);
    jobs.now += 1;
    expect(add(jobs)?.created).toBe(true);
  });

  test("learns which of its fields are ignored", () => {
    const jobs = new Jobs();
    add(jobs, { delayMs: 5000, attemptsMax: 2 });
    const ignoredOf = (delayMs: number, attemptsMax: number) => add(jobs, { delayMs, attemptsMax })?.existing?.ignored;
    jobs.now += 5000;
    expect([ignoredOf(5000, 2), ignoredOf(0, 2), ignoredOf(5000, 0)]).toEqual([[], ["delay"], ["attempts"]]);
    jobs.claim();
    expect([ignoredOf(0, 2), ignoredOf(5000, 3)]).toEqual([[], ["delay", "attempts"]]);
  });

  test.each([0, 5000])("is the same job with its fields in another order, and %i more bytes", (bytes) => {
    const [jobs, text] = [new Jobs(), "x".repeat(bytes)];
    add(jobs, { data: { a: [1, { c: 1, d: 2 }], text } });
    const conflicts = (parts: NewParts) => add(jobs, parts)?.conflict;
    const data = { text, a: [1, { d: 2, c: 1 }] };
    expect(conflicts({ data })).toBe(false);
    const others = [{ data: { text, a: data.a.toReversed() } }, { data, group: "g" }, { data, priority: 1 }];
    expect(others.map(conflicts)).toEqual([true, true, true]);
  });
});

describe("a job that replaces", () => {
  test("[J14] cancels a waiting job, and has its own data and delay", () => {
    const { jobs, old } = withJob("waiting");
    expect(add(jobs, { replaces: true, data: 2, delayMs: 5000 })).toMatchObject({ created: true, replaced: old });
    expect(jobs.job(old)).toMatchObject({ state: "cancelled", key: null });
    expect([jobs.job(old).errors[0]?.message, jobs.claimableIn]).toEqual(["replaced: by encode:3-0", 5000]);
    jobs.now += 5000;
    expect(jobs.taken(9)).toEqual([2]);
  });

  test("[J14] lets a running job finish, and runs as well", () => {
    const { jobs, old } = withJob("running");
    expect(add(jobs, { replaces: true, data: 2 })).not.toHaveProperty("replaced");
    expect([jobs.report(old, jobs.job(old).token, done()), jobs.taken(9)]).toEqual(["ok", [2]]);
  });

  test("[J14] takes the key of a dead job, which stays dead", () => {
    const { jobs, old } = withJob("dead");
    expect(add(jobs, { replaces: true })?.created).toBe(true);
    expect(jobs.job(old)).toMatchObject({ state: "dead", key: null });
  });

  test("leaves only the last one of a request", () => {
    const jobs = new Jobs();
    jobs.add(...[1, 2, 3].map((data) => ({ key: "k", data, replaces: true as const })));
    expect(jobs.taken(9)).toEqual([3]);
  });
});

describe("a full queue", () => {
  test("[J15] is not full by its data from semantics 7 on", () => {
    const jobs = new Jobs({ limits: { queueBytes: 1 } });
    jobs.add({ data: "large" });
    expect(jobs.add({})).toHaveLength(1);
  });

  test("[J15] refuses jobs below semantics 7 once its data has reached the limit, until jobs are done or deleted", () => {
    const jobs = new Jobs({ limits: { queueBytes: 3001 } }).upgrade(logSemantics.jobRulesOf040 - 1);
    const job = { data: "x".repeat(1498) };
    const [first = "", second = ""] = jobs.add(job, job);
    jobs.add({ data: 1, key: "k" });
    const { token } = jobs.claim(2);
    jobs.report(first, token, failed({ retry: false }));
    expect(() => jobs.add({})).toThrow("jobs-full");
    expect([add(jobs, { data: 1 })?.created, jobs.state.bytes]).toEqual([false, 3001]);
    jobs.report(second, token, done());
    expect(jobs.state.bytes).toBe(1501);
    jobs.bulk("delete", "dead");
    expect([jobs.state.bytes, jobs.add(job).length]).toEqual([1, 1]);
  });

  test("[J15] counts large checkpoints and long errors while their job has them", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({ data: 1 });
    const { token } = jobs.claim();
    const bytesAfter = (update: AttemptUpdate) => [jobs.report(job, token, update), jobs.state.bytes][1];
    const keep = (checkpoint: string) => bytesAfter({ type: "beat", progress: null, checkpoint });
    expect(["1".repeat(4998), "1", "1".repeat(1998)].map(keep)).toEqual([5001, 1, 2001]);
    expect(bytesAfter(failed({ message: "x".repeat(498), retry: false }))).toBe(2501);
    jobs.change("retry", job);
    expect(jobs.state.bytes).toBe(2501);
    jobs.change("cancel", job);
    expect(jobs.state.bytes).toBe(0);
  });

  test.each([
    [2, null],
    [6, "jobs-full"],
    [7, null],
  ])("[J15] has too many dead jobs only below semantics 7: semantics %i", (semantics, refusal) => {
    const jobs = new Jobs({ limits: { deadJobs: 2 } }).upgrade(semantics);
    for (const _ of [1, 2]) ways["dead"]?.(jobs, jobs.add({})[0] ?? "");
    const outcome = jobs.one({ type: "jobs", command: { type: "add", queue: jobs.queue, jobs: [newJob()] } });
    expect(outcome.type === "refused" ? outcome.why : null).toBe(refusal);
  });

  test("[J15] refuses a job that would take the key of a cancelled one", () => {
    const jobs = new Jobs({ limits: { waitingJobs: 1 } });
    jobs.change("cancel", add(jobs)?.job ?? "");
    jobs.add({});
    expect(() => add(jobs)).toThrow("jobs-full");
  });

  test("[J15] adds nothing of a request that does not fit, and replaces nothing", () => {
    const jobs = new Jobs({ limits: { waitingJobs: 2 } });
    jobs.add({ key: "k", data: 1 });
    expect(() => jobs.add({ key: "k", replaces: true }, {})).toThrow("jobs-full");
    expect(jobs.taken(9)).toEqual([1]);
  });

  test("counts no less than nothing for jobs from before the upgrade", () => {
    const jobs = new Jobs().beforeUpgrade();
    const [old = ""] = jobs.add({ data: "before" });
    jobs.upgrade().change("cancel", old);
    jobs.add({ data: 1 });
    expect(jobs.state.bytes).toBe(1);
  });
});

/** Why jobs, queues and the steps of runs wait, as the store tells it. */
import { describe, expect, it } from "vitest";
import { jobId } from "../../../../src/store/jobs/storage/keys.ts";
import { logSemantics } from "../../../../src/store/shared/semantics.ts";
import type { RunName } from "../../../../src/store/jobs/workflows/keys.ts";
import { limits } from "../../../../src/support/limits.ts";
import { beat, done, failed, Jobs } from "../../../support/store/job-driver.ts";
import { Flows, queue } from "../../../support/store/workflow-driver.ts";

const ofQueue = (jobs: Jobs) => jobs.store.waits({ of: "queue", owner: queue, names: [] }, jobs.now)[0]?.[0];
const ofJob = (jobs: Jobs, job = "") => jobs.store.waits({ of: "jobs", owner: queue, names: [job] }, jobs.now)[0]?.[0];
const ofRun = (flows: Flows, { workflow, run }: RunName) =>
  flows.store.waits({ of: "runs", owner: workflow, names: [run] }, flows.now)[0];

function failNext(jobs: Jobs, parts: Parameters<typeof failed>[0]): void {
  const {
    jobs: [job = ""],
    token,
  } = jobs.claim();
  jobs.report(job, token, failed(parts));
}

const push = { url: "http://127.0.0.1:9/", headers: {}, timeoutMs: 1000 };

describe("the time since which no worker has asked", () => {
  it("[J51] is that of the first job, whatever is added or set later", () => {
    const jobs = new Jobs();
    const [[job], since] = [jobs.add({}), jobs.now];
    expect(ofQueue(jobs)).toMatchObject({ reason: "ready" });
    jobs.now += limits.jobs.noWorkerMs;
    expect(ofQueue(jobs)).toMatchObject({ reason: "no-worker", since });
    expect(ofQueue(jobs)).not.toHaveProperty("stalled");
    jobs.now += limits.jobs.queueStalledMs;
    jobs.add({ priority: 9 }, { delayMs: 5 });
    jobs.update({ attempts: 3 });
    expect(ofQueue(jobs)).toMatchObject({ reason: "no-worker", since, stalled: true, queue });
    expect(ofJob(jobs, job)).toEqual(ofQueue(jobs));
    expect(ofQueue(jobs)?.message).toMatch(/^No worker has asked the queue encode for a job since [\d: -]{19} UTC\.$/);
  });

  it("[J51] is that of the last claim, although older jobs wait", () => {
    const jobs = new Jobs();
    jobs.add({}, {});
    jobs.now += 60_000;
    const [
      {
        jobs: [job = ""],
        token,
      },
      since,
    ] = [jobs.claim(), jobs.now];
    jobs.now += 20_000;
    jobs.report(job, token, beat);
    expect(ofQueue(jobs)).toMatchObject({ reason: "workers-busy", since });
  });

  it("[J51] begins again with a report, because that worker is about to ask", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({}, {});
    const { token } = jobs.claim();
    jobs.now += 20_000;
    jobs.report(job, token, done());
    expect(ofQueue(jobs)).toMatchObject({ reason: "ready", since: jobs.now });
  });

  it("[J51] is not stored by a claim that finds no job after the upgrade", () => {
    const jobs = new Jobs().beforeUpgrade().upgrade(logSemantics.largeValues);
    jobs.add({ delayMs: 60_000 });
    const { revision } = jobs.upgrade().store;
    jobs.claim();
    expect(jobs.store.revision).toBe(revision);
  });

  it("[J51] is not before the end of a pause or a delay, during which an idle worker may have asked", () => {
    const jobs = new Jobs();
    jobs.add({ delayMs: 60_000 });
    const due = jobs.now + 60_000;
    jobs.now += 120_000;
    jobs.add({});
    expect(ofQueue(jobs)).toMatchObject({ reason: "no-worker", since: due });
    jobs.update({ paused: true });
    jobs.now += 60_000;
    jobs.update({ paused: false });
    expect(ofQueue(jobs)).toMatchObject({ reason: "ready", since: jobs.now });
  });

  it("[J51] costs no write when a claim finds no job", () => {
    const jobs = new Jobs();
    jobs.add({ delayMs: 60_000 });
    const { revision } = jobs.store;
    jobs.now += 1000;
    jobs.claim();
    expect(jobs.store.revision).toBe(revision);
  });

  it("[L4] is not stored below semantics 7, and not guessed after the upgrade", () => {
    const jobs = new Jobs().beforeUpgrade().upgrade(logSemantics.largeValues);
    jobs.add({});
    expect([jobs.state.claimableAt, ofQueue(jobs)]).toEqual([0, undefined]);
    jobs.upgrade();
    expect(ofQueue(jobs)).toMatchObject({ message: "No worker has asked the queue encode for a job recently." });
  });
});

describe("a job and its queue", () => {
  it("[J50] have no reason unless a job waits", () => {
    const jobs = new Jobs();
    const [job] = jobs.add({});
    jobs.update({ concurrency: 1 });
    jobs.claim();
    expect([ofQueue(jobs), ofJob(jobs, job)]).toEqual([undefined, undefined]);
  });

  it.each([
    [{ paused: true }, { reason: "paused", stalled: true }],
    [{ concurrency: 0 }, { reason: "paused", stalled: true }],
    [{ concurrency: 1 }, { reason: "concurrency" }],
    [{ rate: { jobs: 1, perMs: 60_000 } }, { reason: "rate" }],
    [{ perGroup: 1 }, { reason: "group", group: "ada" }],
    [{ ratePerGroup: { jobs: 1, perMs: 60_000 } }, { reason: "group", group: "ada" }],
    [{ push }, { reason: "delivery" }],
  ])("[J50] name the setting %j", (settings, wait) => {
    const jobs = new Jobs();
    jobs.update(settings);
    const [, job] = jobs.add({ group: "ada" }, { group: "ada" });
    jobs.claim();
    const until = "rate" in settings || "ratePerGroup" in settings ? jobs.now + 60_000 : undefined;
    jobs.now += 20_000;
    expect(ofJob(jobs, job)).toMatchObject(wait);
    expect(ofJob(jobs, job)?.until).toBe(until);
    expect(ofQueue(jobs)).toEqual(ofJob(jobs, job));
  });

  it("[J50] blame a group only for its own jobs", () => {
    const jobs = new Jobs();
    jobs.update({ perGroup: 1 });
    const [, blocked] = jobs.add({ group: "ada" }, { group: "ada" });
    jobs.claim();
    const [free] = jobs.add({ group: "bob" });
    const waits = [ofJob(jobs, blocked), ofJob(jobs, free), ofQueue(jobs)];
    expect(waits.map((wait) => wait?.reason)).toEqual(["group", "workers-busy", "workers-busy"]);
  });

  it("[J50] give the error and the next attempt of a back-off, also to the group behind it", () => {
    const jobs = new Jobs();
    jobs.update({ perGroup: 1 });
    const [first = "", second] = jobs.add({ group: "ada" }, { group: "ada" });
    failNext(jobs, { message: `${"x".repeat(199)}😀${"y".repeat(500)}\n  at main`, afterMs: 60_000 });
    const [until, error, job] = [jobs.now + 60_000, `${"x".repeat(199)}\ufffd…`, jobId(queue, first)];
    expect(ofJob(jobs, first)).toMatchObject({ reason: "backoff", until, error, job });
    expect(ofJob(jobs, second)).toMatchObject({ reason: "group", until, job });
    expect(ofQueue(jobs)).toMatchObject({ until, job });
    jobs.now = until + 5000;
    expect(ofJob(jobs, first)).toMatchObject({ reason: "no-worker", since: until, error });
  });

  it("[J50] tell a delay from a back-off", () => {
    const jobs = new Jobs();
    const [job] = jobs.add({ delayMs: 5000 });
    expect(ofJob(jobs, job)).toMatchObject({ reason: "delay", until: jobs.now + 5000 });
    expect(ofQueue(jobs)).toEqual(ofJob(jobs, job));
  });

  it("[J50] name the push URL's refusal", () => {
    const jobs = new Jobs();
    jobs.update({ push });
    const [job = "", other] = jobs.add({}, {});
    jobs.report(job, jobs.claim().token, { type: "refused", message: "503", counts: true, afterMs: 9000 });
    for (const wait of [ofJob(jobs, job), ofJob(jobs, other), ofQueue(jobs)])
      expect(wait).toMatchObject({ reason: "push-refused", error: "503", until: jobs.now + 9000 });
  });

  it("[J50] count as stalled only after the push URL has refused for a while", () => {
    const jobs = new Jobs();
    jobs.update({ push });
    const [job = ""] = jobs.add({});
    const stalled = Array.from({ length: 5 }, () => {
      jobs.now = ofQueue(jobs)?.until ?? jobs.now;
      jobs.report(job, jobs.claim().token, { type: "refused", message: "429", counts: false, afterMs: null });
      return ofQueue(jobs)?.stalled === true;
    });
    expect(stalled).toEqual([false, false, false, false, true]);
  });

  it("[J50] do not blame a group while a delayed job of another group is due", () => {
    const jobs = new Jobs();
    jobs.update({ ratePerGroup: { jobs: 1, perMs: 3_600_000 } });
    const [job = ""] = jobs.add({ group: "ada" }, { group: "ada", delayMs: 1000 }, { group: "bob", delayMs: 2000 });
    jobs.report(job, jobs.claim().token, done());
    jobs.now += 60_000;
    expect(ofQueue(jobs)).toMatchObject({ reason: "no-worker", stalled: true });
  });

  it("[J50] name the wait that ends first", () => {
    const jobs = new Jobs();
    jobs.update({ ratePerGroup: { jobs: 1, perMs: 3_600_000 } });
    jobs.add({ group: "ada" }, { group: "ada" }, { group: "bob", delayMs: 2000 });
    jobs.claim();
    expect(ofQueue(jobs)).toMatchObject({ reason: "delay", until: jobs.now + 2000 });
  });

  it("[J50] do not quote an error from before a client's retry", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({});
    failNext(jobs, { retry: false });
    jobs.change("retry", job);
    expect(ofJob(jobs, job)).not.toHaveProperty("error");
  });

  it("[J50] name the running job that the job has replaced", () => {
    const jobs = new Jobs();
    const [earlier = ""] = jobs.add({ key: "k" });
    jobs.claim();
    const [job] = jobs.add({ key: "k", replaces: true });
    for (const wait of [ofJob(jobs, job), ofQueue(jobs)])
      expect(wait).toMatchObject({ reason: "stopping", job: jobId(queue, earlier) });
  });
});

describe("a run", () => {
  it("[J50] has a reason for each open step", () => {
    const flows = new Flows().define({
      approval: { event: "approved", within: 60 },
      later: { queue, after: ["approval"] },
      nap: { sleep: 30 },
      work: { queue, each: "input" },
    });
    const run = flows.start([1, 2]);
    const [first, second] = flows.tasks();
    expect(ofRun(flows, run)?.toSorted((a, b) => (a.step ?? "").localeCompare(b.step ?? ""))).toMatchObject([
      { step: "approval", reason: "event", event: "approved", until: flows.now + 60_000 },
      { step: "nap", reason: "timer", until: flows.now + 30_000 },
      { step: "work", reason: "running", job: jobId(queue, first?.job ?? "") },
    ]);
    flows.end(second, failed({ message: "no codec" }));
    expect(ofRun(flows, run)?.find(({ step }) => step === "work")).toMatchObject({
      reason: "backoff",
      error: "no codec",
      job: jobId(queue, second?.job ?? ""),
    });
  });

  it("[J50] waits for the attempts that it has cancelled", () => {
    const flows = new Flows().define({ work: { queue } });
    const run = flows.start();
    flows.tasks();
    flows.send({ type: "cancel", ...run });
    expect(ofRun(flows, run)).toEqual([]);
    flows.send({ type: "retry", ...run, from: null });
    expect(ofRun(flows, run)).toMatchObject([{ reason: "stopping" }]);
  });
});

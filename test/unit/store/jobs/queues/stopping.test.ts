/** Tests that an attempt keeps its place until its worker has stopped, whatever tells it to stop. */
import { describe, expect, test } from "vitest";
import { jobResultCodec } from "../../../../../src/store/jobs/commands.ts";
import { recordKey, stateKey } from "../../../../../src/store/jobs/storage/keys.ts";
import type { QueueSettings } from "../../../../../src/store/jobs/storage/record.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { loadFrom, put } from "../../../../support/store/driver.ts";
import { beat, done, failed, Jobs, newJob, released } from "../../../../support/store/job-driver.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";

const leaseMs = 30_000;
const timeoutMs = 2000;
const stopMs = leaseMs + limits.store.maxSkewMs;

function pass(jobs: Jobs, ms: number): void {
  jobs.now += ms;
  jobs.expire();
  jobs.tend();
}

const causes = {
  timeout: (jobs: Jobs) => pass(jobs, timeoutMs),
  cancel: (jobs: Jobs, job: string) => jobs.change("cancel", job),
  "deletion of jobs": (jobs: Jobs) => jobs.bulk("delete", "running"),
  "deletion of the queue": (jobs: Jobs) => jobs.bulk("delete", "all"),
};
type Cause = keyof typeof causes;
const allCauses = Object.keys(causes) as readonly Cause[];

/** One job was told to stop, and the next one waits for its place. */
function told(cause: Cause, limit: Partial<QueueSettings> = { concurrency: 1 }, jobs = new Jobs()) {
  jobs.update({ ...limit, timeoutMs });
  const [job = ""] = jobs.add({ group: "g", attemptsMax: 1 });
  const { token } = jobs.claim();
  causes[cause](jobs, job);
  jobs.update(limit);
  const [next = ""] = jobs.add({ group: "g" });
  return { jobs, job, token, next };
}

describe.each(allCauses)("an attempt that is told to stop by a %s", (cause) => {
  test.each([{ concurrency: 1 }, { perGroup: 1 }])("[J36] keeps its place in %j until its worker reports", (limit) => {
    for (const update of [done(), failed(), released]) {
      const { jobs, job, token, next } = told(cause, limit);
      expect([jobs.claimableIn, jobs.claim().jobs]).toEqual([null, []]);
      jobs.report(job, token, update);
      expect(jobs.claim().jobs).toEqual([next]);
    }
  });

  test("[J37] gets `cancel` for each renewal, and ends after one lease although its worker renews", () => {
    const { jobs, job, token, next } = told(cause);
    for (const ms of [20_000, stopMs - 20_001]) {
      expect(jobs.report(job, token, beat)).toBe(cause === "cancel" ? "cancel" : "voided");
      pass(jobs, ms);
    }
    expect(jobs.claim().jobs).toEqual([]);
    expect(loadFrom(jobs).store.firstTimer("queueTimers")).toBe(jobs.now + 1);
    pass(jobs, 1);
    expect([jobs.report(job, token, beat), jobs.claim().jobs]).toEqual(["lost", [next]]);
  });

  test("[J36] ends with the lease of a silent worker, or at once by a forced cancel", () => {
    const [silent, forced] = [told(cause), told(cause)];
    pass(silent.jobs, leaseMs);
    forced.jobs.abort(forced.job);
    for (const { jobs, next } of [silent, forced]) expect(jobs.claim().jobs).toEqual([next]);
  });

  test("[J36] has a result, with its effects, only after a cancel", () => {
    const { jobs, job, token } = told(cause);
    const counts = cause === "cancel";
    const guard = { key: recordKey(jobs.queue, job), token, attempt: true } as const;
    expect(jobs.one(put("a", "1"), { guard }).type === "refused").toBe(!counts);
    const reports = [{ queue: jobs.queue, job, token, update: done(1) }];
    const adds = [{ type: "add", queue: "later", jobs: [newJob()] }] as const;
    const answer = jobs.answer({ type: "report", reports, adds }, "reported");
    expect([answer.reports, answer.added?.length]).toEqual(counts ? [["ok"], 1] : [["lost"], undefined]);
    expect(jobs.find(job)?.state).toBe(counts ? "done" : cause === "timeout" ? "dead" : undefined);
  });
});

describe("an attempt that is told to stop", () => {
  test("[J37] has the lease of its claim, although the queue's lease is shorter by now", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({});
    jobs.claim();
    jobs.update({ leaseMs: 5000 });
    jobs.change("cancel", job);
    pass(jobs, leaseMs - 1);
    expect(jobs.job(job).state).toBe("running");
  });

  test.each(allCauses)("[J36] ends soon after its timeout, although its lease is long. Told by a %s", (cause) => {
    const { jobs, next } = told(cause, { concurrency: 1, leaseMs: 3_600_000 });
    const timeoutIn = cause === "timeout" ? 0 : timeoutMs;
    pass(jobs, timeoutIn + limits.jobs.jobStopAfterTimeoutMs + limits.store.maxSkewMs - 1);
    expect(jobs.claim().jobs).toEqual([]);
    pass(jobs, 1);
    expect(jobs.claim().jobs).toEqual([next]);
  });

  test("[J36] keeps its deadline when it is told a second time", () => {
    const { jobs, job, token, next } = told("timeout");
    pass(jobs, stopMs / 2);
    jobs.report(job, token, beat);
    jobs.change("cancel", job);
    pass(jobs, stopMs / 2);
    expect(jobs.claim().jobs).toEqual([next]);
  });

  test("is not found by a cancel or a retry after its deletion", () => {
    const { jobs, job } = told("deletion of jobs");
    expect([jobs.change("cancel", job), jobs.change("retry", job)]).toEqual([null, null]);
  });

  test("[J36] ends although another job of its claim renews their lease, and that job goes on", () => {
    const jobs = new Jobs();
    const [job = "", other = ""] = jobs.add({}, {});
    const { token } = jobs.claim(2);
    jobs.change("cancel", job);
    for (const ms of [stopMs / 2, stopMs / 2]) {
      expect(jobs.report(other, token, beat)).toBe("ok");
      pass(jobs, ms);
    }
    expect([jobs.job(job).state, jobs.job(other).state]).toEqual(["cancelled", "running"]);
  });

  test.each([true, false])("[J12] counts as a timeout if its worker releases it. The timer has fired: %s", (fired) => {
    const jobs = new Jobs();
    jobs.update({ timeoutMs });
    const [job = ""] = jobs.add({});
    const { token } = jobs.claim();
    jobs.now += timeoutMs;
    if (fired) jobs.tend();
    expect([jobs.report(job, token, released), jobs.report(job, token, released)]).toEqual(["ok", "ok"]);
    expect(jobs.job(job)).toMatchObject({ state: "waiting", attempts: 1, voidedBy: null });
    expect(jobs.job(job).errors.map(({ message }) => message.split(":")[0])).toEqual(["timeout"]);
  });

  test("[L3] before semantics 7, uses no attempt if its worker releases it before the timer has fired", () => {
    const jobs = new Jobs().upgrade(logSemantics.jobRulesOf040 - 1);
    jobs.update({ timeoutMs });
    const [job = ""] = jobs.add({});
    const { token } = jobs.claim();
    jobs.now += timeoutMs;
    jobs.report(job, token, released);
    expect(jobs.job(job)).toMatchObject({ state: "waiting", attempts: 0, errors: [] });
  });

  test("leaves nothing of a deleted queue when it ends", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({ key: "k" });
    const { token } = jobs.claim();
    jobs.bulk("delete", "all");
    jobs.report(job, token, released);
    pass(jobs, stopMs);
    expect([jobs.find(job), jobs.store.get(stateKey(jobs.queue)), jobs.store.leases("", 9)]).toEqual([null, null, []]);
  });

  test.each(["timeout", "deletion of jobs"] as const)("ends at once by a %s before semantics 7", (cause) => {
    const { jobs, job, token, next } = told(
      cause,
      { concurrency: 1 },
      new Jobs().upgrade(logSemantics.jobRulesOf040 - 1),
    );
    expect([jobs.report(job, token, beat), jobs.claim().jobs]).toEqual(["lost", [next]]);
  });
});

test("a claim states the timeout from semantics 7 on, in a form that has as many parts as before", () => {
  const [before, now] = [logSemantics.jobRulesOf040 - 1, logSemantics.jobRulesOf040].map((semantics) => {
    const jobs = new Jobs().upgrade(semantics);
    jobs.update({ timeoutMs });
    jobs.add({});
    const claimed = jobs.claim();
    expect(jobResultCodec.read(jobResultCodec.pack(claimed))).toEqual(claimed);
    return [claimed.timeoutMs, jobResultCodec.pack(claimed).length];
  });
  expect([before, now]).toEqual([
    [undefined, 5],
    [timeoutMs, 5],
  ]);
});

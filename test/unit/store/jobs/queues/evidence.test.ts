/** What a job keeps of its attempts, and what a queue counts. */
import { describe, expect, it } from "vitest";
import { createTables, markIncomplete, prepareTables, setTablesAside } from "../../../../../src/store/engine/schema.ts";
import { jobCommandCodec } from "../../../../../src/store/jobs/commands.ts";
import { withoutStacks } from "../../../../../src/store/jobs/queues/job-commands.ts";
import { recentCounts } from "../../../../../src/store/jobs/queues/throughput.ts";
import { jobText, queueText, readJob } from "../../../../../src/store/jobs/storage/record.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { NewerFormat, readableFormat } from "../../../../../src/support/storage/formats.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { done, failed, Jobs, released } from "../../../../support/store/job-driver.ts";
import { backUp, newStore, restore } from "../../restore/driver.ts";
import { copyOf, keysIn } from "../stored.ts";
import { jobFailures, throughputPeriodMs, throughputPeriods, thrown, attempt, stacksOf } from "./attempts.ts";

const before040 = (): Jobs => new Jobs().upgrade(logSemantics.jobRulesOf040 - 1);
describe("the attempts at a job", () => {
  it("[J60] keep their worker, their times and their stack", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({});
    const startedAt = jobs.now;
    attempt(jobs, thrown("Error: no\n    at send"));
    attempt(jobs, done());
    expect(jobs.job(job)).toMatchObject({
      errors: [{ attempt: 1, worker: "w", startedAt, at: startedAt + 70 }],
      ...{ worker: "w", startedAt: startedAt + 70, endedAt: startedAt + 140 },
    });
    expect(stacksOf(jobs, job)).toEqual(["Error: no\n    at send"]);
  });

  it("[J93] keep the last releases and snoozes beside the errors", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({});
    attempt(jobs, thrown("at send"));
    const [{ errors }, keys] = [jobs.job(job), keysIn(jobs, "job-data")];
    for (let count = 0; count < 30; count += 1) {
      attempt(jobs, { type: "snoozed", afterMs: 1 });
      jobs.now += 1;
    }
    attempt(jobs, released);
    const { uncounted, ...record } = jobs.job(job);
    expect(uncounted.map(({ reason }) => reason)).toEqual([...Array<string>(9).fill("snoozed"), "released"]);
    const last = { attempt: 2, reason: "released", worker: "w", startedAt: jobs.now - 70, at: jobs.now };
    expect([uncounted.at(-1), record.errors, keysIn(jobs, "job-data")]).toEqual([last, errors, keys]);
  });

  it("[J93] [J94] are stored as before until the log has semantics 9", () => {
    const jobs = new Jobs().upgrade(logSemantics.rulesOf050);
    const [job = ""] = jobs.add({});
    attempt(jobs, released);
    jobs.update({ timeoutMs: 50 });
    attempt(jobs, { type: "refused", message: "no", counts: false, afterMs: null });
    expect(jobs.job(job).attempts).toBe(1);
    expect(jobText(jobs.job(job))).not.toContain("uncounted");
  });

  it("[J94] encode a release that is marked as unstarted", () => {
    const update = { type: "released", isUnstarted: true } as const;
    const command = {
      type: "report",
      reports: [{ queue: "q", job: new Jobs().add({})[0] ?? "", token: 1, update }],
    } as const;
    expect(jobCommandCodec.read(jobCommandCodec.pack(command))).toEqual(command);
  });

  it("[J60] keep them after a lost lease and a timeout", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({});
    const starts = [jobs.now];
    jobs.claim();
    jobs.expireAfterLease();
    jobs.update({ timeoutMs: 50 });
    starts.push((jobs.now += 60_000));
    attempt(jobs, thrown("at slow"));
    expect(jobs.job(job).errors).toMatchObject([
      { message: expect.stringMatching(/^lease-expired/) as string, worker: "w", startedAt: starts[0] },
      { message: expect.stringMatching(/^timeout/) as string, worker: "w", startedAt: starts[1] },
    ]);
    expect(stacksOf(jobs, job)).toEqual([null, "at slow"]);
    expect(jobs.state.throughput?.total.failed).toBe(2);
  });

  it("[J60] share a stack, which stays until its last attempt is dropped", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({ attemptsMax: 100 });
    for (const stack of ["a", "a", ...Array<string>(jobFailures - 1).fill("b")]) attempt(jobs, thrown(stack));
    expect([stacksOf(jobs, job)[0], keysIn(jobs, "job-data")]).toEqual(["a", 2]);
    attempt(jobs, thrown("b"));
    expect(keysIn(jobs, "job-data")).toBe(1);
  });

  it("a report has a form with its stack, and one without", () => {
    const reports = [{ queue: "q", job: new Jobs().add({})[0] ?? "", token: 3, update: thrown("at send") }];
    const report = { type: "report", reports } as const;
    const claim = { type: "claim", queue: "q", max: 1, worker: null, leaseGroup: null } as const;
    const older = withoutStacks(report) ?? report;
    const commands = [report, { type: "exchange", report, claim } as const, older];
    expect(commands.map((one) => jobCommandCodec.read(jobCommandCodec.pack(one)))).toEqual(commands);
    expect(jobCommandCodec.pack(older)).toEqual(["r", [["q", reports[0]?.job, 3, "f", "no", 1, 0]]]);
  });
});

describe("the counters of a queue", () => {
  function busy(jobs = new Jobs()): Jobs {
    jobs.add({ key: "k" }, { attemptsMax: 2 }, {});
    jobs.add({ key: "k" });
    for (const update of [released, done(), failed({ afterMs: 0 }), failed()]) attempt(jobs, update);
    return jobs;
  }
  const total = { added: 3, done: 1, dead: 1, failed: 2 };

  it("[J61] stay when jobs are deleted or past their retention, and go with the queue", () => {
    const jobs = busy();
    jobs.bulk("delete", "dead");
    jobs.now += 2 * limits.jobs.endedJobsMs;
    jobs.tend();
    expect(jobs.state).toMatchObject({ done: 0, dead: 0, waiting: 1, throughput: { total } });
    jobs.add({});
    jobs.claim();
    jobs.bulk("delete", "all");
    jobs.expireAfterLease();
    expect(queueText(jobs.state)).toBe("{}");
  });

  it("[J61] leave no row of a deleted queue once its last worker has stopped", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({});
    const { token } = jobs.claim();
    jobs.bulk("delete", "all");
    jobs.report(job, token, released);
    jobs.tend();
    expect(queueText(jobs.state)).toBe("{}");
  });

  it("[J61] stay when the deletion of running jobs empties the queue", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({});
    const { token } = jobs.claim();
    jobs.bulk("delete", "running");
    jobs.report(job, token, released);
    expect(jobs.state).toMatchObject({ running: 0, throughput: { total: { added: 1, failed: 0 } } });
  });

  it("[J61] of an empty queue are deleted a week after their last change, so an unused name keeps none", () => {
    const leftBy = (jobs: Jobs, end: "claimed" | "deleted"): string => {
      jobs.add({});
      if (end === "claimed") attempt(jobs, done());
      else jobs.bulk("delete", "waiting");
      jobs.now += limits.jobs.endedJobsMs - 2 * throughputPeriodMs;
      jobs.bulk("delete", "dead");
      expect(jobs.state.throughput?.total.added ?? 0).toBe(jobs.semantics < logSemantics.jobRulesOf040 ? 0 : 1);
      jobs.now += 2 * limits.jobs.retentionDelayMs;
      jobs.tend();
      return queueText(jobs.state);
    };
    for (const end of ["claimed", "deleted"] as const) expect(leftBy(new Jobs(), end)).toBe(leftBy(before040(), end));
  });

  it("[J61] count a dead job once, also when a later job takes its key", () => {
    const jobs = new Jobs();
    jobs.add({ key: "k" });
    attempt(jobs, failed({ retry: false }));
    jobs.add({ key: "k", replaces: true });
    expect(jobs.state.throughput?.total).toEqual({ added: 2, done: 0, dead: 1, failed: 1 });
  });

  it("[J61] are in snapshots and backups", () => {
    const jobs = busy();
    for (const copy of [copyOf(jobs), restore(Object.assign(newStore(), { now: jobs.now }), backUp(jobs))])
      expect(copy.state.throughput?.total).toEqual(total);
  });

  it("[J61] keep a bounded number of periods", () => {
    const jobs = new Jobs();
    for (let period = 1; period <= 30; period += 1) {
      jobs.now += throughputPeriodMs;
      jobs.add(...Array.from({ length: period }, () => ({})));
    }
    const { throughput } = jobs.state;
    expect(throughput?.periods).toHaveLength(throughputPeriods);
    const addedAt = (now: number) => recentCounts(throughput, now).map(({ added }) => added);
    expect(addedAt(jobs.now + 9 * throughputPeriodMs)).toEqual([28, 29, 30, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
    expect(addedAt(jobs.now - throughputPeriodMs).at(-1)).toBe(30);
  });

  it("[J61] cost no row", () => {
    const [now, before] = [new Jobs().upgrade(logSemantics.jobRulesOf040), before040()].map((jobs) =>
      jobs.rowsWritten(() => busy(jobs)),
    );
    expect(now).toBe(before);
  });

  it("[L15] give the store format 8, because older code would not count", () => {
    const openAsFormat7 = ({ sql }: Jobs) => readableFormat(sql, { name: "store", format: 7 });
    const jobs = busy(before040());
    expect([openAsFormat7(jobs), openAsFormat7(copyOf(jobs))]).toEqual([7, 7]);
    jobs.upgrade();
    for (const one of [jobs, copyOf(jobs)]) {
      expect(() => openAsFormat7(one)).toThrow(NewerFormat);
      // A snapshot that is begun and abandoned does not lower the number.
      setTablesAside(one.sql);
      createTables(one.sql);
      markIncomplete(one.sql);
      expect(prepareTables(one.sql)).toBe(true);
      expect(() => openAsFormat7(one)).toThrow(NewerFormat);
    }
  });

  it("[L3] and the evidence of attempts begin with semantics 7", () => {
    const jobs = before040();
    const [job = ""] = jobs.add({});
    for (let round = 0; round < 7; round += 1) attempt(jobs, failed({ afterMs: 0 }));
    const { token } = jobs.claim();
    expect(jobText(jobs.job(job)) + queueText(jobs.state)).not.toMatch(/startedAt|throughput/);
    expect(jobs.job(job).errors.map(Object.keys)).toEqual(Array(5).fill(["attempt", "at", "message"]));
    jobs.upgrade().report(job, token, thrown("at send"));
    expect(jobs.job(job).errors.at(-1)).toMatchObject({ attempt: 8, worker: "w" });
    expect(jobs.state.throughput?.total).toEqual({ added: 0, done: 0, dead: 0, failed: 1 });
  });
});

it("[L3] a restored job with uncounted attempts is stored in the order of fields of semantics 8", () => {
  const uncounted = [{ attempt: 1, at: 5, reason: "snoozed" }];
  const part = { run: "w:1-0", step: "charge", index: 0 };
  const changed = { ...readJob(JSON.stringify({ uncounted })), snoozed: true, part };
  expect(jobText(changed)).toBe(JSON.stringify({ snoozed: true, part, uncounted }));
});

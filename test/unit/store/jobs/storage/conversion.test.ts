/** Jobs that are stored as keys become rows, each with its next change. */
import { describe, expect, it, vi } from "vitest";
import { leaseOfClaim, partsOf, recordKey, stateKey } from "../../../../../src/store/jobs/storage/keys.ts";
import { RecordChanges } from "../../../../../src/store/jobs/storage/record-changes.ts";
import type { JobState } from "../../../../../src/store/jobs/storage/record.ts";
import { jobPrefixes } from "../../../../../src/store/shared/key-space.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { revision } from "../../../../../src/support/brand.ts";
import { backToFormat3, backToFormat5 } from "../../../../support/older-formats.ts";
import { compact, put, smallLimits } from "../../../../support/store/driver.ts";
import { done, failed, Jobs, newJob, released } from "../../../../support/store/job-driver.ts";
import { checkpoint, copyOf, keysIn, progress, rowsIn, text } from "../stored.ts";

const queue = "encode";

/** The first three jobs run under one claim, and three wait. */
function earlier() {
  const jobs = new Jobs({ limits: smallLimits }).beforeUpgrade();
  jobs.set({ leaseMs: 10_000 });
  const names = jobs.add({}, {}, {}, { key: "k", group: "g", priority: 1 }, { priority: 1 }, { delayMs: 5000 });
  const { jobs: running, token } = jobs.claim(3);
  expect(running).toEqual(names.slice(0, 3));
  return { jobs, names, running, token };
}

const counts = (jobs: Jobs): readonly number[] => [keysIn(jobs, "job"), rowsIn(jobs, "job")];

/** Reads pages of one job. */
function listed({ store }: Jobs, which: JobState): readonly string[] {
  const names: string[] = [];
  let after: string | null = null;
  do {
    const page = store.jobs({ queue, which, after, limit: 1 });
    names.push(...page.jobs.map(({ key }) => partsOf(key)?.rest ?? ""));
    after = page.next;
  } while (after !== null);
  return names;
}

it("[J26] no row exists before the log has recorded semantics 4", () => {
  const { jobs, running, token } = earlier();
  jobs.report(running[0] ?? "", token, checkpoint(text(5000)));
  expect(jobs.sql.all("SELECT key FROM job_rows")).toEqual([]);
  expect(keysIn(jobs, "job-data")).toBe(0);
  expect(jobs.store.leaseKeys(leaseOfClaim(queue, revision(token)), 9)).toHaveLength(3);
});

const interruptions: Readonly<Record<string, (jobs: Jobs) => Jobs>> = {
  nothing: (jobs) => jobs,
  "a restart": (jobs) => (jobs.reopen(), jobs),
  "a snapshot": (jobs) => copyOf(jobs),
};

describe.for(Object.entries(interruptions))("with %s after each step", ([, interrupt]) => {
  it("[J26] a job becomes a row with its first change, and the queue goes on in its order", () => {
    const { jobs: before, names, running, token } = earlier();
    const waiting = listed(before, "waiting");
    let jobs = interrupt(before.upgrade());
    expect([counts(jobs), listed(jobs, "waiting")]).toEqual([[6, 0], waiting]);
    const last = jobs.store.revision;
    expect([jobs.add({ key: "k", group: "g", priority: 1 }), jobs.store.revision]).toEqual([[names[3]], last]);
    const [added] = jobs.add({ priority: 1 });
    jobs = interrupt(jobs);
    expect(jobs.report(running[1] ?? "", token, progress)).toBe("ok");
    jobs = interrupt(jobs);
    expect([counts(jobs), listed(jobs, "running")]).toEqual([[5, 2], running]);
    jobs.now += 5000;
    const claimed: string[] = [];
    for (let at = 0; at < 4; at += 1) {
      claimed.push(...jobs.claim().jobs);
      jobs = interrupt(jobs);
    }
    expect([claimed[0], claimed.toSorted()]).toEqual([names[5], [...names.slice(3), added]]);
    expect([counts(jobs), jobs.state]).toMatchObject([[2, 5], { waiting: 0, running: 7 }]);
  });

  it.for([
    ["key", [1, 0, 2]],
    ["row", [0, 2, 1]],
  ] as const)("[J26] a claim's lease ends with its last job, which is a %s", ([, order]) => {
    const { jobs: before, running, token } = earlier();
    let jobs = before.upgrade();
    jobs.report(running[1] ?? "", token, progress);
    for (const at of order) {
      jobs = interrupt(jobs);
      expect(jobs.store.leases("", 9)).toMatchObject([{ ttlMs: 10_000 }]);
      expect(jobs.report(running[at] ?? "", token, done())).toBe("ok");
    }
    expect([jobs.store.leases("", 9), listed(jobs, "running")]).toEqual([[], []]);
    expect(jobs.sql.all("SELECT key FROM lease_keys")).toEqual([]);
  });

  it("[J26] [J3] an expiry ends the keys and the rows of its claim, and no other attempt", () => {
    const { jobs: before, running, token } = earlier();
    let jobs = before.upgrade();
    jobs.report(running[1] ?? "", token, progress);
    jobs.now += 9000;
    const later = jobs.claim().jobs;
    jobs = interrupt(jobs);
    jobs.now += 2000;
    jobs.expire();
    expect(running.map((job) => jobs.job(job).state)).toEqual(["waiting", "waiting", "waiting"]);
    expect([listed(jobs, "running"), jobs.store.leases("", 9).length]).toEqual([later, 1]);
  });
});

it("[J26] the state of a queue is converted with its first job, because a snapshot lists the job by it", () => {
  const jobs = new Jobs().beforeUpgrade();
  const [, ready = ""] = jobs.add({ delayMs: 5 }, { delayMs: 5 });
  jobs.now += 5;
  const { jobs: running, token } = jobs.claim();
  // With the newest semantics, the report also changes the state of the queue, which converts it in any case.
  jobs.upgrade(logSemantics.jobRulesOf040 - 1).report(running[0] ?? "", token, progress);
  expect([keysIn(jobs, "queue-state"), rowsIn(jobs, "queue-state")]).toEqual([0, 1]);
  expect(copyOf(jobs).claim().jobs).toEqual([ready]);
});

it("[J26] [V1] a queue with ended jobs gets its timer with its first change, and not before", () => {
  const { jobs, names } = earlier();
  jobs.change("cancel", names[4] ?? "");
  const last = jobs.upgrade().store.revision;
  jobs.add({ key: "k", group: "g", priority: 1 });
  expect([jobs.store.revision, jobs.state.tendAt]).toEqual([last, null]);
  jobs.add({});
  expect(jobs.state.tendAt).toBeGreaterThan(jobs.now);
});

it("[J26] [J1] a fence holds before and after the conversion of its job", () => {
  const { jobs, running, token } = earlier();
  const [job = ""] = running;
  const fenced = () =>
    jobs.one(put("a", "1"), { guard: { key: recordKey(queue, job), token: revision(token), attempt: true } }).type;
  const steps = [() => jobs.upgrade(), ...[progress, released].map((one) => () => jobs.report(job, token, one))];
  expect(steps.map((step) => (step(), fenced()))).toEqual(["put", "put", "refused"]);
});

it("[J26] [J27] moves large fields apart, and keeps none of them in memory until the end of the command", () => {
  const { jobs, running, token: first } = earlier();
  const message = "e".repeat(900);
  for (const job of running) jobs.report(job, first, failed({ message, afterMs: 0 }));
  const { token } = jobs.claim(3);
  for (const [at, job] of running.entries()) jobs.report(job, token, checkpoint(text(9000, `${at}`)));
  jobs.upgrade();
  const puts = vi.spyOn(RecordChanges.prototype, "put");
  const updates = [progress, done(), checkpoint(text(2000, "n"))];
  const reports = running.map((job, at) => ({ queue, job, token, update: updates[at] ?? progress }));
  jobs.answer({ type: "report", reports }, "reported");
  const held = puts.mock.calls.flatMap(([, value]) => (typeof value === "function" ? [] : [value.length]));
  puts.mockRestore();
  expect(held.filter((length) => length >= message.length)).toEqual([2000]);
  expect(running.map((job) => copyOf(jobs).job(job))).toMatchObject(
    [text(9000, "0"), text(9000, "1"), text(2000, "n")].map((value) => ({ checkpoint: value, errors: [{ message }] })),
  );
  expect(keysIn(jobs, "job-data")).toBe(6);
});

it("[J27] deletes only as many unconverted jobs with large results as the budget of a command allows", () => {
  const limits = { ...smallLimits, jobCommandKeys: 100 };
  const before = new Jobs({ limits }).beforeUpgrade();
  const names = before.add(...Array.from({ length: 10 }, () => ({})));
  const { token } = before.claim(10);
  for (const job of names) before.report(job, token, done("r".repeat(60_000)));
  const jobs = Object.assign(new Jobs({ limits: { ...limits, endedJobs: 0 } }, before.sql), { now: before.now });
  // Each report lets the command delete two jobs. Reading two results spends its budget.
  const reports = ["a", "b", "c"].map((digit) => ({ queue, job: digit.repeat(20), token, update: done() }));
  jobs.answer({ type: "report", reports }, "reported");
  expect(jobs.state.done).toBe(8);
});

it("[J26] lists keys and rows as one, and deletes both in bulk", () => {
  const { jobs, names, running, token } = earlier();
  jobs.upgrade().report(running[1] ?? "", token, progress);
  jobs.answer({ type: "add", queue: "other", jobs: [newJob()] }, "added");
  const all = [...names, ...jobs.add({})].map((job) => recordKey(queue, job));
  const prefix = recordKey(queue, "");
  for (const limit of [1, 2, 6, 7]) {
    const page = jobs.store.list({ prefix, limit, maxBytes: 1e6 });
    expect(page).toMatchObject({ entries: all.slice(0, limit).map((key) => ({ key })), more: limit < 7 });
  }
  const second = jobs.store.list({ prefix, after: all[1] ?? prefix, limit: 9, maxBytes: 1 });
  expect(second).toMatchObject({ entries: [{ key: all[2] }], more: true });
  expect(jobs.bulk("delete", "all")).toMatchObject({ jobs: 7 });
  jobs.expireAfterLease();
  expect([counts(jobs), keysIn(jobs, "unique-job"), jobs.store.leases("", 9)]).toEqual([[0, 1], 0, []]);
  expect(jobs.store.list({ prefix: jobPrefixes.signal, limit: 9, maxBytes: 1e6 })).toMatchObject({ entries: [{}] });
  copyOf(jobs);
});

// With a delay, the second job is ready by the row of the queue's state, but delayed by its old key. Without, both list its group.
it.for([5, 0])(
  "[J26] [L7] a snapshot has the order of jobs although their old keys are compacted meanwhile (%i)",
  (delayMs) => {
    const jobs = new Jobs({ limits: { ...smallLimits, snapshotPageRows: 1 } }).beforeUpgrade();
    const [, job] = jobs.add({ delayMs }, { delayMs });
    jobs.now += delayMs;
    jobs.upgrade().claim();
    jobs.one(put("a", "1"));
    // The key of the queue's state is sent. Then it is compacted, together with its deletion, which would come next.
    const first = jobs.store.openSnapshot();
    let [pages, page] = [0, first.page(null)];
    for (; page.type === "page" && !page.rows.startsWith('[["k","ja'); pages += 1) page = first.page(page.next);
    const copy = copyOf(jobs, (at) => (at === pages ? jobs.one(compact(jobs.store.revision)) : undefined));
    expect(jobs.sql.all("SELECT mod FROM entries WHERE key = CAST(? AS BLOB)", stateKey(queue))).toEqual([]);
    expect(copy.claim().jobs).toEqual([job]);
  },
);

it.for([backToFormat3, backToFormat5])("[J26] a store of an earlier format keeps its order (%#)", (back) => {
  for (const isLoading of [false, true]) {
    const { jobs, names } = earlier();
    const digest = jobs.store.digest();
    if (isLoading) jobs.store.beginLoad();
    back(jobs.sql);
    jobs.reopen();
    expect(jobs.store.digest()).toBe(digest);
    const [urgent] = jobs.upgrade().add({ priority: 9 });
    expect(jobs.claim(9).jobs.toSorted()).toEqual([names[3], names[4], urgent]);
    copyOf(jobs);
  }
});

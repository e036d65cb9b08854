/** Data, checkpoints, results and errors that are stored apart from the record of their job. */
import { describe, expect, it, vi } from "vitest";
import { dataKey } from "../../../../../src/store/jobs/storage/keys.ts";
import { readJob } from "../../../../../src/store/jobs/storage/record.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { smallLimits } from "../../../../support/store/driver.ts";
import { Flows, queue } from "../../../../support/store/workflow-driver.ts";
import { done, failed, Jobs, released } from "../../../../support/store/job-driver.ts";
import { checkpoint, copyOf, keysIn, progress, rowsIn, text } from "../stored.ts";
import type { AttemptUpdate } from "../../../../../src/store/jobs/queues/job-commands.ts";

const large = text(60_000);
const result = (value: string): AttemptUpdate => ({ type: "done", result: value });
const failure = (message: string): AttemptUpdate => failed({ message, afterMs: 0 });

/** The bytes that the database receives and returns. */
function bytesTouchedBy({ sql }: Jobs, work: () => unknown): number {
  const all = vi.spyOn(sql, "all");
  work();
  const rows = all.mock.results.flatMap(({ value }) => value as readonly Record<string, unknown>[]);
  const values: unknown[] = [
    ...all.mock.calls.flatMap(([, ...bound]) => bound),
    ...rows.flatMap((row) => Object.values(row)),
  ];
  all.mockRestore();
  return values.reduce<number>(
    (sum, one) => sum + (typeof one === "string" || one instanceof Uint8Array ? one.length : 0),
    0,
  );
}

describe("[J27] a command touches no large field", () => {
  const count = 10;
  /** Running jobs with large data, a large checkpoint and long errors. */
  function running(flows: Flows) {
    const attempts = (update: AttemptUpdate) => {
      const claimed: { readonly job: string; readonly token: number }[] = [];
      while (claimed.length < count) {
        const { jobs, token } = flows.claim(count);
        claimed.push(...jobs.map((job) => ({ job, token })));
      }
      for (const { job, token } of claimed) flows.report(job, token, update);
      return claimed;
    };
    for (let round = 0; round < limits.jobs.jobErrors; round += 1) attempts(failure("€".repeat(1000)));
    const claimed = attempts(checkpoint(large));
    flows.reopen();
    const reportAll = (update: AttemptUpdate) =>
      flows.answer({ type: "report", reports: claimed.map((one) => ({ queue, ...one, update })) }, "reported");
    return { claimed, reportAll };
  }
  type Running = ReturnType<typeof running>;

  it.for<readonly [string, string, (flows: Flows, jobs: Running) => unknown]>([
    ["progress", "running", (_, { reportAll }) => reportAll(progress)],
    ["a result", "done", (_, { reportAll }) => reportAll(done())],
    ["a failure", "waiting", (_, { reportAll }) => reportAll(failed())],
    ["a release", "waiting", (_, { reportAll }) => reportAll(released)],
    ["an expiry", "waiting", (flows) => [(flows.now += 60_000), flows.expire()]],
    ["a cancel", "running", (flows, { claimed }) => claimed.map(({ job }) => flows.change("cancel", job))],
    ["a forced cancel", "cancelled", (flows, { claimed }) => claimed.map(({ job }) => flows.abort(job))],
  ])("for %s", ([, state, change]) => {
    const flows = new Flows();
    flows.add(...Array.from({ length: count }, () => ({ data: "d".repeat(60_000) })));
    const jobs = running(flows);
    expect(bytesTouchedBy(flows, () => change(flows, jobs))).toBeLessThan(count * 4000);
    for (const { job } of jobs.claimed) expect(flows.job(job)).toMatchObject({ state, checkpoint: large });
  });

  it("when a run is cancelled", () => {
    const flows = new Flows().define({ encode: { queue, each: "input" } });
    const run = flows.start(Array.from({ length: count }, (_, at) => at));
    const { claimed } = running(flows);
    expect(bytesTouchedBy(flows, () => flows.send({ type: "cancel", ...run }))).toBeLessThan(count * 4000);
    for (const { job } of claimed) expect(flows.job(job)).toMatchObject({ cancelling: true, checkpoint: large });
  });
});

function claimed(jobs = new Jobs()) {
  const [job = ""] = jobs.add({});
  return { jobs, job, token: jobs.claim().token };
}

describe("a field", () => {
  const most = limits.jobs.jobInlineBytes - 4;
  it.for([
    ["checkpoint", most, 0],
    ["checkpoint", most + 1, 1],
    ["result", most, 0],
    ["result", most + 1, 1],
  ] as const)("%s of %i bytes has %i keys", ([field, bytes, keys]) => {
    const { jobs, job, token } = claimed();
    jobs.report(job, token, (field === "result" ? result : checkpoint)(text(bytes)));
    expect(keysIn(jobs, "job-data")).toBe(keys);
    expect(copyOf(jobs).job(job)).toMatchObject({ [field]: text(bytes), checkpointBytes: 0, resultBytes: 0 });
  });

  it.for([
    [limits.jobs.jobInlineErrorBytes - 2, 0],
    [limits.jobs.jobInlineErrorBytes - 1, 1],
  ] as const)("message of %i bytes has %i keys", ([bytes, keys]) => {
    const { jobs, job, token } = claimed();
    jobs.report(job, token, failure("e".repeat(bytes)));
    expect(keysIn(jobs, "job-data")).toBe(keys);
    expect(jobs.job(job).errors).toStrictEqual([
      { attempt: 1, worker: "w", startedAt: jobs.now, at: jobs.now, message: "e".repeat(bytes) },
    ]);
  });

  it("is replaced by a larger and by a smaller one, and reaches the next attempt", () => {
    const { jobs, job, token } = claimed();
    for (const [value, keys] of [
      ["1", 0],
      [large, 1],
      [text(2000, "é"), 1],
      ["2", 0],
      [large, 1],
    ] as const) {
      jobs.report(job, token, checkpoint(value));
      expect([jobs.job(job).checkpoint, keysIn(jobs, "job-data")]).toEqual([value, keys]);
    }
    jobs.report(job, token, released);
    const next = jobs.claim().token;
    expect(jobs.store.claimedJobs(queue, [job], next)).toMatchObject([{ job, checkpoint: large }]);
    jobs.report(job, next, result(text(5000, "r")));
    expect(jobs.job(job)).toMatchObject({ checkpoint: large, result: text(5000, "r") });
  });

  it("keeps the last errors, and deletes the messages of earlier ones", () => {
    const jobs = new Jobs();
    const [job = ""] = jobs.add({ attemptsMax: 20 });
    const messages = "abcdefghijklm".split("").map((one) => one.repeat(one === "e" ? 1 : 500));
    for (const message of messages) jobs.report(job, jobs.claim().token, failure(message));
    expect(jobs.job(job).errors.map(({ message }) => message)).toEqual(messages.slice(-limits.jobs.jobFailures));
    expect(keysIn(jobs, "job-data")).toBe(limits.jobs.jobFailures - 1);
  });

  it("counts for the size of a claim and of a page", () => {
    const jobs = new Jobs();
    const names = jobs.add(...Array.from({ length: 20 }, () => ({})));
    const { token } = jobs.claim(20);
    for (const job of names) for (const update of [checkpoint(large), released]) jobs.report(job, token, update);
    const fitting = Math.floor(limits.jobs.claimedBytes / large.length);
    const first = jobs.store.jobs({ queue, which: "waiting", after: null, limit: 100 });
    const rest = jobs.store.jobs({ queue, which: "waiting", after: first.next, limit: 100 });
    expect([first.jobs.length, rest.jobs.length, rest.next]).toEqual([fitting, 20 - fitting, null]);
    expect(rest.jobs.map(({ value }) => readJob(value).checkpoint)).toContain(large);
    expect(jobs.claim(20).jobs).toHaveLength(fitting);
  });

  it("reaches the run of its job", () => {
    const flows = new Flows().define({ first: { queue }, second: { queue, after: ["first"] } });
    const run = flows.start();
    const first = flows.claim();
    flows.report(first.jobs[0] ?? "", first.token, result(text(2000, "r")));
    const { jobs, token } = flows.claim();
    expect(flows.store.claimedJobs(queue, jobs, token)[0]?.data).toContain(text(2000, "r"));
    flows.report(jobs[0] ?? "", token, failed({ message: "e".repeat(900), retry: false }));
    expect(flows.run(run)?.error).toContain("e".repeat(900));
  });
});

it.for(["always", "never", "after the first job"])(
  "[J27] a job that its queue deletes leaves nothing (upgraded %s)",
  (upgraded) => {
    const jobs = new Jobs({ limits: { ...smallLimits, endedJobs: 1 } });
    if (upgraded !== "always") jobs.beforeUpgrade();
    const [job = ""] = jobs.add({ key: "k", group: "g", data: "d".repeat(2000) });
    jobs.report(job, jobs.claim().token, failure("e".repeat(900)));
    const { token } = jobs.claim();
    for (const update of [checkpoint(large), result(large)]) jobs.report(job, token, update);
    expect(jobs.store.get(dataKey(queue, job))).not.toBeNull();
    if (upgraded === "after the first job") jobs.upgrade();
    jobs.now += 1;
    const next = claimed(jobs);
    jobs.report(next.job, next.token, done());
    // J98: its key stays for a day.
    jobs.now += 2 * limits.jobs.keptKeysMs;
    jobs.tend();
    const spaces = ["job", "job-data", "unique-job", "group"] as const;
    expect(spaces.map((space) => keysIn(jobs, space) + rowsIn(jobs, space))).toEqual([1, 0, 0, 0]);
    expect([jobs.find(job), jobs.store.leases("", 1)]).toEqual([null, []]);
    copyOf(jobs);
  },
);

/** Tests jobs that wait without using an attempt. */
import { expect, test } from "vitest";
import { jobCommandCodec } from "../../../../../src/store/jobs/commands.ts";
import { jobText, type QueueSettings } from "../../../../../src/store/jobs/storage/record.ts";
import { failed, Jobs } from "../../../../support/store/job-driver.ts";
import { Flows, queue } from "../../../../support/store/workflow-driver.ts";

const snoozed = { type: "snoozed", afterMs: 5000 } as const;

function running(settings: Partial<QueueSettings> = {}) {
  const jobs = new Jobs();
  jobs.update({ attempts: 1, ...settings });
  const [job = ""] = jobs.add({ key: "k" });
  const { token } = jobs.claim();
  return { jobs, job, snooze: () => jobs.report(job, token, snoozed) };
}

test("[J85] a job waits for exactly its time, also if the report is repeated", () => {
  const { jobs, job, snooze } = running();
  expect(snooze()).toBe("ok");
  jobs.now += 4999;
  expect([snooze(), jobs.claim().jobs, jobs.claimableIn]).toEqual(["ok", [], 1]);
  jobs.now += 1;
  expect([jobs.claim().jobs, snooze()]).toEqual([[job], "lost"]);
});

test("[J85] a thousand snoozes use no attempt, count no failure, and make the job no larger than ten do", () => {
  const { jobs, job, snooze } = running({ startWithinMs: 1000 });
  const shape = (): string => jobText(jobs.job(job)).replaceAll(/\d+/g, "0");
  snooze();
  let first = "";
  for (let count = 0; count < 1000; count += 1) {
    jobs.now += 10_000;
    jobs.report(job, jobs.claim().token, snoozed);
    // J93: the job keeps its last 10 snoozes.
    if (count === 8) first = shape();
  }
  expect(jobs.job(job)).toMatchObject({ state: "waiting", attempts: 0, errors: [] });
  expect([shape(), jobs.store.leases("", 10)]).toEqual([first, []]);
  expect(jobs.state.throughput?.total).toEqual({ added: 1, done: 0, dead: 0, failed: 0 });
});

test.each([true, false])(
  "[J11] [J85] with ordered %s, a group waits or goes on, and a retry ends the snooze",
  (ordered) => {
    const { jobs, job, snooze } = running({ perGroup: 1, ordered });
    jobs.add({});
    snooze();
    expect(jobs.claimableIn).toBe(ordered ? 5000 : 0);
    jobs.change("retry", job);
    expect(jobs.claim().jobs).toEqual([job]);
  },
);

test.each<[string, string | undefined, (jobs: Jobs, job: string) => unknown]>([
  ["cancel", "cancelled", (jobs, job) => jobs.change("cancel", job)],
  ["replacement", "cancelled", (jobs) => jobs.add({ key: "k", replaces: true })],
  ["timeout", "dead", (jobs) => (jobs.now += 1000)],
  ["deletion", undefined, (jobs) => jobs.bulk("delete", "running")],
])("[J85] a snooze does not undo a %s", (_, state, act) => {
  const { jobs, job, snooze } = running({ timeoutMs: 1000 });
  act(jobs, job);
  expect([snooze(), jobs.find(job)?.state]).toEqual(["ok", state]);
});

test.each([
  [5000, "done"],
  [60_000, "failed"],
])("[J85] a step waits for its snoozed job, and after %d ms its run is %s", (ms, state) => {
  const flows = new Flows().define({ poll: { queue, attempts: 1 }, next: { queue, after: ["poll"] } }, 60);
  const run = flows.start();
  flows.end(flows.tasks()[0], snoozed);
  expect([flows.tasks(), flows.step(run, "poll").state]).toEqual([[], "running"]);
  flows.now += ms;
  flows.work();
  expect([flows.run(run)?.state, flows.state.waiting]).toEqual([state, 0]);
});

test("[J85] a snooze survives its encoding", () => {
  const names = new Jobs().add({}, {});
  const reports = names.map((job, at) => ({
    queue,
    job,
    token: 1,
    update: at === 0 ? snoozed : failed({ stack: "s" }),
  }));
  const report = { type: "report", reports } as const;
  const claim = { type: "claim", queue, max: 1, worker: null, leaseGroup: null } as const;
  const forms = [{ type: "exchange", report, claim } as const, report];
  expect(forms.map((one) => jobCommandCodec.read(jobCommandCodec.pack(one)))).toEqual(forms);
});

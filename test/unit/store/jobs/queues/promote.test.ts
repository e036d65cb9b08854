/** Tests running a delayed job now. */
import { expect, test } from "vitest";
import { jobCommandCodec } from "../../../../../src/store/jobs/commands.ts";
import { jobOfId } from "../../../../../src/store/jobs/storage/keys.ts";
import { jobText } from "../../../../../src/store/jobs/storage/record.ts";
import { done, failed, Jobs, released } from "../../../../support/store/job-driver.ts";
import { Schedules, target } from "../schedules/driver.ts";

const delayMs = 86_400_000;

test.each([false, true])("[J92] ends the delay of one job; a claim has just moved a later job: %s", (hasMoved) => {
  const jobs = new Jobs();
  const [, job = ""] = jobs.add({ delayMs }, { delayMs }, { delayMs: 1000 });
  jobs.now += hasMoved ? 1000 : 1;
  jobs.claim();
  expect([jobs.change("promote", job), jobs.claimableIn]).toEqual(["waiting", 0]);
  expect(jobs.claim(9).jobs).toEqual([job]);
});

test.each([
  ["snooze", { type: "snoozed", afterMs: delayMs }, 1],
  ["pause after a failure", failed({ afterMs: delayMs }), 2],
] as const)("[J92] ends a %s, and keeps the attempts and the order of the group", (_, update, attempts) => {
  const jobs = new Jobs();
  jobs.update({ perGroup: 1 });
  const [job = ""] = jobs.add({ group: "g" }, { group: "g" });
  jobs.report(job, jobs.claim().token, update);
  jobs.change("promote", job);
  expect([jobs.claim(9).jobs, jobs.job(job).attempts]).toEqual([[job], attempts]);
});

test("[J92] changes no job that is not delayed", () => {
  const jobs = new Jobs();
  const all = jobs.add({}, {}, {}, {}, { delayMs });
  for (const [at, update] of [done(), failed({ retry: false })].entries())
    jobs.report(all[at] ?? "", jobs.claim().token, update);
  jobs.claim();
  jobs.change("cancel", all[4] ?? "");
  const before = all.map((job) => jobs.job(job));
  expect(all.map((job) => jobs.change("promote", job))).toEqual(["done", "dead", "running", "waiting", "cancelled"]);
  expect(all.map((job) => jobs.job(job))).toEqual(before);
  jobs.bulk("delete", "all");
  expect(all.map((job) => jobs.change("promote", job))).toEqual(all.map(() => null));
});

test("[J38] a promoted job still waits for the running job whose key it has taken", () => {
  const jobs = new Jobs();
  const [first = ""] = jobs.add({ key: "k" });
  const { token } = jobs.claim();
  const [job = ""] = jobs.add({ key: "k", replaces: true, delayMs });
  expect([jobs.change("promote", job), jobs.claim().jobs]).toEqual(["waiting", []]);
  jobs.report(first, token, done());
  expect(jobs.claim().jobs).toEqual([job]);
});

/** Starts a job of the schedule, and replaces it by one in the queue `name`. */
function replaced(schedules: Schedules, name: string) {
  schedules.put({ overlap: "replace" }).steer("start");
  const { jobs, token } = schedules.claim();
  schedules.put({ overlap: "replace", target: { ...target, name } });
  const job = jobOfId(schedules.steer("start").last?.id ?? "")?.job ?? "";
  return { job, stop: () => schedules.report(jobs[0] ?? "", token, released) };
}

test.each([target.name, "other"])("[J92] keeps the delay of a schedule that prevents an overlap: %s", (queue) => {
  const schedules = new Schedules();
  const { job, stop } = replaced(schedules, queue);
  const claim = () => schedules.answer({ type: "claim", queue, max: 1, worker: "w", leaseGroup: null }, "claimed").jobs;
  expect(schedules.answer({ type: "promote", queue, job }, "changed").readyAt).toBeGreaterThan(schedules.now);
  expect(claim()).toEqual([]);
  stop();
  expect(claim()).toEqual([job]);
});

test("[J92] ends the pause of a schedule's replacement that has failed", () => {
  const schedules = new Schedules();
  const { job, stop } = replaced(schedules, target.name);
  stop();
  schedules.report(job, schedules.claim().token, failed({ afterMs: delayMs }));
  schedules.answer({ type: "promote", queue: target.name, job }, "changed");
  expect(schedules.claim().jobs).toEqual([job]);
});

test("[J92] a job counts as missing while its deletion is in progress", () => {
  const jobs = new Jobs();
  const all = Array.from({ length: 12 }, () => jobs.add(...Array.from({ length: 100 }, () => ({ delayMs })))).flat();
  jobs.bulk("delete", "all");
  expect(jobs.change("promote", all.at(-1) ?? "")).toBeNull();
});

test("[L3] a promotion survives its encoding, and earlier records keep the form of semantics 7", () => {
  const schedules = new Schedules().upgrade(7);
  const { job } = replaced(schedules, target.name);
  expect(jobText(schedules.job(job))).not.toContain("isReplacement");
  const command = { type: "promote", queue: target.name, job } as const;
  expect(jobCommandCodec.read(jobCommandCodec.pack(command))).toEqual(command);
});

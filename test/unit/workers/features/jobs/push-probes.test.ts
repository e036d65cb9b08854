/** A push queue whose URL refuses some jobs and accepts others, on a real store. */
import { expect, test } from "vitest";
import type { QueueSettings } from "../../../../../src/store/jobs/storage/record.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { done, Jobs, type NewParts } from "../../../../support/store/job-driver.ts";
import type { AttemptUpdate } from "../../../../../src/store/jobs/queues/job-commands.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";

const push = { url: "http://127.0.0.1/never-called", headers: {}, timeoutMs: 60_000 };
const unauthorized = { type: "refused", message: "401", counts: false, afterMs: null } as const;
const forbidden = { ...unauthorized, counts: true } as const;

function pushed(settings: Partial<QueueSettings>, ...added: readonly NewParts[]): Jobs {
  const jobs = new Jobs();
  jobs.update({ push, attempts: 3, ...settings });
  for (let from = 0; from < added.length; from += limits.jobs.jobsPerRequest)
    jobs.add(...added.slice(from, from + limits.jobs.jobsPerRequest));
  return jobs;
}

const times = (count: number, job: NewParts): readonly NewParts[] => Array<NewParts>(count).fill(job);
const [bad, good] = [{ data: "bad" }, { data: "good" }];

/** Claims and reports like a replica, for so many seconds. @returns the data of the jobs that were sent. */
function run(jobs: Jobs, seconds: number, respond: (data: unknown) => AttemptUpdate): readonly unknown[] {
  const [until, sent] = [jobs.now + seconds * 1000, [] as unknown[]];
  while (jobs.now + (jobs.claimableIn ?? Infinity) <= until) {
    jobs.now += jobs.claimableIn ?? 0;
    const { jobs: claimed, token } = jobs.claim(limits.jobs.claimedJobs);
    for (const job of claimed) {
      sent.push(JSON.parse(jobs.job(job).data ?? "null"));
      jobs.report(job, token, respond(sent.at(-1)));
    }
  }
  jobs.now = until;
  return sent;
}

/** Sends the next job as soon as the queue allows it. */
function sendOne(jobs: Jobs, response: AttemptUpdate): void {
  jobs.now += jobs.claimableIn ?? 0;
  const { jobs: claimed, token } = jobs.claim();
  jobs.report(claimed[0] ?? "", token, response);
}

const refusing =
  (refusal: AttemptUpdate) =>
  (data: unknown): AttemptUpdate =>
    data === "bad" ? refusal : done();

test.each<readonly [string, Partial<QueueSettings>, readonly NewParts[], AttemptUpdate]>([
  ["one job with 401", {}, [bad], unauthorized],
  ["one job with 403", {}, [bad], forbidden],
  ["one job, at concurrency 1", { concurrency: 1 }, [bad], unauthorized],
  ["a job with a higher priority", {}, [{ ...bad, priority: 9 }], unauthorized],
  ["the job of another ordered group", { perGroup: 1 }, [{ ...bad, group: "a", priority: 9 }], unauthorized],
  ["a job of a group without order", { perGroup: 1, ordered: false }, [bad], unauthorized],
  ["the first twenty jobs", {}, times(20, bad), unauthorized],
])("[J29] a URL that refuses %s gets the others, and the refused ones die", (_, settings, refused, refusal) => {
  const jobs = pushed(settings, ...refused, ...times(10, good));
  run(jobs, 5, refusing(refusal));
  expect(jobs.state.done).toBe(10);
  run(jobs, 60, refusing(refusal));
  expect(jobs.state).toMatchObject({ dead: refused.length, waiting: 0, pushBackoff: null });
});

test("[J29] the probes reach a job behind more refused ones than a claim looks at", () => {
  const jobs = pushed({}, ...times(limits.jobs.jobsMovedPerClaim + 20, bad), good);
  run(jobs, 3, refusing(unauthorized));
  expect(jobs.state.done).toBe(1);
});

test.each([
  ["between refused ones", 6, [...times(10, bad), ...times(10, good), ...times(10, bad)]],
  ["that alternate with refused ones", 1, Array.from({ length: 20 }, (_, at) => (at % 2 === 0 ? bad : good))],
])("[J29] the probes soon reach jobs %s", (_, concurrency, added) => {
  const jobs = pushed({ concurrency }, ...added);
  run(jobs, 60, refusing(unauthorized));
  expect(jobs.state.done).toBe(10);
});

test("[J29] the probes take turns when all jobs were refused", () => {
  const jobs = pushed({}, bad, good, bad);
  run(jobs, 100, () => unauthorized);
  run(jobs, 180, refusing(unauthorized));
  expect(jobs.state.done).toBe(1);
});

test("[J11] a probe overtakes no job of an ordered group", () => {
  const jobs = pushed({ perGroup: 1 }, ...[1, 2, 3].map((data) => ({ data, group: "a" })));
  expect(new Set(run(jobs, 100, () => unauthorized))).toEqual(new Set([1]));
  expect(run(jobs, 100, () => done())).toEqual([1, 2, 3]);
});

test("[J28] a secret that becomes wrong kills no job, although earlier requests succeed afterwards", () => {
  const jobs = pushed({ attempts: 1 }, ...times(10, good));
  const { jobs: claimed, token } = jobs.claim(2);
  jobs.report(claimed[0] ?? "", token, unauthorized);
  jobs.now += limits.jobs.pushPauseFirstMs;
  jobs.report(claimed[1] ?? "", token, done());
  run(jobs, 3600, () => unauthorized);
  expect(jobs.state).toMatchObject({ done: 1, waiting: 9, dead: 0 });
  run(jobs, 60, () => done());
  expect(jobs.state.done).toBe(10);
});

test("[J28] a success under other settings says nothing about a refused job", () => {
  const jobs = pushed({ attempts: 1 }, good, good);
  sendOne(jobs, unauthorized);
  sendOne(jobs, done());
  jobs.update({ push: { ...push, headers: { authorization: "wrong" } } });
  run(jobs, 600, () => unauthorized);
  expect(jobs.state).toMatchObject({ done: 1, waiting: 1 });
});

test.each([1, 6])("[J28] a secret that is repaired and breaks again kills no job, at concurrency %i", (concurrency) => {
  const jobs = pushed({ concurrency }, ...times(20, good));
  run(jobs, 3600, () => unauthorized);
  sendOne(jobs, done());
  run(jobs, 3600, () => unauthorized);
  expect(jobs.state).toMatchObject({ done: 1, waiting: 19, dead: 0 });
});

test("[J28] a secret that becomes wrong kills no job that the URL has refused for another reason", () => {
  const jobs = pushed({}, good, good);
  sendOne(jobs, forbidden);
  sendOne(jobs, done());
  run(jobs, 3600, () => unauthorized);
  expect(jobs.state).toMatchObject({ done: 1, waiting: 1, dead: 0 });
});

test("[J28] Retry-After pauses the queue again after a time in which the URL has refused all jobs", () => {
  const jobs = pushed({ attempts: 100 }, ...times(10, good));
  run(jobs, 3600, () => forbidden);
  sendOne(jobs, done());
  sendOne(jobs, { ...forbidden, afterMs: 600_000 });
  expect(jobs.claimableIn).toBeGreaterThanOrEqual(600_000);
});

test("[J29] after a time in which the URL has refused all jobs, one that it still refuses dies", () => {
  const jobs = pushed({ concurrency: 1 }, good, bad, ...times(20, good));
  run(jobs, 3600, () => unauthorized);
  run(jobs, 200, refusing(unauthorized));
  expect(jobs.state).toMatchObject({ done: 21, dead: 1, pushBackoff: null });
});

test("[J29] no job is refused alone while the URL refuses others", () => {
  const jobs = pushed({}, good, good, good);
  sendOne(jobs, unauthorized);
  sendOne(jobs, done());
  run(jobs, 600, () => unauthorized);
  expect(jobs.state).toMatchObject({ done: 1, waiting: 2, dead: 0 });
});

test("[J29] a dead job that is retried starts without its refusals", () => {
  const jobs = pushed({ concurrency: 1 });
  const [first = ""] = jobs.add(bad, good);
  run(jobs, 60, refusing(unauthorized));
  expect([jobs.job(first).state, jobs.change("retry", first)]).toEqual(["dead", "waiting"]);
  run(jobs, 600, () => unauthorized);
  expect(jobs.job(first)).toMatchObject({ state: "waiting", attempts: 0 });
});

test("[J10] a probe keeps to the rate of its group", () => {
  const jobs = pushed({ ratePerGroup: { jobs: 2, perMs: 3_600_000 } }, ...times(3, { ...good, group: "a" }));
  run(jobs, 1, () => done());
  jobs.add({ ...bad, group: "b" });
  expect(run(jobs, 600, refusing(unauthorized))).toEqual(["bad", "bad"]);
});

test("[L4] before semantics 7, every probe sends the first job", () => {
  const jobs = new Jobs().upgrade(logSemantics.jobRows);
  jobs.update({ push, concurrency: 1 });
  const [first = ""] = jobs.add(bad, good);
  expect(new Set(run(jobs, 100, refusing(unauthorized)))).toEqual(new Set(["bad"]));
  expect(jobs.job(first).refusedAt).toBe(0);
  run(jobs, 100, () => done());
  expect(jobs.state).toMatchObject({ done: 2, pushAccepted: 0, pushRecovered: 0 });
});

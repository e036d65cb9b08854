/** Tests when a queue starts its jobs: rates, pauses, limits of groups, the oldest job, and pauses after failures. */
import { describe, expect, test } from "vitest";
import { groupKey } from "../../../../../src/store/jobs/storage/keys.ts";
import { defaultSettings } from "../../../../../src/store/jobs/storage/record.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { loadFrom } from "../../../../support/store/driver.ts";
import { done, failed, Jobs, released } from "../../../../support/store/job-driver.ts";

const ofGroups = (...groups: readonly string[]) => groups.map((group) => ({ data: group, group }));
const many = (length: number, job: object = {}) => Array.from({ length }, () => job);

describe("a rate", () => {
  test("[J10] holds in every period, and a claim learns when the next job may start", () => {
    const jobs = new Jobs();
    jobs.update({ rate: { jobs: 3, perMs: 60_000 } });
    jobs.add(...many(9));
    expect(jobs.taken(1)).toHaveLength(1);
    jobs.now += 1000;
    expect(jobs.taken(9)).toHaveLength(2);
    expect([jobs.claimableIn, jobs.claim().next]).toEqual([59_000, jobs.now + 59_000]);
    jobs.now += 58_999;
    expect(jobs.taken(9)).toHaveLength(0);
    jobs.now += 1;
    expect([jobs.claimableIn, jobs.taken(9).length, jobs.claimableIn]).toEqual([0, 1, 1000]);
  });

  test("[J10] that is high needs a short list, is never exceeded, and is nearly reached", () => {
    const jobs = new Jobs();
    jobs.update({ rate: { jobs: 50, perMs: 1000 } });
    jobs.add(...many(200));
    const starts: number[] = [];
    for (const end = jobs.now + 3000; jobs.now < end; jobs.now += 15) {
      if (jobs.claimableIn === 0) starts.push(...jobs.claim().jobs.map(() => jobs.now));
      expect(jobs.state.starts.length).toBeLessThanOrEqual(limits.jobs.rateSlices + 1);
    }
    expect(Math.min(...starts.slice(50).map((at, index) => at - (starts[index] ?? 0)))).toBeGreaterThanOrEqual(1000);
    expect(starts).toHaveLength(150);
  });

  test("[J10] counts the starts of one slice from the last of them", () => {
    const jobs = new Jobs();
    jobs.update({ rate: { jobs: 21, perMs: 20_000 } });
    jobs.add(...many(50));
    jobs.now = Math.ceil(jobs.now / 1000) * 1000;
    jobs.claim(1);
    jobs.now += 999;
    expect([jobs.taken(50).length, jobs.claimableIn]).toEqual([20, 20_000]);
  });

  test("forgets its starts when it is removed, and sets the timer of push delivery", () => {
    const jobs = new Jobs();
    const rate = { jobs: 1, perMs: 9000 };
    jobs.update({ rate, push: { url: "https://example.com/", headers: {}, timeoutMs: 1000 } });
    jobs.add({}, {});
    jobs.claim();
    expect(jobs.store.firstTimer("pushTimers")).toBe(jobs.now + 9000);
    jobs.update({ rate: null });
    jobs.update({ rate });
    expect(jobs.store.firstTimer("pushTimers")).toBe(jobs.now);
    jobs.update({ paused: true });
    expect(jobs.store.firstTimer("pushTimers")).toBe(Infinity);
  });
});

describe("a rate for each group", () => {
  const ratePerGroup = { jobs: 1, perMs: 60_000 };

  test("[J10] holds up only that group, also if it had no job in between", () => {
    const jobs = new Jobs();
    jobs.update({ ratePerGroup });
    jobs.add(...ofGroups("a", "", ""));
    const { jobs: names, token } = jobs.claim(9);
    expect(names).toHaveLength(2);
    for (const name of names) jobs.report(name, token, done());
    jobs.now += 1000;
    jobs.add(...ofGroups("a", "b"));
    expect([jobs.taken(9), jobs.claimableIn]).toEqual([["b"], 59_000]);
    expect(loadFrom(jobs).store.digest()).toBe(jobs.store.digest());
    jobs.now += 58_999;
    expect(jobs.taken(9)).toEqual([]);
    jobs.now += 1;
    expect(new Set(jobs.taken(9))).toEqual(new Set(["", "a"]));
  });

  test.each([null, { jobs: 2, perMs: 60_000 }, { jobs: 1, perMs: 500 }])("frees groups when it becomes %j", (next) => {
    const jobs = new Jobs();
    jobs.update({ ratePerGroup });
    jobs.add(...ofGroups("a", "a"));
    jobs.claim(9);
    jobs.now += 1000;
    jobs.update({ ratePerGroup, attempts: 2 });
    expect(jobs.claimableIn).toBe(59_000);
    jobs.update({ ratePerGroup: next });
    expect([jobs.claimableIn, jobs.taken(9)]).toEqual([0, ["a"]]);
  });

  test("leaves no record of a group without jobs", () => {
    const jobs = new Jobs();
    jobs.update({ ratePerGroup });
    for (const group of ["a", "b"]) {
      const [job = ""] = jobs.add({ group });
      jobs.report(job, jobs.claim().token, done());
      jobs.now += 61_000;
    }
    const kept = () => ["a", "b"].filter((group) => jobs.store.get(groupKey(jobs.queue, group)) !== null);
    jobs.now -= 2000;
    expect([jobs.tend(), kept()]).toEqual([1, ["b"]]);
    jobs.now += 61_000;
    expect([jobs.tend(), kept()]).toEqual([1, []]);
  });
});

test("a paused queue stays paused when all its settings are replaced", () => {
  const jobs = new Jobs();
  jobs.update({ paused: true, attempts: 2 });
  jobs.set({ concurrency: 3 });
  expect(jobs.update({})).toEqual({ ...defaultSettings, concurrency: 3, paused: true });
});

describe("a claim that would find nothing", () => {
  test("[J4] is not worth a command in a paused or busy queue, even if a delay ends", () => {
    const jobs = new Jobs();
    const [first = ""] = jobs.add({}, { delayMs: 1000 });
    jobs.update({ paused: true, concurrency: 1 });
    expect([jobs.claimableIn, jobs.taken()]).toEqual([null, []]);
    jobs.update({ paused: false });
    const { token } = jobs.claim();
    expect(jobs.claimableIn).toBe(null);
    jobs.report(first, token, done());
    expect(jobs.claimableIn).toBe(1000);
  });

  test.each([2, 3])("[J4] is not worth one after perGroup is lowered from %i for many groups", (perGroup) => {
    const jobs = new Jobs();
    jobs.update({ perGroup });
    const groups = Array.from({ length: limits.jobs.jobsMovedPerClaim }, (_, at) => `g${at}`);
    for (let round = 0; round < 3; round += 1) jobs.add(...ofGroups(...groups));
    for (let claims = 0; claims < 20; claims += 1) jobs.claim(100);
    jobs.update({ perGroup: 1 });
    expect(jobs.claimableIn).toBe(null);
    jobs.update({ perGroup: 2 });
    expect(jobs.claimableIn).toBe(null);
    jobs.update({ perGroup: 3 });
    expect(jobs.taken(5)).toHaveLength(5);
  });

  test("is not worth one after groups that were parked below semantics 4 were looked at", () => {
    const jobs = new Jobs().beforeUpgrade();
    jobs.set({ perGroup: 2 });
    jobs.add(...ofGroups("a", "a", "a"));
    jobs.claim(9);
    jobs.upgrade().update({ perGroup: 1 });
    expect([jobs.taken(), jobs.claimableIn]).toEqual([[], null]);
    jobs.update({ perGroup: 3 });
    expect(jobs.taken()).toEqual(["a"]);
  });
});

test.each([
  [2, "g1"],
  [10, "g3"],
  [7, "own"],
  [7, ""],
])("[J4] the tenth claim takes the oldest job of %i busy groups, which is in %j", (count, group) => {
  const jobs = new Jobs();
  jobs.add({ data: "old", group, priority: 0 }, { group: "a", priority: 0 });
  jobs.add({ group: "0", priority: 0 });
  jobs.add(...Array.from({ length: 60 }, (_, at) => ({ group: at < 9 ? group : `g${at % count}`, priority: 9 })));
  expect(jobs.taken(10).indexOf("old")).toBe(9);
});

describe("a job that waits for its retry", () => {
  function failedOnce(perGroup: number) {
    const jobs = new Jobs();
    jobs.update({ perGroup });
    const [first = "", second = ""] = jobs.add(...ofGroups("a", "a", "a"));
    jobs.report(first, jobs.claim().token, failed({ afterMs: 5000 }));
    return { jobs, first, second };
  }

  test("[J11] holds up its group with perGroup 1, and no other one", () => {
    const { jobs, first, second } = failedOnce(1);
    jobs.add(...ofGroups("b"));
    expect([jobs.taken(9), jobs.claimableIn]).toEqual([["b"], 5000]);
    jobs.now += 5000;
    const { jobs: claimed, token } = jobs.claim(9);
    expect(claimed).toEqual([first]);
    jobs.report(first, token, failed({ retry: false }));
    expect(jobs.claim(9).jobs).toEqual([second]);
  });

  test("[J11] frees its group when it is cancelled, but not when another job is", () => {
    const { jobs, first, second } = failedOnce(1);
    jobs.change("cancel", second);
    expect(jobs.taken()).toEqual([]);
    jobs.change("cancel", first);
    expect(jobs.taken()).toEqual(["a"]);
  });

  test("[J11] holds up nothing without `ordered`, and one job still runs at a time", () => {
    const jobs = new Jobs();
    jobs.update({ perGroup: 1, ordered: false });
    const [first = "", second] = jobs.add(...ofGroups("a", "a", "a"));
    jobs.report(first, jobs.claim().token, failed({ afterMs: 3_600_000 }));
    expect(jobs.claim(9).jobs).toEqual([second]);
  });

  test("[J11] frees its group when `ordered` is switched off, however many groups are held", () => {
    const jobs = new Jobs();
    jobs.update({ perGroup: 1 });
    const groups = Array.from({ length: limits.jobs.jobsMovedPerClaim + 1 }, (_, at) => `g${at}`);
    for (let from = 0; from < groups.length; from += limits.jobs.claimedJobs) {
      const some = groups.slice(from, from + limits.jobs.claimedJobs);
      jobs.add(...ofGroups(...some, ...some));
      const { jobs: claimed, token } = jobs.claim(some.length);
      const update = failed({ afterMs: 3_600_000 });
      const reports = claimed.map((job) => ({ queue: jobs.queue, job, token, update }));
      jobs.answer({ type: "report", reports }, "reported");
    }
    expect(jobs.claimableIn).toBe(3_600_000);
    jobs.update({ ordered: false });
    jobs.tend();
    while (jobs.claim(limits.jobs.claimedJobs).jobs.length > 0);
    expect(jobs.state).toMatchObject({ running: groups.length, releasedTo: null });
  });

  test("holds up nothing with a higher limit", () => {
    const { jobs } = failedOnce(1);
    jobs.update({ perGroup: 2 });
    expect([jobs.taken(9).length, failedOnce(2).jobs.taken(9).length]).toEqual([2, 2]);
  });
});

test.each([
  [{ delayMs: 1000, factor: 3, maxMs: 20_000 }, [1000, 3000, 9000, 20_000, 20_000]],
  [{ delayMs: 700, factor: 1, maxMs: 20_000 }, [700, 700]],
])("the backoff %j gives the pauses %j", (backoff, pauses) => {
  const jobs = new Jobs();
  jobs.update({ backoff: { ...backoff, jitter: 0 } });
  const [job = ""] = jobs.add({});
  for (const pause of pauses) {
    jobs.report(job, jobs.claim().token, failed());
    expect(jobs.claimableIn).toBe(pause);
    jobs.now += pause;
  }
});

test("jitter spreads the pauses over its share", () => {
  const jobs = new Jobs();
  jobs.update({ backoff: { ...defaultSettings.backoff, delayMs: 1000, jitter: 0.2 } });
  const names = jobs.add(...many(60));
  const { token } = jobs.claim(60);
  for (const name of names) jobs.report(name, token, failed());
  const pauses = names.map((name) => jobs.job(name).readyAt - jobs.now);
  expect([Math.floor(Math.min(...pauses) / 50), Math.ceil(Math.max(...pauses) / 50)]).toEqual([16, 20]);
});

describe("startWithin", () => {
  function delayed() {
    const jobs = new Jobs();
    jobs.update({ startWithinMs: 1000 });
    const [job = ""] = jobs.add({ delayMs: 5000 });
    return { jobs, job };
  }

  test.each([
    [6000, "running"],
    [6001, "dead"],
  ])("counts from the end of a delay: a claim after %i ms leaves the job %s", (ms, state) => {
    const { jobs, job } = delayed();
    jobs.now += ms;
    jobs.claim();
    expect(jobs.job(job).state).toBe(state);
  });

  test("[J3] does not apply to a job that was released, however late", () => {
    const { jobs, job } = delayed();
    jobs.now += 5000;
    jobs.report(job, jobs.claim().token, released);
    expect(jobs.job(job).readyAt).toBe(jobs.now);
    jobs.now += 20_000;
    expect(jobs.claim().jobs).toEqual([job]);
  });

  test.each([
    [1000, "running"],
    [1001, "dead"],
  ])("begins again with a retry: a claim after %i ms leaves the job %s", (ms, state) => {
    const { jobs, job } = delayed();
    jobs.now += 5000;
    jobs.report(job, jobs.claim().token, failed({ retry: false }));
    jobs.now += 20_000;
    jobs.change("retry", job);
    expect(jobs.job(job)).toMatchObject({ createdAt: jobs.now, attempts: 0, endedAt: 0 });
    jobs.now += ms;
    jobs.claim();
    expect(jobs.job(job).state).toBe(state);
  });
});

test.each([1, 2, null])("the oldest ready job is found while perGroup is %j", (perGroup) => {
  const jobs = new Jobs();
  jobs.update({ perGroup });
  const [, old = ""] = jobs.add({ group: "z", priority: 9 }, { group: "z" }, { group: "a" });
  jobs.claim();
  const found = jobs.store.jobs({ queue: jobs.queue, which: "oldest", after: null, limit: 2 }).jobs;
  expect(found.map(({ key }) => key.endsWith(old))).toEqual([true]);
});

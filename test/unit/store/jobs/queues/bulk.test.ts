/** Tests retrying and deleting all jobs of a state, and the encoding of the commands of queues. */
import { describe, expect, test } from "vitest";
import { jobCommandCodec } from "../../../../../src/store/jobs/commands.ts";
import { dataKey, settingsKey, stateKey, uniqueKey } from "../../../../../src/store/jobs/storage/keys.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { loadFrom } from "../../../../support/store/driver.ts";
import { Flows, queue as stepQueue } from "../../../../support/store/workflow-driver.ts";
import { done, failed, Jobs, released } from "../../../../support/store/job-driver.ts";

/** A command has room for a few jobs. */
const slow = () => new Jobs({ limits: { jobCommandKeys: 15 } });
const many = (length: number, job: object = {}) => Array.from({ length }, () => job);
const step = (jobs: Jobs) => jobs.answer({ type: "queue", command: { type: "tend" } }, "changed");

function kill(jobs: Jobs, count: number): readonly string[] {
  const { jobs: names, token } = jobs.claim(count);
  for (const name of names) jobs.report(name, token, failed({ retry: false }));
  return names;
}

describe("a bulk retry", () => {
  test("[J13] runs each dead job once more, and spares those that die later", () => {
    const jobs = slow();
    const late = jobs.add(...many(31)).at(-1) ?? "";
    kill(jobs, 30);
    const { token } = jobs.claim();
    expect(jobs.bulk("retry", "dead")).toMatchObject({ jobs: 30, finished: false });
    jobs.now += 1;
    jobs.report(late, token, failed({ retry: false }));
    const again = kill(jobs, 2);
    expect(again).toHaveLength(2);
    expect(jobs.tend()).toBeGreaterThan(1);
    expect(jobs.state).toMatchObject({ waiting: 28, dead: 3, bulk: [] });
  });

  test("[J13] is carried out before a later deletion, also after a snapshot", () => {
    const first = slow();
    first.add(...many(30));
    kill(first, 30);
    first.bulk("retry", "dead");
    expect(first.bulk("delete", "dead").finished).toBe(false);
    const jobs = Object.assign(new Jobs(first.options, loadFrom(first).sql), { now: first.now });
    jobs.tend();
    expect(jobs.state).toMatchObject({ waiting: 30, dead: 0, bulk: [] });
  });
});

test.each([
  ["dead", false],
  ["all", true],
] as const)(
  "[J14] a job that awaits a bulk retry, and then a deletion of %s jobs, loses its key: %s",
  (state, isLost) => {
    const jobs = slow();
    const old = jobs.add(...many(60), { key: "k" }).at(-1);
    kill(jobs, 61);
    jobs.bulk("retry", "dead");
    jobs.bulk("delete", state);
    const [added = ""] = jobs.add({ key: "k" });
    jobs.tend();
    expect([added !== old, jobs.find(added)?.state]).toEqual([isLost, "waiting"]);
  },
);

describe("a bulk deletion", () => {
  test("[J13] spares later jobs, and none of its jobs starts or keeps its key meanwhile", () => {
    const jobs = slow();
    jobs.add(...many(30), { delayMs: 5000, group: "g" }, { key: "k" });
    expect(jobs.bulk("delete", "waiting")).toMatchObject({ jobs: 32, finished: false });
    const later = jobs.add({}, { key: "k" });
    expect(jobs.claim(1).jobs).toEqual(later.slice(0, 1));
    jobs.tend();
    expect(jobs.state).toMatchObject({ waiting: 1, running: 1, cancelled: 0, bulk: [] });
    expect(jobs.add({ key: "k" })).toEqual(later.slice(1));
  });

  test("[J13] of waiting jobs spares those that fail or are retried meanwhile", () => {
    const jobs = slow();
    jobs.add(...many(40, { priority: 1 }));
    const [dead = "", running = ""] = jobs.add(...many(2, { priority: 9 }));
    kill(jobs, 1);
    const { token } = jobs.claim();
    jobs.bulk("delete", "waiting");
    jobs.now += 1;
    jobs.change("retry", dead);
    jobs.report(running, token, failed({ afterMs: 0 }));
    jobs.tend();
    expect(jobs.claim(9).jobs).toEqual([dead, running]);
  });

  test.each([
    ["waiting", "is released", released],
    ["waiting", "fails", failed({ afterMs: 0 })],
    ["dead", "dies", failed({ retry: false })],
    ["done", "ends", done()],
  ] as const)("[J13] of %s jobs spares a job that %s in the same millisecond", (state, _, update) => {
    const jobs = slow();
    jobs.add(...many(40, { priority: 1 }));
    const earlier = jobs.claim(40);
    for (const job of earlier.jobs) jobs.report(job, earlier.token, update);
    const [spared = ""] = jobs.add({ priority: 9 });
    const { token } = jobs.claim();
    expect(jobs.bulk("delete", state)).toMatchObject({ jobs: 40, finished: false });
    jobs.report(spared, token, update);
    jobs.tend();
    expect([jobs.find(spared)?.state, jobs.state[state]]).toEqual([state, 1]);
  });

  test("[J13] of running jobs spares later attempts", () => {
    const jobs = slow();
    const [lost = ""] = jobs.add(...many(21));
    const { token } = jobs.claim(20);
    jobs.bulk("delete", "running");
    const [spared = ""] = jobs.claim().jobs;
    jobs.tend();
    expect([jobs.report(lost, token, done()), jobs.job(spared).cancelling]).toEqual(["lost", false]);
    jobs.expireAfterLease();
    expect([jobs.state.running, jobs.state.waiting, jobs.job(spared).state]).toEqual([0, 1, "waiting"]);
  });

  test.each([1000, 2001])("looks at a bounded number of %i jobs in each command", (count) => {
    const jobs = new Jobs({ limits: { jobCommandKeys: 1e6 } });
    for (let left = count; left > 0; left -= 1000) jobs.add(...many(Math.min(left, 1000)));
    jobs.bulk("delete", "waiting");
    expect(jobs.state.waiting).toBe(count - limits.jobs.bulkJobsPerStep);
    jobs.tend();
    expect(jobs.state).toMatchObject({ waiting: 0, bulk: [] });
  });

  test("takes turns with that of another queue", () => {
    const jobs = slow();
    const inQueue = (queue: string) => Object.assign(jobs, { queue });
    for (const queue of ["a", "b"]) {
      inQueue(queue).add(...many(60));
      jobs.bulk("delete", "waiting");
    }
    const before = inQueue("b").state.waiting;
    for (let steps = 0; steps < 2; steps += 1) {
      jobs.now += 1;
      step(jobs);
    }
    expect(inQueue("b").state.waiting).toBeLessThan(before);
  });

  test("is refused while the queue has too many unfinished ones", () => {
    const jobs = slow();
    jobs.add(...many(200));
    for (let n = 0; n < limits.jobs.bulkChanges; n += 1) jobs.bulk("delete", "waiting");
    expect(() => jobs.bulk("delete", "waiting")).toThrow("busy");
  });
});

describe("deleting a queue", () => {
  function used() {
    const jobs = slow();
    jobs.update({ ratePerGroup: { jobs: 9, perMs: 9000 }, timeoutMs: 1e6 });
    const names = jobs.add({ key: "k", data: "x".repeat(5000), group: "a" }, ...many(30, { group: "b" }), {});
    jobs.report(names[0] ?? "", jobs.claim(1).token, failed({ retry: false }));
    jobs.claim(3);
    jobs.update({ paused: true });
    expect(jobs.bulk("delete", "all")).toMatchObject({ jobs: 32, finished: false });
    return { jobs, first: names[0] ?? "" };
  }

  test("[J13] leaves nothing behind", () => {
    const { jobs, first } = used();
    jobs.tend();
    jobs.expireAfterLease();
    const { queue, store } = jobs;
    const keys = [settingsKey(queue), stateKey(queue), uniqueKey(queue, "k"), dataKey(queue, first)];
    expect(keys.filter((key) => store.get(key) !== null)).toEqual([]);
    expect([store.leases("", 9), store.firstTimer("queueTimers")]).toEqual([[], Infinity]);
  });

  test("ends its push delivery with the same command", () => {
    const jobs = slow();
    jobs.update({ push: { url: "https://example.com/", headers: {}, timeoutMs: 1000 } });
    jobs.add(...many(30));
    expect([jobs.bulk("delete", "all").finished, jobs.store.firstTimer("pushTimers")]).toEqual([false, Infinity]);
  });

  test("[J13] spares the jobs and settings that follow it", () => {
    const { jobs } = used();
    const later = jobs.add({}, {});
    expect(jobs.update({ concurrency: 1 })).toMatchObject({ paused: false, timeoutMs: null });
    jobs.tend();
    jobs.expireAfterLease();
    expect([jobs.claim(9).jobs, jobs.state.waiting]).toEqual([later.slice(0, 1), 1]);
  });
});

test.each(["waiting", "running", "all"] as const)("[J7] a run fails if its jobs are deleted as %s", (state) => {
  const flows = new Flows().define({ one: { queue: stepQueue } });
  const run = flows.start();
  if (state === "running") flows.tasks();
  flows.bulk("delete", state);
  flows.expireAfterLease();
  expect([flows.run(run)?.state, flows.state.cancelled]).toEqual(["failed", 0]);
});

test("a bulk retry leaves the jobs of runs to their runs", () => {
  const flows = new Flows().define({ one: { queue: stepQueue } });
  flows.start();
  flows.add({});
  kill(flows, 2);
  expect(flows.bulk("retry", "dead")).toMatchObject({ jobs: 1, finished: true });
  expect(flows.state).toMatchObject({ waiting: 1, dead: 1, bulkRetries: [] });
  expect(flows.bulk("retry", "dead")).toMatchObject({ jobs: 0, finished: true });
});

test("[J42] a bulk retry of several steps records how many jobs it has retried", () => {
  const jobs = slow();
  jobs.add(...many(30));
  const last = kill(jobs, 30).at(-1) ?? "";
  jobs.bulk("retry", "dead");
  jobs.bulk("retry", "dead");
  const [first, second] = jobs.state.bulk.map(({ revision }) => revision);
  jobs.change("retry", last);
  jobs.tend();
  expect(jobs.state.bulkRetries).toEqual([
    [first, 29],
    [second, 0],
  ]);
});

describe("the commands of queues", () => {
  test.each([
    ["u", "q", { rate: { jobs: 0, perMs: 1 } }],
    ["u", "q", { rate: { jobs: 1 } }],
    ["u", "q", { backoff: { delayMs: 1, factor: 0.5, maxMs: 1, jitter: 0 } }],
    ["u", "q", { push: { url: "u", headers: { a: 1 }, timeoutMs: 1 } }],
    ["u", "q", { constructor: 1 }],
    ["u", "q", []],
    ["u", "", {}],
    ["b", "q", "retry", "done"],
    ["b", "q", "cancel", "dead"],
    ["x", "q", "1"],
    ["t", 1],
  ])("are not decoded from %j %j %j", (...parts) => {
    expect(jobCommandCodec.read(["u", ...parts]).type).toBe("malformed");
  });
});

/** Tests the runs of workflows in the store. */
import { describe, expect, test } from "vitest";
import { recordKey } from "../../../../../src/store/jobs/storage/keys.ts";
import { uniqueRunKey, workflowKey } from "../../../../../src/store/jobs/workflows/keys.ts";
import { revision } from "../../../../../src/support/brand.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { loadFrom, put } from "../../../../support/store/driver.ts";
import { beat, done, failed } from "../../../../support/store/job-driver.ts";
import { putStep, transaction } from "../../../../support/store/transactions.ts";
import { Flows, queue, workflow, type Task } from "../../../../support/store/workflow-driver.ts";

const dead = failed({ retry: false, message: "broken" });
const fanOut = (fields: object = {}) => ({
  encode: { queue, each: "input", ...fields },
  merge: { queue, after: ["encode"] },
});
const echo = ({ item, items }: Task) => done(item ?? items);
/** With SYNOD_WORKFLOWS=long, lists have the lengths at which users of other systems saw failures. */
const isLong = process.env["SYNOD_WORKFLOWS"] === "long";

describe("a merge", () => {
  test("[J5] starts when all parts have ended, with their results in the order of the list", () => {
    const flows = new Flows().define({ slice: { queue }, ...fanOut({ each: "slice.parts" }) });
    const run = flows.start({ src: 7 });
    flows.end(flows.tasks()[0], done({ parts: ["a", "b", "c"] }));
    for (const task of flows.tasks().toReversed()) {
      expect(flows.tasks()).toEqual([]);
      flows.end(task, echo(task));
    }
    expect(flows.work()).toMatchObject({ step: "merge", input: { src: 7 }, results: { encode: ["a", "b", "c"] } });
    expect([flows.run(run)?.state, flows.store.firstTimer("runTimers")]).toEqual(["done", Infinity]);
  });

  test("[J5] waits for the second attempt of a part", () => {
    const flows = new Flows().define(fanOut());
    flows.start([1, 2, 3]);
    expect(flows.work((task) => (task.item === 2 ? failed() : echo(task)))?.step).toBe("encode");
    flows.now += 5000;
    expect(flows.work(echo)?.results).toEqual({ encode: [1, 2, 3] });
  });

  test.each([[[]], [["one"]], [[["inner"]]]])("gets a list for %j", (list) => {
    const flows = new Flows().define(fanOut());
    flows.start(list);
    expect(flows.work(echo)?.results).toEqual({ encode: list });
  });

  test("gets the errors that its step tolerated", () => {
    const flows = new Flows().define(fanOut({ tolerate: 1 }));
    flows.start([1, 2, 3]);
    expect(flows.work((task) => (task.item === 2 ? dead : echo(task)))).toMatchObject({
      results: { encode: [1, null, 3] },
      errors: { encode: [{ index: 1, message: "broken" }] },
    });
  });

  test("gets two results from the one job of two elements with the same key", () => {
    const flows = new Flows().define(fanOut({ key: "id" }));
    flows.start([{ id: "ü" }, { id: 2 }, { id: "ü" }]);
    expect(flows.work(({ index }) => done(index))?.results).toEqual({ encode: [0, 1, 0] });
    expect(flows.state.done).toBe(3);
  });

  test("gets a notice for results that are too large for its data", () => {
    const flows = new Flows().define(fanOut());
    flows.start(7);
    expect(flows.work(() => done("x".repeat(60_000)))).toMatchObject({ step: "merge", omitted: ["encode"] });
  });

  test("can be a step with chunks of results", () => {
    const flows = new Flows().define({ count: { queue, each: "input" }, ...fanOut({ each: "count", chunk: 2 }) });
    flows.start(5);
    expect(flows.work(echo)?.results).toEqual({ encode: [[0, 1], [2, 3], [4]] });
  });
});

describe("a long list", () => {
  test("[J7] is worked through, and no value grows with its length", () => {
    const length = isLong ? 20_000 : limits.jobs.joinedParts + 1;
    const flows = new Flows().define(fanOut());
    const run = flows.start(length);
    flows.wake();
    expect(flows.state.waiting).toBe(limits.jobs.openParts);
    expect(flows.work(echo)).toMatchObject({ step: "merge", omitted: ["encode"] });
    expect([flows.run(run)?.state, flows.step(run, "encode").done]).toEqual(["done", length]);
    const sizes = "SELECT coalesce(size, length(value)) AS n FROM entries UNION SELECT length(value) FROM job_rows";
    expect(flows.sql.all(`SELECT max(n) AS n FROM (${sizes})`)[0]?.["n"]).toBeLessThan(500);
  });

  test("[J7] shares the limit of open jobs evenly with the other lists of its run", () => {
    const steps = Array.from({ length: 10 }, (_, n) => [`step${n}`, { queue, each: "input" }] as const);
    const flows = new Flows({ limits: { openParts: 30 } }).define(Object.fromEntries(steps));
    const run = flows.start(50);
    flows.wake();
    expect(steps.map(([name]) => flows.step(run, name).open)).toEqual(Array(10).fill(3));
  });

  test.each([
    [2, [10, 5], [5, 5]],
    [6, [9, 1], [5, 5]],
    [7, [10, 5], [5, 5]],
  ])("[J7] with semantics %i, it and a list that starts later have %j open jobs, then %j", (semantics, first, then) => {
    const flows = new Flows({ limits: { openParts: 10 } }).upgrade(semantics).define({
      early: { queue, each: "input" },
      wait: { event: "go" },
      late: { queue, each: "input", after: ["wait"] },
    });
    const run = flows.start(50);
    flows.send({ type: "event", ...run, event: "go", data: "1" });
    const open = () => ["early", "late"].map((name) => flows.step(run, name).open);
    expect(open()).toEqual(first);
    for (const task of flows.tasks(6)) flows.end(task);
    expect(open()).toEqual(then);
  });

  test("becomes one job for each chunk", () => {
    const [length, jobs] = isLong ? [3_123_120, 3124] : [23_120, 24];
    const flows = new Flows().define({ encode: { queue, each: "input", chunk: 1000 } });
    flows.start(length);
    const last = flows.work()?.items;
    expect([flows.state.done, last?.length, last?.at(-1)]).toEqual([jobs, 120, length - 1]);
  });

  test("is not copied into its own jobs", () => {
    const flows = new Flows().define({ count: { queue, each: "input.files" }, ...fanOut({ each: "count" }) });
    flows.start({ files: ["a"], others: ["a"] });
    const inputs: unknown[] = [];
    flows.work(({ input }) => done(inputs.push(input)));
    expect(inputs).toEqual([null, null, ["a"]].map((files) => ({ files, others: ["a"] })));
  });

  test("can come from the results of many jobs", () => {
    const flows = new Flows().define({ pages: { queue, each: "input" }, ...fanOut({ each: "pages.rows" }) });
    flows.start([{ rows: [1, 2] }, { rows: [] }, { rows: [3] }]);
    expect(flows.work(echo)?.results).toEqual({ encode: [1, 2, 3] });
  });

  test("[J7] is continued by a timer if one command cannot add its jobs, also after a snapshot", () => {
    const flows = new Flows({ limits: { jobCommandKeys: 30 } }).define(fanOut({ concurrency: 40 }));
    flows.start(50);
    expect(flows.state.waiting).toBeLessThan(40);
    const copy = new Flows(flows.options, loadFrom(flows).sql);
    copy.wake();
    expect(copy.state.waiting).toBe(40);
  });
});

test("[J7] a batch of many starts does a bounded amount of work, and timers do the rest", () => {
  const flows = new Flows({ limits: { jobCommandKeys: 40 } }).define(fanOut());
  const command = { type: "start", workflow, input: "5", key: null, group: "", priority: 5 } as const;
  flows.apply(...Array.from({ length: 20 }, () => flows.command({ type: "jobs", command: { type: "run", command } })));
  expect(flows.state.waiting).toBeLessThan(50);
  flows.wake();
  expect(flows.state.waiting).toBe(100);
});

describe("a run", () => {
  test("gives its group and priority to all its jobs", () => {
    const flows = new Flows().define(fanOut());
    flows.start(2, null, { group: "acme", priority: 8 });
    const jobs: unknown[] = [];
    flows.work(({ job }) => done(jobs.push(flows.job(job))));
    expect(jobs).toMatchObject(Array(3).fill({ group: "acme", priority: 8 }));
  });

  test.each([
    ["is dead", (flows: Flows, task?: Task) => flows.end(task, dead), "broken"],
    [
      "is cancelled",
      (flows: Flows, task?: Task) => [flows.change("cancel", task?.job ?? ""), flows.end(task, failed())],
      "cancelled",
    ],
    ["loses its worker", (flows: Flows) => [(flows.now += 40_000), flows.expire()], "lease-expired"],
    ["is never claimed", (flows: Flows) => [(flows.now += 15 * 86_400_000), flows.claim()], "expired"],
  ])("[J7] fails when a job %s, and its other jobs do not start", (_, end, error) => {
    const flows = new Flows().define(fanOut({ attempts: 1 }));
    const run = flows.start(3);
    end(flows, flows.tasks(1)[0]);
    expect([flows.run(run)?.state, flows.tasks()]).toEqual(["failed", []]);
    expect(flows.run(run)?.error).toContain(error);
  });

  test.each([
    [{ each: "input.parts" }, {}, "input.parts does not exist"],
    [{ each: "input.constructor" }, {}, "input.constructor does not exist"],
    [{}, "abc", "input is neither a list nor a whole number"],
    [{}, 1_000_001, "use a larger chunk"],
    [{ key: "id" }, [{ id: 1 }, {}], "element 1 needs the member id"],
  ])("with %j fails on the input %j", (fields, input, error) => {
    const flows = new Flows().define(fanOut(fields));
    expect(flows.run(flows.start(input))?.error).toContain(error);
    expect(flows.tasks()).toEqual([]);
  });

  test("[J6] keeps the version with which it started", () => {
    const flows = new Flows().define({ first: { queue }, old: { queue, after: ["first"] } });
    const early = flows.start();
    flows.define({ first: { queue }, new: { queue, after: ["first"] } });
    expect(flows.work()?.step).toBe("old");
    const late = flows.start();
    flows.one({ type: "delete", key: workflowKey(workflow), condition: { type: "always" } });
    expect(flows.work()?.step).toBe("new");
    expect([flows.run(early)?.version, flows.run(late)?.version]).toEqual([1, 2]);
  });

  test.each([6, 7])(
    "[J5] that was cancelled takes no result from its workers after a retry (semantics %i)",
    (semantics) => {
      const flows = new Flows().upgrade(semantics).define(fanOut());
      const run = flows.start(2);
      const [task] = flows.tasks(1);
      expect(flows.send({ type: "cancel", ...run })?.state).toBe("cancelled");
      expect([flows.end(task, beat), flows.tasks()]).toEqual(["cancel", []]);
      flows.send({ type: "retry", ...run, from: null });
      flows.end(task, done("late"));
      expect(flows.work(echo)?.results).toEqual({ encode: [0, 1] });
    },
  );

  test("[J5] takes no writes from the jobs that it has cancelled", () => {
    const flows = new Flows().define(fanOut());
    const run = flows.start(1);
    const { job = "", token = 0 } = flows.tasks()[0] ?? {};
    flows.send({ type: "cancel", ...run });
    const writes = transaction([], [putStep("total", "1")]);
    const outcomes = [
      flows.one(put("total", "1"), { guard: { key: recordKey(queue, job), token: revision(token), attempt: true } }),
      flows.one({
        type: "jobs",
        command: { type: "report", reports: [{ queue, job, token, update: done() }], writes },
      }),
    ];
    expect([...outcomes, flows.value("total")]).toMatchObject([{ why: "attempt-lost" }, { why: "attempt-lost" }, null]);
  });

  test("[J5] that is retried twice at once repeats only what was not done, once", () => {
    const flows = new Flows().define(fanOut());
    const run = flows.start(3);
    flows.work(({ item }) => (item === 1 ? dead : done("first")));
    const verdicts = [1, 2].map(() => flows.send({ type: "retry", ...run, from: null })?.verdict);
    expect([verdicts, flows.state.waiting]).toEqual([["changed", "wrong-state"], 1]);
    expect(flows.work(() => done("second"))?.results).toEqual({ encode: ["first", "second", "first"] });
  });

  test("that is retried from a step repeats it and the steps after it", () => {
    const flows = new Flows().define({
      slice: { queue },
      ...fanOut({ each: "slice" }),
      review: { event: "ok", after: ["merge"] },
    });
    const run = flows.start();
    flows.send({ type: "event", ...run, event: "ok", data: "1" });
    flows.work(() => done(2));
    expect(flows.run(run)?.state).toBe("done");
    flows.send({ type: "retry", ...run, from: "encode" });
    expect(flows.work(() => done(3))?.results).toEqual({ encode: [3, 3] });
    expect(flows.step(run, "review").state).toBe("running");
  });

  test("is refused if a queue is full, and the earlier one goes on", () => {
    const flows = new Flows({ limits: { waitingJobs: 2 } }).define(fanOut());
    const run = flows.start(3, "a");
    expect(() => flows.start(1)).toThrow("jobs-full");
    expect(flows.start(3, "a")).toEqual(run);
    expect(flows.work(echo)?.results).toEqual({ encode: [0, 1, 2] });
  });

  test.each([
    ["there are too many", 1, 0],
    ["it is old", 1000, limits.jobs.endedJobsMs],
  ])("is deleted with all its keys when %s", (_, endedJobs, ms) => {
    const flows = new Flows({ limits: { endedJobs, jobCommandKeys: 90 } }).define(fanOut());
    const old = flows.start(120, "a");
    flows.work();
    flows.now += ms;
    const next = flows.start(0);
    flows.work();
    expect([flows.run(old), flows.contents(old).length, flows.run(next)?.state]).toEqual([null, 0, "done"]);
    // J98: the key of a run that is deleted early stays for a day.
    if (ms < limits.jobs.endedJobsMs) flows.now += 2 * limits.jobs.keptKeysMs;
    flows.tend();
    expect(flows.store.get(uniqueRunKey(workflow, "a"))).toBeNull();
    expect(flows.run(flows.start(1, "a"))?.state).toBe("running");
  });
});

describe("a step that waits", () => {
  test("[J7] beside others wakes its run at the earliest time", () => {
    const flows = new Flows().define({ a: { sleep: 60 }, b: { sleep: 5 }, c: { sleep: 30 } });
    flows.start();
    expect(flows.store.firstTimer("runTimers")).toBe(flows.now + 5000);
  });

  test.each([
    [{ sleep: 60 }, "done"],
    [{ until: "input" }, "done"],
    [{ event: "approved", within: 60 }, "failed"],
  ])("[J7] for %j ends by log time, and not before", (wait, state) => {
    const flows = new Flows().define({ wait });
    const run = flows.start(new Date(flows.now + 60_000).toISOString());
    flows.now += 59_999;
    flows.send({ type: "wake" });
    expect(flows.run(run)?.state).toBe("running");
    flows.reopen();
    flows.now += 1;
    flows.wake();
    expect(flows.run(run)?.state).toBe(state);
  });

  test.each(["2027-03-28T09:00:00", "2027-02-30T09:00:00Z", "2027-13-01T09:00:00Z", 1_800_000_000])(
    "refuses the time %j",
    (time) => {
      const flows = new Flows().define({ wait: { until: "input" } });
      expect(flows.run(flows.start(time))?.error).toContain("is not a time");
    },
  );
});

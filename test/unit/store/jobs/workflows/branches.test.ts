/** Tests conditions, steps that run on failure, and deadlines. */
import { describe, expect, test } from "vitest";
import { loadFrom } from "../../../../support/store/driver.ts";
import { done, failed } from "../../../../support/store/job-driver.ts";
import { Flows, queue, workflow, type Task } from "../../../../support/store/workflow-driver.ts";

const dead = failed({ retry: false, message: "broken" });

/** Works on all jobs. The result of each is the name of its step. @returns the jobs. */
function worked(flows: Flows, ...failing: readonly string[]): readonly Task[] {
  const tasks: Task[] = [];
  flows.work((task) => {
    tasks.push(task);
    return failing.includes(task.step) ? dead : done(task.step);
  });
  return tasks;
}
const stepsOf = (tasks: readonly Task[]): string => tasks.map(({ step }) => step).join(" ");

describe("a condition", () => {
  test.each([
    [{ equals: "spam" }, { value: "spam" }, "yes"],
    [{ equals: "spam" }, { value: "ham" }, "no"],
    [{ equals: 1 }, { value: "1" }, "no"],
    [{ equals: { a: 1, b: 2 } }, { value: { b: 2, a: 1 } }, "yes"],
    [{ equals: false }, { value: false }, "yes"],
    [{ equals: null }, {}, "yes"],
    [{ equals: null }, { value: 0 }, "no"],
    [{}, { value: 0 }, "yes"],
    [{}, { value: false }, "no"],
    [{}, { value: null }, "no"],
    [{}, "text", "no"],
  ])("[J30] with %j on the result %j takes the branch %s", (equals, result, branch) => {
    const flows = new Flows().define({
      yes: { queue, if: "z.value", ...equals },
      no: { queue, unless: "z.value", ...equals },
      z: { queue },
    });
    const run = flows.start();
    flows.end(flows.tasks()[0], done(result));
    expect([stepsOf(worked(flows)), flows.run(run)?.state]).toEqual([branch, "done"]);
  });

  test("[J30] skips the steps that depend only on a skipped step, and a join gets null", () => {
    const flows = new Flows().define({
      pay: { queue, if: "input.approved" },
      receipt: { queue, after: ["pay"] },
      lines: { queue, each: "pay.lines" },
      log: { queue },
      join: { queue, after: ["receipt", "log"] },
    });
    const run = flows.start({});
    const tasks = worked(flows);
    expect([stepsOf(tasks), tasks.at(-1)?.results]).toEqual(["log join", { receipt: null, log: "log" }]);
    expect(flows.step(run, "lines")).toMatchObject({ state: "done", skipped: true });
  });

  test("[J30] is judged again when its source is repeated", () => {
    const flows = new Flows().define({ check: { queue }, fix: { queue, if: "check" } });
    const run = flows.start();
    flows.work(() => done(false));
    flows.send({ type: "retry", ...run, from: "check" });
    expect([stepsOf(worked(flows)), flows.step(run, "fix").skipped]).toEqual(["check fix", false]);
  });
});

describe("a step with onFailure", () => {
  const order = {
    charge: { queue },
    ship: { queue, after: ["charge"] },
    refund: { queue, onFailure: true, after: ["charge", "ship"] },
    tell: { queue, onFailure: true, after: ["refund", "ship"] },
  };

  test("[J31] is skipped in a run that is done", () => {
    const flows = new Flows().define(order);
    const run = flows.start();
    expect([stepsOf(worked(flows)), flows.run(run)?.state]).toEqual(["charge ship", "done"]);
    expect(flows.step(run, "refund").skipped).toBe(true);
  });

  test.each([
    [["charge"], "charge refund tell"],
    [["ship"], "charge ship refund tell"],
    [["ship", "refund"], "charge ship refund tell"],
  ])("[J31] after a failure of %j gives the jobs %s, and the run keeps its first error", (failing, steps) => {
    const flows = new Flows().define(order);
    const run = flows.start();
    const tasks = worked(flows, ...failing);
    const failure = { step: failing[0], message: `step ${failing[0]}: broken` };
    const incomplete = failing.includes("refund") ? ". Its clean-up is incomplete: step refund: broken" : "";
    expect([stepsOf(tasks), tasks.at(-1)?.failure]).toEqual([steps, failure]);
    expect(flows.run(run)).toMatchObject({ state: "failed", error: failure.message + incomplete });
  });

  test("[J31] gets the results that exist, and runs again at the next failure", () => {
    const flows = new Flows().define(order);
    const run = flows.start();
    worked(flows);
    for (const from of ["ship", null]) {
      flows.forceRetry(run, from);
      const tasks = worked(flows, "ship");
      expect([stepsOf(tasks), tasks[1]?.results]).toEqual(["ship refund tell", { charge: "charge", ship: null }]);
    }
    flows.forceRetry(run);
    expect([stepsOf(worked(flows)), flows.run(run)]).toMatchObject(["ship", { state: "done", error: null }]);
  });

  test("[J31] starts after the other steps are cancelled, and the run ends after it", () => {
    const flows = new Flows().define({
      parts: { queue, each: "input" },
      wait: { sleep: 5 },
      clean: { queue, onFailure: true, each: "input" },
      rest: { sleep: 60, onFailure: true },
    });
    const run = flows.start(3);
    flows.end(flows.tasks(1)[0], dead);
    const [first] = flows.tasks(1);
    expect([first?.step, flows.step(run, "wait").state]).toEqual(["clean", "cancelled"]);
    flows.end(first, dead);
    flows.work();
    expect([flows.step(run, "clean").state, flows.run(run)?.state]).toEqual(["failed", "running"]);
    flows.now += 60_000;
    flows.wake();
    expect([flows.run(run)?.state, flows.store.firstTimer("runTimers")]).toEqual(["failed", Infinity]);
  });

  test("[J31] does not run for a cancelled run", () => {
    const flows = new Flows().define(order);
    flows.send({ type: "cancel", ...flows.start() });
    expect(worked(flows)).toEqual([]);
  });
});

describe("a deadline", () => {
  test.each([
    [{}, 60_000],
    [{ deadlineMs: 90_000 }, 90_000],
  ])("[J32] of 60 s and a start with %j fail the run after %d ms, also after a snapshot", (fields, ms) => {
    const first = new Flows().define({ only: { queue }, wait: { sleep: 600 } }, 60);
    const run = first.start(null, null, fields);
    const flows = Object.assign(new Flows({}, loadFrom(first).sql), { now: first.now + ms - 1 });
    expect(flows.store.firstTimer("runTimers")).toBe(flows.now + 1);
    flows.now += 1;
    flows.wake();
    expect([flows.run(run)?.state, flows.state.waiting]).toEqual(["failed", 0]);
    expect(flows.run(run)?.error).toContain(`deadline of ${ms / 1000} s`);
  });

  test.each([
    [4999, "done"],
    [5000, "failed"],
  ])("[J32] of 5 s and a result after %d ms make the run %s, without a timer", (ms, state) => {
    const flows = new Flows().define({ only: { queue } }, 5);
    const run = flows.start();
    const [task] = flows.tasks();
    flows.now += ms;
    flows.end(task);
    expect(flows.run(run)?.state).toBe(state);
  });

  test("[J32] starts the steps with onFailure, does not limit them, and begins again with a retry", () => {
    const flows = new Flows().define({ wait: { event: "ok" }, tell: { queue, onFailure: true } }, 60);
    const run = flows.start();
    flows.now += 60_000;
    flows.wake();
    expect(flows.store.firstTimer("runTimers")).toBe(Infinity);
    expect(worked(flows)).toMatchObject([{ failure: { step: null } }]);
    flows.forceRetry(run);
    expect([flows.run(run)?.state, flows.store.firstTimer("runTimers")]).toEqual(["running", flows.now + 60_000]);
  });
});

test("[J6] only another definition is a new version", () => {
  const flows = new Flows();
  const results = ["[1]", "[1]", "[2]"].map(
    (text) => flows.answer({ type: "run", command: { type: "define", workflow, text } }, "run").defined,
  );
  expect(results).toEqual([
    { version: 1, isNew: true },
    { version: 1, isNew: false },
    { version: 2, isNew: true },
  ]);
});

test.each([
  ["a step without onFailure", { a: { queue, onFailure: true } }],
  ["only a step with onFailure can need a", { a: { queue, onFailure: true }, b: { queue, if: "a" } }],
  ["cannot read a, which has each", { a: { queue, each: "input" }, b: { queue, unless: "a" } }],
  ["there is no step c", { a: { queue, if: "c.ok" } }],
  ["if and unless exclude each other", { a: { queue, if: "input", unless: "input" } }],
  ["equals: needs the field if", { a: { queue, equals: null } }],
  ["equals: may have 1024 bytes", { a: { queue, if: "input", equals: "x".repeat(1023) } }],
])("a workflow is refused: %s", (detail, steps) => {
  expect(() => new Flows().define(steps)).toThrow(detail);
});

describe("an event with otherwise", () => {
  const steps = {
    payment: { event: "paid", within: 60, otherwise: { overdue: true } },
    ship: { queue, unless: "payment.overdue" },
    remind: { queue, if: "payment.overdue", after: ["payment"] },
    clean: { queue, onFailure: true },
  };

  function waited(ms: number, more: object = {}) {
    const flows = new Flows().define({ ...steps, ...more });
    const run = flows.start();
    flows.now += ms;
    flows.wake();
    return { flows, run, pay: () => flows.send({ type: "event", ...run, event: "paid", data: "null" })?.verdict };
  }

  test("[J83] takes the usual branch if it arrives in time, also without data", () => {
    const { flows, run, pay } = waited(59_999);
    expect([pay(), pay(), stepsOf(worked(flows))]).toEqual(["changed", "unchanged", "ship"]);
    expect(flows.step(run, "payment").timedOut).toBe(false);
  });

  test("[J83] takes the other branch after its time, and is refused then", () => {
    const { flows, run, pay } = waited(60_000);
    expect([pay(), pay()]).toEqual(["wrong-state", "wrong-state"]);
    expect(worked(flows)).toMatchObject([{ step: "remind", results: { payment: { overdue: true } } }]);
    expect([flows.run(run)?.state, flows.step(run, "payment").timedOut]).toEqual(["done", true]);
  });

  test("[J83] still reaches a later step that waits for it", () => {
    const { flows, run, pay } = waited(60_000, { second: { event: "paid", after: ["remind"] } });
    expect([pay(), stepsOf(worked(flows)), flows.run(run)?.state]).toEqual(["changed", "remind", "done"]);
  });

  test("[J83] is awaited again only if a retry repeats its step", () => {
    const { flows, run, pay } = waited(60_000);
    worked(flows, "remind");
    flows.forceRetry(run);
    expect([pay(), stepsOf(worked(flows))]).toEqual(["wrong-state", "remind"]);
    flows.send({ type: "retry", ...run, from: "payment" });
    expect([pay(), stepsOf(worked(flows)), flows.step(run, "payment").timedOut]).toEqual(["changed", "ship", false]);
  });
});

/** Tests what a run does while the jobs that it has cancelled still run, and what its clean-up learns about them. */
import { describe, expect, test } from "vitest";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { loadFrom } from "../../../../support/store/driver.ts";
import { beat, done, failed, released } from "../../../../support/store/job-driver.ts";
import { putStep, transaction } from "../../../../support/store/transactions.ts";
import { Flows, queue, type Task } from "../../../../support/store/workflow-driver.ts";

const dead = failed({ retry: false, message: "broken" });
const stepsOf = (tasks: readonly Task[]): string => tasks.map(({ step }) => step).join(" ");
const copyOf = (flows: Flows): Flows =>
  Object.assign(new Flows(flows.options, loadFrom(flows).sql), { now: flows.now });

const order = {
  book: { queue },
  charge: { queue },
  refund: { queue, onFailure: true, after: ["charge"] },
};

/** A run of `steps` in which `book` has failed. @returns the other jobs, which still run. */
function failing(steps: object = order, input: unknown = null, flows = new Flows()) {
  const run = flows.define(steps).start(input);
  const tasks = flows.tasks();
  const book = tasks.find(({ step }) => step === "book");
  flows.end(book, dead);
  return { flows, run, others: tasks.filter((task) => task !== book) };
}

describe("a step with onFailure", () => {
  test.each([
    ["releases its job", (flows: Flows, task?: Task) => flows.end(task, released)],
    ["reports a failure", (flows: Flows, task?: Task) => flows.end(task, failed())],
    ["is silent", (flows: Flows) => [(flows.now += 40_000), flows.expire()]],
    ["does not stop in time", (flows: Flows) => [(flows.now += 31_000), flows.tend()]],
    ["is cancelled by force", (flows: Flows, task?: Task) => flows.abort(task?.job ?? "")],
  ])("[J39] starts only when the worker of another step %s, also after a snapshot", (_, stop) => {
    const first = failing();
    const [charge] = first.others;
    expect([first.flows.end(charge, beat), first.flows.tasks()]).toEqual(["cancel", []]);
    const flows = copyOf(first.flows);
    stop(flows, charge);
    const refund = flows.work();
    expect([refund?.step, refund?.results, refund?.finished]).toEqual(["refund", { charge: null }, undefined]);
    expect([flows.run(first.run)?.state, flows.step(first.run, "charge").state]).toEqual(["failed", "cancelled"]);
  });

  test.each(["reports", "is silent", "does not stop"])(
    "[J39] starts after a deletion of all jobs if the worker %s",
    (end) => {
      const { flows, others } = failing();
      flows.bulk("delete", "all");
      flows.tend();
      expect(flows.tasks()).toEqual([]);
      if (end === "reports") flows.end(others[0], released);
      flows.now += 40_000;
      if (end === "is silent") flows.expire();
      else flows.tend();
      expect(stepsOf(flows.tasks())).toBe("refund");
    },
  );

  test("[J40] takes no step for done that has more failures than it tolerates", () => {
    const flows = new Flows().define({ ...order, charge: { queue, each: "input" } });
    const run = flows.start(2);
    flows.work(({ index }) => (index === 1 ? done() : dead));
    expect([flows.run(run)?.failedStep, flows.step(run, "charge").state]).toEqual(["book", "cancelled"]);
  });

  test("[J39] does not begin to sleep before the other steps have stopped", () => {
    const { flows, others } = failing({ ...order, refund: { sleep: 5, onFailure: true } });
    expect(flows.store.firstTimer("runTimers")).toBe(Infinity);
    flows.now += 7000;
    flows.end(others[0], released);
    expect(flows.store.firstTimer("runTimers")).toBe(flows.now + 5000);
  });

  test("[J39] under semantics 12, waits for the stopping jobs of a step with onFailure that has failed", () => {
    const { flows } = failing(
      {
        book: { queue },
        undo: { queue, onFailure: true, each: "input" },
        tell: { queue, onFailure: true, after: ["undo"] },
      },
      2,
      new Flows().upgrade(logSemantics.rulesOf0160),
    );
    const [first, second] = flows.tasks();
    flows.end(first, dead);
    expect(flows.tasks()).toEqual([]);
    flows.end(second, released);
    expect(stepsOf(flows.tasks())).toBe("tell");
  });

  test("[J40] gets the result of a step that finished in the meantime, and its condition sees it", () => {
    const { flows, run, others } = failing({ ...order, refund: { ...order.refund, if: "charge", equals: "ch_1" } });
    expect(flows.end(others[0], done("ch_1"))).toBe("ok");
    expect(flows.work()).toMatchObject({
      results: { charge: "ch_1" },
      finished: { charge: [{ index: 0, result: "ch_1" }] },
      failure: { step: "book" },
    });
    expect([flows.run(run)?.state, flows.step(run, "charge").state]).toEqual(["failed", "done"]);
  });

  test("[J40] gets a result that arrives in the same command as the failure", () => {
    const flows = new Flows().define(order);
    flows.start();
    const refund = flows.work(({ step }) => (step === "book" ? dead : done(step)));
    expect(refund?.results).toEqual({ charge: "charge" });
  });

  test.each([true, false])("[J40] gets a result that arrives after the deadline (timer fired: %s)", (hasFired) => {
    const flows = new Flows().define({ charge: order.charge, refund: order.refund }, 5);
    const run = flows.start();
    const [charge] = flows.tasks();
    flows.now += 5000;
    if (hasFired) flows.wake();
    expect(flows.tasks()).toEqual([]);
    flows.end(charge, done("ch_1"));
    expect(flows.work()).toMatchObject({ results: { charge: "ch_1" }, failure: { step: null } });
    expect(flows.run(run)?.state).toBe("failed");
  });

  test("[J40] gets the parts that are done of a step that is not, also without `after`", () => {
    const flows = new Flows().define({
      seat: { queue, each: "input", key: "id" },
      undo: { queue, onFailure: true },
    });
    flows.start([0, 1, 0, 3, 4, 5].map((id) => ({ id })));
    const [early, broken, stopped, late] = flows.tasks(4);
    flows.end(early, done("early"));
    flows.end(broken, dead);
    flows.end(late, done("late"));
    expect(flows.tasks()).toEqual([]);
    flows.end(stopped, released);
    expect(flows.work()?.finished).toEqual({
      seat: [
        { index: 0, result: "early" },
        { index: 4, result: "late" },
      ],
    });
  });

  test("[J40] [J109] of 0.15.0 can have a job for each part of a step that finished in the meantime", () => {
    const steps = { book: { queue }, seat: { queue, each: "input" }, undo: { queue, onFailure: true, each: "seat" } };
    const flows = new Flows().defineAs0150(steps);
    flows.start(2);
    const [book, ...others] = flows.tasks();
    flows.end(book, dead);
    for (const task of others) flows.end(task, done(`seat ${task.index}`));
    expect(flows.tasks().map(({ item }) => item)).toEqual(["seat 0", "seat 1"]);
  });

  test("[J40] takes no step for done that had further elements", () => {
    const { flows, run, others } = failing({ ...order, charge: { queue, each: "input", concurrency: 1 } }, 2);
    flows.end(others[0], done(1));
    expect(flows.work()).toMatchObject({ results: { charge: null }, finished: { charge: [{ index: 0 }] } });
    expect(flows.step(run, "charge").state).toBe("cancelled");
  });

  test("[J40] gets a notice for parts that are too large for its data", () => {
    const { flows, others } = failing({ ...order, charge: { queue, each: "input" } }, 8);
    for (const task of others) flows.end(task, task.index === 0 ? released : done("x".repeat(60_000)));
    const refund = flows.work();
    expect([refund?.finished, refund]).toMatchObject([undefined, { omitted: ["charge"] }]);
  });

  test("[J40] gets the large parts of the second failure, and not those of the first", () => {
    const large = (letter: string): string => letter.repeat(limits.jobs.jobInlineBytes);
    const { flows, run, others } = failing({ ...order, charge: { queue, each: "input" } }, 3);
    for (const task of others) flows.end(task, task.index === 0 ? done(large("a")) : released);
    flows.work();
    flows.forceRetry(run);
    const [book, second, third] = flows.tasks();
    flows.end(book, dead);
    flows.end(second, done(large("b")));
    flows.end(third, released);
    expect(flows.work()?.finished?.["charge"]?.map(({ result }) => result)).toEqual([large("a"), large("b")]);
  });

  test("[J40] does not take a step for interrupted that was done before the retry", () => {
    const { flows, run, others } = failing();
    flows.end(others[0], done("ch_1"));
    flows.work();
    flows.forceRetry(run);
    const refund = flows.work(({ step }) => (step === "book" ? dead : done()));
    expect([refund?.results, refund?.finished]).toEqual([{ charge: "ch_1" }, undefined]);
  });

  test("[J5] keeps no late result for a step that a retry has started again from its beginning", () => {
    const flows = new Flows().define(order, 5);
    const run = flows.start();
    const [book, charge] = flows.tasks();
    flows.send({ type: "cancel", ...run });
    flows.end(book, released);
    flows.send({ type: "retry", ...run, from: "charge" });
    flows.now += 5000;
    flows.wake();
    flows.end(charge, done("old"));
    flows.work();
    flows.forceRetry(run);
    expect(stepsOf(flows.tasks())).toBe("book charge");
  });

  test("[L3] starts at once before semantics 7, and that run goes on after the upgrade", () => {
    const { flows, run, others } = failing(order, null, new Flows().upgrade(6));
    const [refund] = flows.tasks();
    flows.upgrade();
    flows.end(others[0], done("late"));
    flows.end(refund, dead);
    expect([flows.run(run)?.state, flows.step(run, "charge").state]).toEqual(["failed", "cancelled"]);
    flows.send({ type: "retry", ...run, from: "refund" });
    expect(flows.tasks()).toMatchObject([{ step: "refund", results: { charge: null } }]);
  });
});

describe("a late result with writes", () => {
  function endWithWrite(flows: Flows, task: Task | undefined, result: unknown) {
    const reports = [{ queue, job: task?.job ?? "", token: task?.token ?? 0, update: done(result) }];
    const writes = transaction([], [putStep("paid", "1")]);
    return flows.one({ type: "jobs", command: { type: "report", reports, writes } });
  }
  const lost = { answer: { reports: ["lost"] } };

  test.each(["ch_1", null])(
    "[J5] [J40] reaches the clean-up as %s, and writes nothing, also if it is sent twice",
    (result) => {
      const { flows, others } = failing({ ...order, refund: { ...order.refund, if: "charge", equals: result } });
      expect([1, 2].map(() => endWithWrite(flows, others[0], result))).toMatchObject([lost, lost]);
      expect([flows.value("paid"), flows.job(others[0]?.job ?? "").state]).toEqual([null, "cancelled"]);
      expect(flows.work()).toMatchObject({ results: { charge: result }, finished: { charge: [{ index: 0, result }] } });
    },
  );

  test("[J2] [J40] is repeated by a retry, which keeps the other parts and shows the new result", () => {
    const large = (letter: string): string => letter.repeat(limits.jobs.jobInlineBytes);
    const ship = { queue, after: ["book", "charge"] };
    const { flows, run, others } = failing({ ...order, charge: { queue, each: "input" }, ship }, 2);
    flows.end(others[0], done("kept"));
    endWithWrite(flows, others[1], large("a"));
    expect(flows.work()?.results).toEqual({ charge: ["kept", large("a")] });
    flows.forceRetry(run);
    const tasks = flows.tasks();
    expect(tasks).toMatchObject([{ step: "book" }, { step: "charge", index: 1 }]);
    flows.end(tasks[0]);
    endWithWrite(flows, tasks[1], large("b"));
    expect([flows.value("paid"), flows.work()?.results["charge"]]).toEqual(["1", ["kept", large("b")]]);
  });

  test("[L3] changes nothing before semantics 7", () => {
    const { flows, others } = failing(order, null, new Flows().upgrade(6));
    expect(endWithWrite(flows, others[0], 1)).toMatchObject({ why: "attempt-lost" });
  });
});

describe("a retry from a step with onFailure", () => {
  const steps = { ...order, tell: { queue, onFailure: true }, close: { queue, onFailure: true, after: ["refund"] } };

  test("[J31] repeats the clean-up from there, with the same failure and results", () => {
    const { flows, run, others } = failing(steps);
    flows.end(others[0], done("ch_1"));
    flows.work(({ step }) => (step === "refund" ? dead : done()));
    expect(flows.send({ type: "retry", ...run, from: "refund" })?.state).toBe("running");
    const tasks = flows.tasks();
    expect(tasks).toMatchObject([{ step: "refund", failure: { step: "book" }, finished: { charge: [{ index: 0 }] } }]);
    flows.end(tasks[0]);
    expect([flows.work()?.step, flows.run(run)]).toMatchObject([
      "close",
      { state: "failed", error: "step book: broken" },
    ]);
  });

  test.each([
    ["a step", "step book: broken"],
    ["the deadline", "the run did not end within its deadline of 5 s"],
  ])("[J31] continues a clean-up that was cancelled after %s had failed the run", (cause, error) => {
    const flows = new Flows().define(steps, 5);
    const run = flows.start();
    if (cause === "a step") flows.end(flows.tasks(1)[0], dead);
    flows.now += 5000;
    flows.wake();
    flows.send({ type: "cancel", ...run });
    flows.send({ type: "retry", ...run, from: "refund" });
    expect([stepsOf(flows.tasks()), flows.run(run)?.error]).toEqual(["refund tell", error]);
  });

  test("[L3] below semantics 12 starts no clean-up in a run that has not failed, and continues a cancelled one", () => {
    const flows = new Flows().upgrade(11).define(steps, 5);
    const [cancelled, finished] = [flows.start(), flows.start()];
    flows.send({ type: "cancel", ...cancelled });
    flows.work();
    expect([cancelled, finished].map((run) => flows.send({ type: "retry", ...run, from: "refund" }))).toMatchObject([
      { verdict: "changed", state: "running" },
      { verdict: "changed", state: "done" },
    ]);
    expect(stepsOf(flows.tasks())).toBe("book charge");
  });

  test("[L3] starts the other steps before semantics 7", () => {
    const { flows, run } = failing(order, null, new Flows().upgrade(6));
    flows.work();
    flows.send({ type: "retry", ...run, from: "refund" });
    expect(stepsOf(flows.tasks())).toBe("book charge");
  });
});

describe("a run", () => {
  const plain = { book: { queue }, charge: { queue } };

  test.each([null, "charge"])("[J39] that is retried from %s waits for its stopping job", (from) => {
    const { flows, run, others } = failing(plain);
    expect(flows.run(run)?.state).toBe("failed");
    flows.send({ type: "retry", ...run, from });
    flows.send({ type: "cancel", ...run });
    flows.send({ type: "retry", ...run, from });
    expect(flows.tasks()).toEqual([]);
    flows.end(others[0], released);
    expect(stepsOf(flows.tasks())).toBe("book charge");
  });

  test("[J39] that is retried after its job has stopped starts at once", () => {
    const { flows, run, others } = failing(plain);
    for (const _ of [1, 2]) flows.end(others[0], released);
    flows.send({ type: "retry", ...run, from: null });
    expect(stepsOf(flows.tasks())).toBe("book charge");
  });

  test("[J32] that waits for a stopping job fails at its deadline", () => {
    const flows = new Flows().define(plain, 5);
    const run = flows.start();
    flows.tasks();
    flows.send({ type: "cancel", ...run });
    flows.send({ type: "retry", ...run, from: null });
    flows.now += 5000;
    flows.wake();
    expect(flows.run(run)?.state).toBe("failed");
  });

  test("[J39] that takes the key of a cancelled run waits for its job, also through a third run and a snapshot", () => {
    const before = new Flows({ limits: { endedJobs: 0 } }).define({ only: { queue } });
    const first = before.start(1, "k");
    const [task] = before.tasks();
    before.send({ type: "cancel", ...first });
    before.send({ type: "cancel", ...before.start(2, "k") });
    before.start(3, "k");
    const flows = copyOf(before);
    expect([flows.tasks(), flows.run(first)?.state]).toEqual([[], "cancelled"]);
    flows.end(task, released);
    expect(flows.tasks()).toMatchObject([{ input: 3 }]);
    flows.send({ type: "cancel", ...flows.start() });
    expect([flows.run(first), flows.contents(first).length]).toEqual([null, 0]);
  });

  test("[J33] that has lost its key is not retried", () => {
    const flows = new Flows().define({ only: { queue } });
    const first = flows.start(1, "k");
    flows.send({ type: "cancel", ...first });
    flows.start(2, "k");
    expect(flows.send({ type: "retry", ...first, from: null })?.verdict).toBe("conflict");
    expect(flows.tasks()).toMatchObject([{ input: 2 }]);
  });
});

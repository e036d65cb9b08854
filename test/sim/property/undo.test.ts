/**
 * Random sagas of 0.15.0, in which each step has a clean-up with `undo`. Workers finish and fail the jobs in a random order, and return
 * any value. Clients cancel and retry the run. After a failure, exactly the steps that have done something are undone.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { smallLimits } from "../../support/store/driver.ts";
import { done, failed } from "../../support/store/job-driver.ts";
import { Flows, queue, type Task } from "../../support/store/workflow-driver.ts";
import { withErrorInReport } from "../../support/properties.ts";

/** `parts` null: a single job. */
const shape = fc.record({
  parts: fc.constantFrom(null, null, 3),
  result: fc.constantFrom(null, false, 0, { id: 7 }),
  isWanted: fc.constantFrom(true, true, true, false),
  followsPrevious: fc.boolean(),
});
const kinds = ["claim", "claim", "done", "done", "done", "cancel and retry"] as const;
const actions = fc.array(fc.tuple(fc.constantFrom(...kinds), fc.nat(20)), { maxLength: 14, size: "max" });

test("[J109] a step with undo runs exactly if the run fails and its step has a done job", async () => {
  const seen = new Set<string>();
  const shapes = fc.array(shape, { minLength: 1, maxLength: 4 });
  const property = fc.property(shapes, actions, fc.boolean(), (steps, todo, failsByDeadline) => {
    const definitions = steps.flatMap(({ parts, followsPrevious }, at): [string, object][] => {
      const after = followsPrevious && at > 0 ? [`do${at - 1}`] : [];
      const each = parts === null ? undefined : `input.${at}.parts`;
      return [
        [`do${at}`, { queue, after, each, if: `input.${at}.isWanted` }],
        [`undo${at}`, { queue, undo: `do${at}` }],
      ];
    });
    // The run cannot end without the event.
    const flows = new Flows({ limits: smallLimits }).defineAs0150(
      { ...Object.fromEntries(definitions), end: { event: "e" } },
      20,
    );
    const run = flows.start(Object.fromEntries(steps.entries()));

    const held: Task[] = [];
    const worked = new Set<string>();
    const finish = (task: Task): void => {
      expect(flows.end(task, done(steps[Number(task.step.slice(2))]?.result))).toBe("ok");
      worked.add(task.step);
    };
    for (const [kind, n] of todo) {
      if (kind === "claim") held.push(...flows.tasks(1 + (n % 3)));
      if (kind === "done") for (const task of held.splice(n % (held.length || 1), 1)) finish(task);
      if (kind !== "cancel and retry") continue;
      flows.send({ type: "cancel", ...run });
      flows.send({ type: "retry", ...run, from: null });
    }

    // A job that the run has cancelled cannot fail it.
    const doomed = held.findIndex(({ job }) => !flows.job(job).cancelling);
    for (const task of failsByDeadline || doomed === -1 ? [] : held.splice(doomed, 1))
      flows.end(task, failed({ retry: false }));
    flows.now += 20_000;
    flows.wake();
    for (const [at, task] of held.entries()) {
      if (at % 2 === 0) finish(task);
      else flows.end(task, failed());
    }

    const undone: string[] = [];
    flows.work((task) => {
      undone.push(task.step.slice(2));
      return done();
    });
    expect(undone.toSorted(), "[J109] the undone steps").toEqual([...worked].toSorted());
    expect(flows.run(run)?.state).toBe("failed");
    for (const name of worked) seen.add(flows.step(run, name).state === "done" ? "done" : "interrupted");
    if (worked.size < steps.length) seen.add("nothing to undo");
  });
  // The mutants rely on these runs, so they are the same each time.
  await fc.assert(property, { numRuns: 150, seed: 1, endOnFailure: true, ...withErrorInReport });
  expect([...seen].toSorted()).toEqual(["done", "interrupted", "nothing to undo"]);
});

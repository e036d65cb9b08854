/**
 * Random sagas on the real store, with an outside world that records each step's effect. The steps fail at random, and an
 * operator retries from random steps. A run that is done must have the effect of each step.
 */
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { sized } from "../../support/properties.ts";
import { done, failed } from "../../support/store/job-driver.ts";
import { Flows, queue } from "../../support/store/workflow-driver.ts";

const names = ["a", "b", "c", "d"] as const;
const anyName = fc.constantFrom(...names);

/** For each step: the earlier steps that it needs, as bits, and how its clean-up names it, if it has one. */
const anySaga = fc.array(fc.record({ needs: fc.nat(7), naming: fc.constantFrom(null, "undo", "if", "after") }), {
  minLength: names.length,
  maxLength: names.length,
});
const anyRounds = fc.array(fc.record({ failing: anyName, from: fc.option(anyName, { freq: 3 }) }), {
  minLength: 1,
  maxLength: 5,
});

// A log with semantics 11 accepts a retry that repeats the undone steps. From 12 on, no such run becomes done.
it.for([11, 12])("[J104] [J109] under semantics %d, a run that is done has no undone step", async (semantics) => {
  const seen = { refused: 0, repaired: 0 };
  const property = fc.property(anySaga, anyRounds, (saga, rounds) => {
    const steps: Record<string, object> = {};
    for (const [at, { needs, naming }] of saga.entries()) {
      const name = names[at] ?? "";
      steps[name] = { queue, after: names.slice(0, at).filter((_, bit) => (needs >> bit) % 2 === 1) };
      const cleanUp = { undo: { undo: name }, if: { if: name }, after: { after: [name] } };
      if (naming !== null) steps[`undo-${name}`] = { queue, onFailure: true, ...cleanUp[naming] };
    }
    const flows = new Flows().upgrade(semantics).defineAs0150(steps);
    const run = flows.start();

    const effects = new Set<string>();
    let wasUndone = false;
    const work = (failing: string | null): void => {
      // One job at a time, so that no result arrives after the failure.
      for (let [task] = flows.tasks(1); task !== undefined; [task] = flows.tasks(1)) {
        if (task.step.startsWith("undo-")) wasUndone = effects.delete(task.step.slice("undo-".length)) || wasUndone;
        else if (task.step !== failing) effects.add(task.step);
        flows.end(task, task.step === failing ? failed({ retry: false }) : done(task.step));
      }
    };
    for (const { failing, from } of rounds) {
      work(failing);
      if (flows.run(run)?.state === "done") break;
      if (flows.send({ type: "retry", ...run, from })?.verdict !== "changed") seen.refused += 1;
    }
    work(null);

    if (flows.run(run)?.state !== "done") return;
    expect([...effects].toSorted(), "a run is done without the effect of a step").toEqual(names);
    if (wasUndone) seen.repaired += 1;
  });
  await fc.assert(property, { numRuns: sized(150) });
  expect([seen.refused > 0, seen.repaired > 0]).toEqual([true, semantics === 11]);
});

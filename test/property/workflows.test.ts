/**
 * Random workflows with random workers, cancellations, retries, restarts and snapshots. Each job must get the results
 * of all parts before it, and every run must end. Commands have a small budget, so timers do much of the work.
 */
import fc from "fast-check";
import { expect, test } from "vitest";
import { loadFrom, smallLimits } from "../unit/store/driver.ts";
import { done, failed } from "../unit/store/jobs/driver.ts";
import { Flows, queue } from "../unit/store/workflows/driver.ts";
import type { Task } from "../unit/store/workflows/driver.ts";

/** `parts` null: a single job. Each bit of `needs` stands for an earlier step. */
const shapes = fc.array(fc.record({ parts: fc.option(fc.nat(6)), needs: fc.nat(15) }), { minLength: 1, maxLength: 5 });
const kinds = [
  "claim",
  "claim",
  "done",
  "done",
  "done",
  "fail",
  "die",
  "silence",
  "wake",
  "cancel",
  "retry",
  "repeat",
  "snapshot",
] as const;
const actions = fc.array(fc.tuple(fc.constantFrom(...kinds), fc.nat(20)), { maxLength: 50, size: "max" });

test("[J5] [J7] every job gets all results before it, and every run ends", () => {
  let merges = 0;
  const property = fc.property(shapes, actions, fc.constantFrom(4, 25, 6000), (steps, todo, jobCommandKeys) => {
    const before = (at: number): string[] =>
      [...steps.keys()].filter((n) => n < at && ((steps[at]?.needs ?? 0) >> n) % 2 === 1).map(String);
    const resultOf = (step: string): unknown => {
      const length = steps[Number(step)]?.parts ?? null;
      return length === null ? [step, null] : Array.from({ length }, (_, index) => [step, index]);
    };
    const answer = (task: Task) => {
      const needed = before(Number(task.step));
      merges += needed.length;
      expect(task.results).toEqual(Object.fromEntries(needed.map((step) => [step, resultOf(step)])));
      return done([task.step, task.item]);
    };
    const definitions = steps.map(
      ({ parts }, at) =>
        [at, { queue, after: before(at), ...(parts === null ? {} : { each: `input.${at}.parts` }) }] as const,
    );
    let flows = new Flows({ limits: { ...smallLimits, endedJobs: 2, openParts: 4, jobCommandKeys } });
    const run = flows.define(Object.fromEntries(definitions)).start(steps);
    const held: Task[] = [];
    const silence = (): void => {
      flows.now += 40_000;
      flows.expire();
      flows.now += 3_600_000;
    };
    for (const [kind, n] of todo) {
      const [task] = kind === "done" || kind === "fail" || kind === "die" ? held.splice(n % (held.length || 1), 1) : [];
      if (task !== undefined)
        flows.end(task, kind === "done" ? answer(task) : failed({ retry: kind === "fail", afterMs: 0 }));
      if (kind === "claim") held.push(...flows.tasks(1 + (n % 3)));
      if (kind === "silence") silence();
      if (kind === "wake") flows.send({ type: "wake" });
      if (kind === "cancel") flows.send({ type: "cancel", ...run });
      if (kind === "retry") flows.send({ type: "retry", ...run, from: null });
      if (kind === "repeat") flows.send({ type: "retry", ...run, from: String(n % steps.length) });
      if (kind === "snapshot") {
        const copy = Object.assign(new Flows(flows.options, loadFrom(flows).sql), { now: flows.now });
        expect(copy.store.digest()).toBe(flows.store.digest());
        flows = copy;
      }
      if (flows.run(run)?.state !== "running") expect(flows.state.waiting).toBe(0);
    }
    silence();
    flows.work(answer);
    expect(flows.run(run)?.state).not.toBe("running");
    flows.send({ type: "retry", ...run, from: null });
    flows.work(answer);
    expect([flows.run(run)?.state, flows.store.firstTimer("runTimers")]).toEqual(["done", Infinity]);
  });
  fc.assert(property, {
    numRuns: process.env["SYNOD_WORKFLOWS"] === "long" ? 500 : 8,
    examples: [
      [
        [
          { parts: 6, needs: 0 },
          { parts: null, needs: 1 },
        ],
        [["snapshot", 0]],
        4,
      ],
    ],
  });
  expect(merges).toBeGreaterThan(0);
});

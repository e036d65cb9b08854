/**
 * Random workflows with random workers, cancellations, retries, restarts and snapshots. Each job must get the results
 * of all parts before it, skipped steps must get no job, steps with `onFailure` only after a failure, and every run must end.
 * Commands have a small budget, so timers do much of the work.
 */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { loadFrom, smallLimits } from "../../support/store/driver.ts";
import { done, failed } from "../../support/store/job-driver.ts";
import { Flows, queue, type Task } from "../../support/store/workflow-driver.ts";

/** `parts` null: a single job. Each bit of `needs` stands for an earlier step. `isWanted` null: no condition. */
const shape = fc.record({
  parts: fc.option(fc.nat(6)),
  needs: fc.nat(15),
  isWanted: fc.constantFrom(null, null, true, false),
  onFailure: fc.constantFrom(false, false, true),
});
/** The steps with `onFailure` come last, so no other step needs them. */
const shapes = fc
  .array(shape, { minLength: 1, maxLength: 5 })
  .map((all) =>
    all.map((one, at) => ({ ...one, onFailure: at > 0 && all.slice(at).every((later) => later.onFailure) })),
  );
const budgets = fc.constantFrom(4, 25, 6000);
const deadlines = fc.constantFrom(undefined, 5000);
const openParts = 5;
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

test("[J5] [J7] [J30] [J31] [J32] [J39] every job gets all results before it, and every run ends", async () => {
  const seen = { merges: 0, skipped: 0, handled: 0 };
  const property = fc.property(shapes, actions, budgets, deadlines, (steps, todo, jobCommandKeys, deadline) => {
    const before = (at: number): string[] =>
      [...steps.keys()].filter((n) => n < at && ((steps[at]?.needs ?? 0) >> n) % 2 === 1).map(String);
    const isSkipped = (step: string): boolean => {
      const needed = before(Number(step));
      // While a run fails, a step that has not been reached is not skipped.
      const isReached = (one: string): boolean => flows.step(run, one).state === "done";
      return (
        steps[Number(step)]?.isWanted === false ||
        (needed.length > 0 && needed.every((one) => isReached(one) && isSkipped(one)))
      );
    };
    const resultOf = (step: string): unknown => {
      const length = steps[Number(step)]?.parts ?? null;
      if (isSkipped(step) || (flows.run(run)?.error !== null && flows.step(run, step).state !== "done")) return null;
      return length === null ? [step, null] : Array.from({ length }, (_, index) => [step, index]);
    };
    // Large enough to be stored once for all jobs.
    const input = { ...Object.fromEntries(steps.entries()), padding: "x".repeat(steps.length * 300) };
    const checked = (task: Task): Task => {
      const [needed, error] = [before(Number(task.step)), flows.run(run)?.error];
      seen.merges += needed.length;
      seen.skipped += needed.filter(isSkipped).length;
      seen.handled += Number(error !== null);
      expect([isSkipped(task.step), steps[Number(task.step)]?.onFailure]).toEqual([false, error !== null]);
      expect([task.input, task.results]).toEqual([
        input,
        Object.fromEntries(needed.map((step) => [step, resultOf(step)])),
      ]);
      return task;
    };
    const finish = (task: Task) => done([task.step, task.item]);
    const definitions = steps.map(({ parts, isWanted, onFailure }, at) => {
      const each = parts === null ? undefined : `input.${at}.parts`;
      return [
        at,
        { queue, after: before(at), each, onFailure, if: isWanted === null ? undefined : `input.${at}.isWanted` },
      ] as const;
    });
    let flows = new Flows({ limits: { ...smallLimits, endedJobs: 2, openParts, jobCommandKeys } });
    const run = flows.define(Object.fromEntries(definitions), deadline).start(input);
    const held: Task[] = [];
    const silence = (): void => {
      flows.now += 40_000;
      flows.expire();
      flows.now += 3_600_000;
    };
    for (const [kind, n] of todo) {
      const [task] = kind === "done" || kind === "fail" || kind === "die" ? held.splice(n % (held.length || 1), 1) : [];
      if (task !== undefined)
        flows.end(task, kind === "done" ? finish(task) : failed({ retry: kind === "fail", afterMs: 0 }));
      if (kind === "claim") held.push(...flows.tasks(1 + (n % 3)).map(checked));
      const running = held.flatMap(({ job }) => flows.find(job) ?? []).filter(({ state }) => state === "running");
      // J39: the run has no other job beside those that it has cancelled.
      if (running.some(({ cancelling, part }) => cancelling && steps[Number(part?.step)]?.onFailure === false))
        expect([flows.state.waiting, running.every(({ cancelling }) => cancelling)]).toEqual([0, true]);
      if (kind === "silence") silence();
      if (kind === "wake") flows.send({ type: "wake" });
      if (kind === "cancel") flows.send({ type: "cancel", ...run });
      if (kind === "retry") flows.send({ type: "retry", ...run, from: null });
      if (kind === "repeat") flows.forceRetry(run, String(n % steps.length));
      if (kind === "snapshot") {
        const copy = Object.assign(new Flows(flows.options, loadFrom(flows).sql), { now: flows.now });
        expect(copy.store.digest()).toBe(flows.store.digest());
        flows = copy;
      }
      if (flows.run(run)?.state !== "running") expect(flows.state.waiting).toBe(0);
      const open = steps.map(({ parts }, at) => (parts === null ? 0 : flows.step(run, String(at)).open));
      // Of any k steps with open jobs, the one that added a job last shared the limit with all k.
      for (const [at, count] of open.toSorted((a, b) => b - a).entries())
        expect(count).toBeLessThanOrEqual(Math.ceil(openParts / (at + 1)));
    }
    silence();
    flows.work((task) => finish(checked(task)));
    expect(flows.run(run)?.state).not.toBe("running");
    flows.forceRetry(run);
    flows.work((task) => finish(checked(task)));
    expect([flows.run(run)?.state, flows.store.firstTimer("runTimers")]).toEqual(["done", Infinity]);
    const { endedAt = 0, deadline: own } = flows.run(run) ?? {};
    expect(endedAt).toBeLessThan(own?.at ?? Infinity);
    expect(steps.map((_, at) => flows.step(run, String(at)).skipped)).toEqual(
      steps.map(({ onFailure }, at) => onFailure || isSkipped(String(at))),
    );
  });
  await fc.assert(property, {
    numRuns: process.env["SYNOD_WORKFLOWS"] === "long" ? 500 : 8,
    examples: [
      [
        [
          { parts: 6, needs: 0, isWanted: true, onFailure: false },
          { parts: 2, needs: 0, isWanted: false, onFailure: false },
          { parts: null, needs: 3, isWanted: null, onFailure: false },
          { parts: 2, needs: 7, isWanted: null, onFailure: true },
        ],
        [
          ["snapshot", 0],
          ["silence", 0],
        ],
        4,
        5000,
      ],
    ],
  });
  expect(Object.values(seen)).not.toContain(0);
});

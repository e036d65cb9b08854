/** What the console's dialogs say about a run or a schedule, and which changes make them ask again. */
import { expect, it } from "vitest";
import {
  changeBeforeCancel,
  changeBeforeEvent,
  changeOfSchedule,
  effectOfCancelledJob,
  effectOnReplacedRun,
} from "../../../console/views/jobs/effects.ts";
import type { RunStepJson } from "../../../src/client/json-types.ts";

const definition = {
  charge: { queue: "charge" },
  mail: { queue: "mail", each: "input", tolerate: 2 },
  review: { event: "reviewed", after: ["charge"] },
  refund: { queue: "refund", onFailure: true },
};
const running = { id: "order:1-0", state: "running", steps: {}, definition } as const;
const plain = { ...running, definition: { charge: definition.charge } };
const runs = {
  running,
  cleaning: { ...running, error: "step charge: declined" },
  cancelled: { ...running, state: "cancelled", endedAt: 1 },
  cancelledAgain: { ...running, state: "cancelled", endedAt: 2 },
  cleaned: { ...running, state: "cancelled", endedAt: 3, steps: { refund: { state: "done" } } },
  done: { ...running, state: "done", endedAt: 4 },
} as const;
type Case = keyof typeof runs;

it.each<[Case, Case, boolean, string]>([
  ["cancelled", "running", true, "was cancelled, and is now running. The request would now cancel it, and run its"],
  ["cancelled", "cancelledAgain", true, "was retried, and is cancelled again"],
  ["running", "cancelled", true, "would now run its clean-up: refund"],
  ["running", "cleaning", false, "would now stop its clean-up, and leave these steps unfinished: refund"],
  ["cleaning", "running", false, "would now cancel it, and skip its clean-up: refund"],
])("[J107] asks again if a run was %s and is %s, also after a lost response", (seen, now, cleansUp, text) => {
  for (const mayBeOwn of [false, true])
    expect(changeBeforeCancel(runs[seen], runs[now], { cleansUp, mayBeOwn })).toContain(text);
});

it.each<[Case, Case, boolean]>([
  ["running", "cleaning", true],
  ["running", "cleaned", true],
  ["cancelled", "cleaning", true],
  ["running", "cancelled", false],
  ["cleaning", "cancelled", false],
  ["running", "done", false],
])("[J107] repeats a lost cancel of a run that was %s and is %s, because it does nothing", (seen, now, cleansUp) => {
  expect(changeBeforeCancel(runs[seen], runs[now], { cleansUp, mayBeOwn: true })).toBeNull();
  expect(changeBeforeCancel(runs[seen], runs[now], { cleansUp, mayBeOwn: false })).toContain("do nothing");
});

it("does not ask again because a run has only made progress", () => {
  const now = { ...running, steps: { charge: { state: "done" } } } as const;
  expect(changeBeforeCancel(running, now, { cleansUp: true, mayBeOwn: false })).toBeNull();
});

it("[J31] says what the cancel of a job does to its run", () => {
  expect(effectOfCancelledJob(running, "charge")).toMatch(/Then the run fails.*Its clean-up starts: refund/);
  expect(effectOfCancelledJob(running, "mail")).toContain("With more than 2 failed jobs, the run fails");
  expect(effectOfCancelledJob(runs.cleaning, "refund")).toContain("the clean-up stays incomplete");
  expect(effectOfCancelledJob(plain, "charge")).not.toContain("clean-up");
  expect(effectOfCancelledJob(undefined, "charge")).toContain("can fail the run");
});

it("[J108] says what becomes of the clean-up of a replaced run", () => {
  expect(effectOnReplacedRun(running, true)).toContain("Its clean-up runs: refund");
  expect(effectOnReplacedRun(running, false)).toContain("does not run: refund");
  expect(effectOnReplacedRun(runs.cleaning, true)).toContain("goes on: refund");
  expect(effectOnReplacedRun(runs.cleaning, false)).toContain("is stopped: refund");
  expect(effectOnReplacedRun(undefined, true)).toContain("runs, if it has one");
  expect(effectOnReplacedRun(plain, true)).toBe("");
});

it("finds each change of a schedule that alters what a start does", () => {
  const seen = { run: { workflow: "order", input: 1, priority: 0 }, overlap: "replace", cleanUp: false } as const;
  expect(changeOfSchedule(seen, structuredClone(seen))).toBeNull();
  expect(changeOfSchedule(seen, { ...seen, cleanUp: true })).toContain('"replace", with a clean-up');
  expect(changeOfSchedule(seen, { ...seen, run: { ...seen.run, input: 2 } })).toContain("now starts a run of order");
});

it("sends an event only for the results that the user has seen", () => {
  const at = (state: RunStepJson["state"], result = "first") => ({
    ...running,
    steps: { charge: { state: "done", result }, review: { state } } as const,
  });
  const change = (now: ReturnType<typeof at>, mayBeOwn = false) =>
    changeBeforeEvent(at("running"), now, "review", mayBeOwn);
  expect([change(at("running")), change(at("done"), true)]).toEqual([null, null]);
  expect(change(at("done"))).toContain("no longer waits");
  expect(change(at("pending"), true)).toContain("would keep the event");
  expect(change(at("running", "second"), true)).toContain("a new result of charge");
});

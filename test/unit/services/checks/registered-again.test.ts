/** The Checker's scheduler when an instance is removed and registered again, with the same check, between two lists. */
import { beforeEach, expect, it } from "vitest";
import type { SchedulerOutcome } from "../../../../src/services/checks/check-scheduler.ts";
import type { CheckState, LocatedCheck } from "../../../../src/services/model.ts";
import { critical, front, passing, placed, Shell, silent } from "./scheduler-shell.ts";

const hourly = { ...front, intervalMs: 3_600_000 };
const createdAt = (created: number, state: CheckState, check = hourly): LocatedCheck =>
  placed(check, state, { created, modified: created });

let shell: Shell;
beforeEach(() => {
  shell = new Shell();
});

/** Announces a registration, and answers the next request for the list. */
function listAt(revision: number, ref: LocatedCheck): SchedulerOutcome {
  shell.step({ type: "arm" });
  while (shell.ring().list === null);
  return shell.step({ type: "listed", checks: [ref], revision });
}

function passAt(revision: number): void {
  listAt(2, createdAt(2, silent));
  expect(shell.answer(passing)).toHaveLength(1);
  shell.confirm(revision);
}

it.each([
  ["a new instance", createdAt(12, silent)],
  ["a new instance with an initial output", createdAt(12, { status: "critical", output: "starting" })],
  ["the same instance, whose check was dropped and added", createdAt(2, silent)],
])("[S11] runs the check at once for %s", (_, again) => {
  passAt(10);
  expect(listAt(12, again).run).toHaveLength(1);
  expect(shell.answer(passing)).toHaveLength(1);
});

it("does not run a check again because the list shows its result, or does not show it yet", () => {
  passAt(10);
  expect(listAt(9, createdAt(2, silent)).run).toEqual([]);
  expect(listAt(10, createdAt(10, passing)).run).toEqual([]);
});

it.each(["critical", "passing"] as const)("[S11] runs a new %s check at once after an eviction", (status) => {
  const expiring = { ...hourly, deregisterAfterMs: 60_000 };
  listAt(2, createdAt(2, critical, expiring));
  shell.sleep();
  expect(listAt(12, createdAt(12, { status, output: "" }, expiring)).run).toHaveLength(1);
});

it("[S8] ignores a run that began for the earlier registration", () => {
  const [earlier] = listAt(2, createdAt(2, silent)).run;
  if (earlier === undefined) throw new Error("a new check runs");
  shell.runs = [];
  listAt(12, createdAt(12, silent));
  expect(shell.step({ type: "ran", run: earlier, state: critical }).report).toEqual([]);
  expect(shell.answer(passing)).toHaveLength(1);
});

it("[S8] does not count the failures of the earlier registration", () => {
  const patient = { ...hourly, failuresBeforeCritical: 2 };
  const assumed: CheckState = { status: "passing", output: "" };
  listAt(2, createdAt(2, assumed, patient));
  expect(shell.answer(critical)).toEqual([]);
  expect(listAt(12, createdAt(12, assumed, patient)).run).toHaveLength(1);
  expect(shell.answer(critical)).toEqual([]);
});

it("[S11] writes the result again if a newer list has overtaken the answer to its write", () => {
  listAt(2, createdAt(2, silent));
  shell.answer(passing);
  listAt(12, createdAt(12, silent));
  shell.confirm(10);
  expect(shell.answer(passing)).toHaveLength(1);
});

/**
 * Counts the cost of one hour of active checks with constant results, by stepping the Checker's scheduler. The counts
 * in docs/internals/usage.md are these numbers. test/e2e/runtime/checker.test.ts verifies that the object does no more
 * than its scheduler.
 *
 * Not counted here:
 * - Each standby adds one call and one row every 10 s, or fewer if the checks run less often.
 * - Registering a check costs one call, and two more for each standby.
 * - A change of status costs one linearizable read and one write. Each result that it needs in a row writes one more row.
 * - A failed run costs one row and one linearizable read if the check has `deregisterAfter`, and one more call after 250 ms.
 */
import { expect, it } from "vitest";
import {
  CheckScheduler,
  type SchedulerEvent,
  type SchedulerOutcome,
} from "../../../../src/services/checks/check-scheduler.ts";
import { agentNode } from "../../../../src/services/keys.ts";
import type { LocatedCheck, CheckState } from "../../../../src/services/model.ts";
import { regionName, revision } from "../../../../src/support/brand.ts";
import { checks, instanceOf, serviceOf } from "../../../support/store/service-examples.ts";

const fine: CheckState = { status: "passing", output: "fine" };

const refOf = (instance: number, intervalMs: number): LocatedCheck => ({
  node: agentNode,
  service: serviceOf("web"),
  instance: instanceOf(`web-${instance}`),
  region: regionName("weur"),
  tags: [],
  view: { definition: { ...checks[1], intervalMs }, ...fine, createRevision: revision(2), modRevision: revision(3) },
});

interface Hour {
  /** Requests to the check targets. */
  readonly runs: number;
  /** Alarms: each is one request to the object and one row. */
  readonly alarms: number;
  /** Requests to a replica. */
  readonly questions: number;
  /** Rows besides the alarm's. */
  readonly rows: number;
  readonly writes: number;
}

/** @param forgets the object is evicted between alarms, and reads the whole list each time. */
function hourOf(count: number, intervalMs: number, forgets: boolean): Hour {
  const refs = Array.from({ length: count }, (_, n) => refOf(n, intervalMs));
  let [now, alarms, runs, questions, rows, writes] = [1_800_000_000_000, 0, 0, 0, 0, 0];
  let scheduler = new CheckScheduler(new Map(), 0, now, 50);
  let known = false;
  let outcome: SchedulerOutcome;
  const step = (event: SchedulerEvent): void => {
    outcome = scheduler.step(event, now);
    rows += outcome.keep.size + (outcome.armedUntil === null ? 0 : 1);
    writes += outcome.report.length;
    const { run, list: look } = outcome;
    runs += run.length;
    if (look !== null) {
      // One request asks for changes. Without a cached list, further requests read its pages.
      questions += known ? 1 : 1 + Math.max(1, Math.ceil(count / 1000));
      step(known ? { type: "unchanged" } : { type: "listed", checks: refs, revision: 100 });
      known = true;
    }
    for (const one of run) step({ type: "ran", run: one, state: fine });
  };
  const ring = (): void => {
    now = outcome.wakeAt ?? Number.NaN;
    alarms += 1;
    if (forgets) {
      known = false;
      scheduler = new CheckScheduler(new Map(), 0, now, 50);
    }
    step({ type: "wake" });
  };
  step({ type: "wake" });
  for (const warmUntil = now + 600_000; now < warmUntil;) ring();
  [alarms, runs, questions, rows, writes] = [0, 0, 0, 0, 0];
  for (const until = now + 3_600_000; now < until;) ring();
  return { runs, alarms, questions, rows, writes };
}

it.each([
  [1, 1, "remembers", { runs: 3600, alarms: 3600, questions: 720 }],
  [1, 10, "remembers", { runs: 360, alarms: 360, questions: 360 }],
  [1, 60, "forgets", { runs: 60, alarms: 60, questions: 120 }],
  [100, 10, "remembers", { runs: 36_000, alarms: 2880, questions: 720 }],
  [100, 60, "forgets", { runs: 6000, alarms: 480, questions: 960 }],
] as const)("an hour of %d checks, every %d s, by an object that %s between", (count, seconds, memory, expected) => {
  expect(hourOf(count, seconds * 1000, memory === "forgets")).toEqual({ ...expected, rows: 0, writes: 0 });
});

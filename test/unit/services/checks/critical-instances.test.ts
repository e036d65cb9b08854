/** When a Checker reports that a check has failed for the time of `deregisterAfter`. */
import { beforeEach, describe, expect, it } from "vitest";
import { httpResult, uncalledState } from "../../../../src/services/checks/check-results.ts";
import type { CheckDefinition, CheckState, LocatedCheck } from "../../../../src/services/model.ts";
import { checks } from "../../../support/store/service-examples.ts";
import { critical, front, passing, placed, Shell, type Http } from "./scheduler-shell.ts";

const deregisterAfterMs = 60_000;
const http: Http = { ...front, deregisterAfterMs };
const plain: CheckDefinition = { ...checks[4], deregisterAfterMs };
const alias: CheckDefinition = { ...checks[3], deregisterAfterMs };

let shell: Shell;
beforeEach(() => {
  shell = new Shell();
  shell.step({ type: "arm" });
});

interface Course {
  /** The result of each run. Null: no run ends. */
  readonly result?: CheckState | null;
  readonly sleeps?: boolean;
  /** As in `Shell.confirm`. */
  readonly revision?: number | null;
  readonly continues?: boolean;
}

/** Lets time pass with this check listed. @returns the time until a report that can remove its instance, or null. */
function completeAfter(ref: LocatedCheck, atMostMs: number, course: Course = {}): number | null {
  const { result = critical, sleeps = false, revision = 50, continues = true } = course;
  const from = shell.now;
  while (shell.wakeAt !== null && shell.wakeAt - from <= atMostMs) {
    if (sleeps) shell.sleep();
    if (shell.ring().list !== null) shell.list(ref);
    if (result !== null) shell.answer(result);
    const isComplete = shell.reports.some(({ entry }) => (entry.failure?.ms ?? 0) >= deregisterAfterMs);
    shell.confirm(revision, continues);
    if (isComplete) return shell.now - from;
  }
  return null;
}

describe.each([
  ["http", http],
  ["http with an interval of an hour", { ...http, intervalMs: 3_600_000 }],
  ["plain", plain],
  ["alias", alias],
] as const)("[S7] the time of a critical check of kind %s", (_, definition) => {
  const ref = placed(definition, critical);
  beforeEach(() => {
    shell.ring();
    shell.list(placed(definition, { status: "critical", output: "" }));
    shell.answer(critical);
    shell.confirm();
  });

  it.each([true, false])("is complete at the deadline (the Checker sleeps between: %s)", (sleeps) => {
    const ms = completeAfter(ref, 300_000, { sleeps });
    expect(ms).toBeGreaterThanOrEqual(60_000);
    expect(ms).toBeLessThanOrEqual(62_000);
  });

  it.each([
    ["the log shows an interruption", { continues: false }],
    ["the log cannot be asked", { revision: null }],
  ])("starts again whenever %s", (_, course) => {
    completeAfter(ref, 61_000, course);
    expect(completeAfter(ref, 40_000)).toBeNull();
    expect(completeAfter(ref, 4_000_000)).not.toBeNull();
  });
});

it.each([http, plain])("[S7] time in which the Checker did not run does not count ($kind)", (definition) => {
  const ref = placed(definition, critical);
  expect(completeAfter(ref, 35_000)).toBeNull();
  shell.sleep();
  shell.now += 3_600_000;
  expect(completeAfter(ref, 300_000)).toBeGreaterThanOrEqual(definition === plain ? 25_000 : 15_000);
});

it("[S7] only a failed run completes the time", () => {
  expect(completeAfter(placed(http, critical), 55_000)).toBeNull();
  expect(completeAfter(placed(http, critical), 300_000, { result: null })).toBeNull();
  expect(completeAfter(placed(http, critical), 300_000, { result: passing })).toBeNull();
});

const local: Http = { ...http, url: "http://10.0.0.1/" };

it.each([
  ["a changed setting forbids the target", uncalledState(local, { allowPrivate: false, allowAddresses: true }), false],
  ["the platform answers with error 1042", httpResult(local, 404, "", "error code: 1042"), false],
  ["the target's response only says so", httpResult(local, 500, "", "not called: busy"), true],
])("[S7] only a run that calls its target counts: %s", (_, result, counts) => {
  expect(result?.status).toBe("critical");
  expect(completeAfter(placed(local, critical), 300_000, { result }) !== null).toBe(counts);
});

it("[S7] a recovery counts even if the Checker is evicted before it is written", () => {
  const ref = placed(http, critical);
  expect(completeAfter(ref, 55_000)).toBeNull();
  shell.untilRun(ref);
  expect(shell.answer(passing)).toMatchObject([{ state: passing }]);
  shell.sleep();
  expect(completeAfter(ref, 300_000)).toBeGreaterThanOrEqual(60_000);
});

it("a time in the older stored form starts again", () => {
  shell.ring();
  const [run] = shell.list(placed(http, { status: "critical", output: "" })).run;
  const old = { streak: 0, criticalSince: shell.now - 59_000, revision: 2 };
  shell.kept.set(run?.entry.name ?? "", old);
  shell.sleep();
  expect(completeAfter(placed(http, critical), 300_000)).toBeGreaterThanOrEqual(60_000);
});

it("no time counts for a check of a node", () => {
  expect(completeAfter({ ...placed(http, critical), service: null, instance: null, region: null }, 300_000)).toBeNull();
});

it.each([{ ...checks[0], deregisterAfterMs }, checks[4]])("a check of kind $kind can need no Checker", (definition) => {
  expect(completeAfter(placed(definition, critical), 300_000)).toBeNull();
  expect(shell.wakeAt).toBeNull();
});

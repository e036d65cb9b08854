/** Tests when schedules start their jobs and runs, also after an outage. */
import { describe, expect, test } from "vitest";
import { dueSchedules } from "../../../../../src/planning/due-schedules.ts";
import { offsetOf, plannedText } from "../../../../../src/store/jobs/schedules/record.ts";
import { runOfId } from "../../../../../src/store/jobs/workflows/keys.ts";
import { loadFrom } from "../../../../support/store/driver.ts";
import { released } from "../../../../support/store/job-driver.ts";
import { queue, workflow } from "../../../../support/store/workflow-driver.ts";
import { Schedules, setting, target } from "./driver.ts";

/** So many hours after the beginning of Monday, 4 January 2027. */
const hour = (n: number): number => Date.UTC(2027, 0, 4) + Math.round(n * 3_600_000);
const hours = (...all: readonly number[]): readonly string[] => all.map((n) => plannedText(hour(n)));
const begun = (limits = {}): Schedules => new Schedules({ limits }).at(hour(0));

describe("a planned time", () => {
  test("[J8] that two replicas propose starts one job, also if the queue has deleted the first", () => {
    const schedules = begun({ endedJobs: 0 }).put().at(hour(1));
    const late = dueSchedules(schedules.store, hour(1));
    schedules.runUntil(hour(1));
    expect(schedules.planned()).toEqual(hours(1));
    schedules.work();
    schedules.propose(late);
    expect([schedules.state.done, schedules.planned(), schedules.record?.started]).toEqual([0, [], 1]);
  });

  test("[J8] does not come early for a replica whose clock is ahead", () => {
    const schedules = begun()
      .put()
      .at(hour(1) - 1);
    schedules.propose(dueSchedules(schedules.store, hour(1.2)));
    expect(schedules.planned()).toEqual([]);
  });

  test("[J8] of a replaced or deleted pattern starts nothing", () => {
    const schedules = begun().put();
    const late = dueSchedules(schedules.store, hour(1));
    schedules.put({ cron: "@daily" }).at(hour(1)).propose(late);
    schedules.runUntil(hour(24));
    schedules.propose([{ type: "delete", schedule: "nightly" }]);
    expect([schedules.planned(), schedules.store.firstTimer("scheduleTimers")]).toEqual([hours(24), Infinity]);
  });

  test("[J8] that is due survives a deployment that sets the schedule again", () => {
    expect(begun().put().at(hour(1)).put({ overlap: "skip" }).planned()).toEqual(hours(1));
  });

  test("[J8] follows a change of the zone alone", () => {
    const schedules = begun().put({ cron: "@daily" }).put({ cron: "@daily", zone: "Europe/Berlin" });
    schedules.runUntil(hour(24));
    expect(schedules.planned()).toEqual(hours(23));
  });

  test.each([
    ["latest", [98, 105]],
    ["all", [7, 14, 21, 28, 35, 42, 49, 56, 63, 70, 77, 84, 91, 98, 105]],
  ] as const)("[J8] of an interval is a multiple of it, also after an outage with missed: %s", (missed, seconds) => {
    const schedules = new Schedules().at(700_001).put({ cron: "@every 7s", missed }).at(800_000);
    schedules.runUntil(805_000);
    expect(schedules.planned()).toEqual(seconds.map((n) => plannedText(700_000 + n * 1000)));
  });

  test("[J8] of a weekly schedule survives daily restarts and a snapshot", () => {
    const schedules = new Schedules({}, loadFrom(begun().put({ cron: "@weekly" })).sql);
    for (let day = 1; day <= 14; day += 1) {
      schedules.reopen();
      schedules.runUntil(hour(24 * day));
    }
    expect(schedules.planned()).toEqual(hours(6 * 24, 13 * 24));
  });
});

describe("a paused schedule", () => {
  test("[J34] starts nothing for the times of its pause, also after a snapshot and new settings", () => {
    const paused = begun().put({ missed: "all" });
    const late = dueSchedules(paused.store, hour(1));
    expect([paused.steer("pause"), paused.steer("pause")]).toMatchObject([
      { verdict: "changed", state: { paused: true } },
      { verdict: "unchanged", state: { paused: true } },
    ]);
    paused.at(hour(1)).propose(late);
    const schedules = new Schedules({}, loadFrom(paused).sql).at(hour(1));
    expect(schedules.store.firstTimer("scheduleTimers")).toBe(Infinity);
    schedules.put({ missed: "all", overlap: "skip" }).runUntil(hour(3.5));
    expect(schedules.steer("resume").state?.paused).toBe(false);
    schedules.runUntil(hour(4));
    expect([schedules.planned(), schedules.record?.lastSkipped]).toEqual([hours(4), null]);
  });

  test("[J34] keeps a time whose jitter ends after the pause", () => {
    const schedules = begun().put({ jitterMs: 600_000 });
    schedules.steer("pause");
    schedules.at(hour(1) + 1).steer("resume");
    schedules.runUntil(hour(1.5));
    expect(schedules.planned()).toEqual(hours(1));
  });

  test("[J8] is the only one that a resume changes", () => {
    const schedules = begun().put().at(hour(1.5));
    expect(schedules.steer("resume").verdict).toBe("unchanged");
    schedules.runUntil(hour(1.5));
    expect(schedules.planned()).toEqual(hours(1));
  });
});

describe("after an outage", () => {
  test.each([
    ["skip", [6]],
    ["latest", [5, 6]],
    ["all", [1, 2, 3, 4, 5, 6]],
  ] as const)("with missed: %s the jobs are those of the hours %j", (missed, expected) => {
    const schedules = begun().put({ missed }).at(hour(5.5));
    schedules.runUntil(hour(6));
    expect(schedules.planned()).toEqual(hours(...expected));
    expect(schedules.record?.lastSkipped).toEqual(missed === "all" ? null : { at: hour(1), reason: "missed" });
  });

  test.each([10, 24 * 3650])("of %d hours there is one late job, and then one each minute", (n) => {
    const schedules = begun()
      .put({ cron: "* * * * *" })
      .at(hour(n) + 59_000);
    schedules.runUntil(hour(n + 2 / 60));
    expect(schedules.planned()).toEqual(hours(n, n + 1 / 60, n + 2 / 60));
  });

  test("[J8] all missed times come, also if they need several commands", () => {
    const schedules = begun().put({ missed: "all" }).at(hour(110));
    schedules.runUntil(hour(110));
    expect(schedules.planned()).toEqual(hours(...Array.from({ length: 110 }, (_, n) => n + 1)));
  });
});

describe.each([target, { ...target, kind: "run", name: workflow } as const])("a schedule of a $kind", (target) => {
  test.each([
    ["allow", { waiting: 2, cancelled: 0 }, 3],
    ["skip", { waiting: 1, cancelled: 0 }, 2],
    ["replace", { waiting: 1, cancelled: 1 }, 3],
  ] as const)("with overlap: %s leaves %j", (overlap, counts, started) => {
    const schedules = begun().define({ only: { queue } }).put({ overlap, target });
    schedules.runUntil(hour(2));
    expect(schedules.state).toMatchObject(counts);
    schedules.work();
    schedules.runUntil(hour(3));
    expect(schedules.record).toMatchObject({ started, skipped: 3 - started, last: { at: hour(3) } });
  });

  test("[J34] is started by a client, also in a pause, and that moves no planned time", () => {
    const schedules = begun().define({ only: { queue } }).put({ target });
    schedules.steer("pause");
    const { verdict, last } = schedules.steer("start");
    schedules.steer("resume");
    expect([verdict, last?.kind, schedules.record?.last]).toEqual(["changed", target.kind, { ...last, at: hour(0) }]);
    schedules.at(hour(1)).steer("start");
    schedules.runUntil(hour(1));
    expect([schedules.state.waiting, schedules.record?.started]).toEqual([3, 3]);
  });

  test.each([
    ["skip", "overlap", 0],
    ["replace", "changed", 1],
  ] as const)("[J34] follows overlap: %s when a client starts it", (overlap, verdict, cancelled) => {
    const schedules = begun().define({ only: { queue } }).put({ overlap, target });
    const [first, second] = [schedules.steer("start"), schedules.steer("start")];
    expect([second.verdict, second.last?.id === first.last?.id]).toEqual([verdict, overlap === "skip"]);
    expect([schedules.state, schedules.record]).toMatchObject([{ waiting: 1, cancelled }, { skipped: 0 }]);
  });

  test("[J39] with overlap: replace starts no attempt until the replaced one has stopped", () => {
    const schedules = begun().define({ only: { queue } }).put({ overlap: "replace", target });
    schedules.steer("start");
    const { jobs, token } = schedules.claim();
    schedules.steer("start");
    schedules.steer("start");
    expect(schedules.claim(5).jobs).toEqual([]);
    schedules.report(jobs[0] ?? "", token, released);
    expect(schedules.claimableIn).toBe(0);
    expect(schedules.claim(5).jobs).toHaveLength(1);
  });

  test("[J39] with overlap: replace starts an attempt when the time to stop is over, also after a snapshot", () => {
    const first = begun().define({ only: { queue } }).put({ overlap: "replace", target });
    first.runUntil(hour(1));
    first.claim();
    first.steer("start");
    const schedules = new Schedules({}, loadFrom(first).sql).at(hour(1) + 30_000);
    schedules.tend();
    expect(schedules.claim(5).jobs).toEqual([]);
    schedules.at(hour(1) + 31_000).tend();
    expect(schedules.claim(5).jobs).toHaveLength(1);
  });

  test("[L3] with overlap: replace starts an attempt at once before semantics 7", () => {
    const schedules = begun().upgrade(6).define({ only: { queue } }).put({ overlap: "replace", target });
    schedules.steer("start");
    schedules.claim();
    schedules.steer("start");
    expect(schedules.claim(5).jobs).toHaveLength(1);
  });

  test("says that its queue was full", () => {
    const schedules = begun({ waitingJobs: 1 }).define({ only: { queue } }).put({ target });
    schedules.runUntil(hour(2));
    expect(schedules.record).toMatchObject({ started: 1, lastSkipped: { at: hour(2), reason: "queue-full" } });
    expect(() => schedules.steer("start")).toThrow("jobs-full");
  });
});

test("[J39] a schedule with overlap: skip starts no attempt beside that of a cancelled run", () => {
  const schedules = begun().define({ only: { queue } });
  schedules.put({ overlap: "skip", target: { ...target, kind: "run", name: workflow } });
  const run = runOfId(schedules.steer("start").last?.id ?? "")?.run ?? "";
  const [task] = schedules.tasks();
  schedules.send({ type: "cancel", workflow, run });
  expect([schedules.steer("start").verdict, schedules.tasks()]).toEqual(["changed", []]);
  schedules.end(task, released);
  expect(schedules.tasks()).toHaveLength(1);
});

test("jitter spreads 1,000 schedules, and each keeps its offset", () => {
  const jitter = { jitterMs: 300_000 };
  const offsets = Array.from({ length: 1000 }, (_, n) => offsetOf(`customer-${n}`, jitter));
  const tenths = [...Map.groupBy(offsets, (ms) => Math.floor(ms / 30_000)).values()];
  expect(tenths.map(({ length }) => length > 70 && length < 130)).toEqual(Array(10).fill(true));
  const schedules = begun().put({ ...jitter, missed: "skip" });
  schedules.runUntil(hour(2.5));
  const created = schedules.claim(5).jobs.map((job) => schedules.job(job).createdAt - offsetOf("nightly", jitter));
  expect(created).toEqual([hour(1), hour(2)]);
});

test("a zone that this replica does not know holds up no other schedule", () => {
  const schedules = begun().at(hour(0.9)).put({ zone: "Mars/Olympus" }).put({}, "other");
  schedules.runUntil(hour(1));
  expect([schedules.planned(), schedules.record?.settledTo]).toEqual([hours(1), hour(0.9)]);
});

test("[L3] the result of a setting has the counts only after the upgrade is recorded", () => {
  const schedules = begun().beforeUpgrade().put({ overlap: "skip" });
  schedules.runUntil(hour(3));
  const set = () => schedules.answer({ type: "schedule", command: setting({}) }, "schedule");
  expect(set()).toEqual({ type: "schedule", verdict: "changed", settledTo: hour(3) });
  schedules.upgrade();
  expect(set().state).toEqual({ paused: false, started: 1, skipped: 2 });
});

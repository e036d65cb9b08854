/** The Checker's scheduler, with a manual clock and without network or storage. */
import { beforeEach, describe, expect, it } from "vitest";
import { CheckScheduler, nameOfCheck, type CheckRun } from "../../../../src/services/checks/check-scheduler.ts";
import { hashOf, nextRunAfter } from "../../../../src/services/checks/check-times.ts";
import type { LocatedCheck } from "../../../../src/services/model.ts";
import { limits } from "../../../../src/support/limits.ts";
import { critical, front, passing, placed, Shell, silent } from "./scheduler-shell.ts";

const dueAfter = (name: string, { intervalMs }: typeof front, after: number): number =>
  nextRunAfter(hashOf(name), intervalMs, after);

let shell: Shell;
beforeEach(() => {
  shell = new Shell();
});

const begun = (...refs: readonly LocatedCheck[]): readonly CheckRun[] => shell.begin(...refs);

/** Starts the scheduler and continues until one of the checks runs. */
const running = (...refs: readonly LocatedCheck[]): readonly CheckRun[] =>
  begun(...refs).length > 0 ? shell.runs : shell.untilRun(...refs);

describe("a Checker that is notified of a new check", () => {
  it("polls until the write's deadline has passed, and then confirms the list", () => {
    expect(shell.step({ type: "arm" })).toMatchObject({ list: null, wakeAt: shell.now + limits.services.checkLookMs });
    const armedAt = shell.now;
    expect(shell.armedUntil).toBeGreaterThanOrEqual(armedAt + limits.store.commandLifeMs);
    const looks: string[] = [];
    while (shell.wakeAt !== null) {
      const { list } = shell.ring();
      looks.push(`${list} ${Math.round((shell.now - armedAt) / 1000)}`);
      shell.list();
    }
    expect(looks).toEqual([
      "local 1",
      "local 3",
      "local 7",
      "local 15",
      "local 23",
      "local 31",
      "local 39",
      "linearizable 40",
    ]);
    expect(shell.kept.size).toBe(0);
  });

  it("continues after an eviction", () => {
    shell.step({ type: "arm" });
    for (;;) {
      shell.sleep();
      const { list } = shell.ring();
      shell.list();
      if (list === "linearizable") break;
    }
    expect(shell.wakeAt).toBeNull();
  });

  it("is armed again by each notification, and only occasionally writes a row", () => {
    shell.step({ type: "arm" });
    const first = shell.armedUntil;
    shell.now += limits.services.checkArmMs - 1;
    expect(shell.step({ type: "arm" }).armedUntil).toBeNull();
    shell.now += 2;
    expect(shell.step({ type: "arm" }).armedUntil).toBe(shell.now + 2 * limits.services.checkArmMs);
    expect(shell.armedUntil).toBeGreaterThan(first);
  });

  it("continues if another notification arrives during the confirmation", () => {
    shell.step({ type: "arm" });
    while (shell.ring().list !== "linearizable") shell.list();
    shell.step({ type: "arm" });
    expect(shell.list().wakeAt).not.toBeNull();
  });

  it("retries at a limited rate if no replica answers", () => {
    shell.step({ type: "arm" });
    shell.ring();
    expect(shell.step({ type: "list-failed" }).wakeAt).toBe(shell.now + limits.services.checkAgainMs);
    expect(shell.ring().list).toBe("local");
  });
});

describe("running", () => {
  it("runs a new check at once, and then on its schedule", () => {
    expect(begun(placed(front, silent))).toHaveLength(1);
    shell.answer(passing);
    shell.confirm();
    const name = nameOfCheck(placed(front, silent));
    expect(shell.wakeAt).toBeLessThanOrEqual(dueAfter(name, front, shell.now));
    expect(shell.untilRun(placed(front, passing))).toHaveLength(1);
    const late = shell.now - dueAfter(name, front, shell.now - front.intervalMs);
    expect(late).toBeLessThanOrEqual(limits.services.checkTickMs);
  });

  it("keeps its rate across evictions, and stores nothing for an unchanged check", () => {
    begun(placed(front, silent));
    shell.answer(passing);
    shell.confirm();
    let runs = 0;
    const from = shell.now;
    while (shell.now < from + 600_000) {
      shell.sleep();
      if (shell.ring().list !== null) shell.list(placed(front, passing));
      runs += shell.runs.length;
      expect(shell.answer(passing)).toEqual([]);
    }
    expect(runs).toBeGreaterThanOrEqual(60);
    expect(runs).toBeLessThanOrEqual(61);
    expect(shell.rowsWritten).toBe(0);
  });

  it("runs no more at once than there are connections, and the rest as they become free", () => {
    const many = Array.from({ length: 20 }, (_, i) => placed(front, silent, { instance: `i${i}` }));
    begun(...many);
    const seen = new Set<string>();
    for (;;) {
      expect(shell.runs.length).toBeLessThanOrEqual(limits.services.checksAtOnce);
      const run = shell.runs.shift();
      if (run === undefined) break;
      expect(seen).not.toContain(run.entry.name);
      seen.add(run.entry.name);
      shell.step({ type: "ran", run, state: passing });
    }
    expect(seen.size).toBe(20);
  });

  it("does not wait for a slow one before it runs another", () => {
    const both = [placed(front, silent), placed({ ...front, intervalMs: 1000 }, silent, { instance: "quick" })];
    begun(...both);
    const quick = shell.runs.pop();
    if (quick?.definition.intervalMs !== 1000) throw new Error("both run");
    shell.runs = [];
    shell.step({ type: "ran", run: quick, state: passing });
    shell.confirm();
    expect(shell.untilRun(...both)).toMatchObject([{ definition: { intervalMs: 1000 } }]);
  });

  it("treats a changed definition as a new check, and ignores the old one's result", () => {
    running(placed(front, passing));
    const old = shell.runs.pop();
    const other = { ...front, url: "https://example.org/other" };
    while (shell.ring().list === null);
    expect(shell.list(placed(other, passing))).toMatchObject({
      cancel: [old],
      run: [{ definition: { url: other.url } }],
    });
    if (old === undefined) throw new Error("it was run");
    expect(shell.step({ type: "ran", run: old, state: critical }).report).toEqual([]);
  });

  it("[S11] schedules all checks, however many, and reports those that wait as late", () => {
    const many = Array.from({ length: 5_010 }, (_, i) => placed(front, silent, { instance: `i${i}` }));
    const scheduler = new CheckScheduler(new Map(), 0, shell.now, 50);
    scheduler.step({ type: "wake" }, shell.now);
    scheduler.step({ type: "listed", checks: many, revision: 1 }, shell.now);
    expect(scheduler.status(shell.now)).toMatchObject({ checks: 5_010, lateMs: 0 });
    expect(scheduler.status(shell.now + 6_000)).toMatchObject({ lateMs: 6_000 });
  });

  it("still wakes up after the clock was set back", () => {
    begun(placed(front, passing));
    shell.answer(passing);
    shell.now -= 86_400_000;
    expect(shell.step({ type: "wake" }).wakeAt).toBeLessThanOrEqual(shell.now + front.intervalMs);
  });

  it("[S11] leaves out no run when the clock is set back", () => {
    begun(placed(front, passing));
    shell.answer(passing);
    shell.now -= 3_600_000;
    expect(shell.step({ type: "wake" }).run).toHaveLength(1);
  });

  it("leaves nothing behind when the last check is gone", () => {
    running(placed({ ...front, successBeforePassing: 9 }, critical));
    shell.answer(passing);
    expect(shell.kept.size).toBe(1);
    let looks = 0;
    while (shell.wakeAt !== null && looks < 50) {
      if (shell.ring().list !== null) shell.list();
      looks += 1;
    }
    expect(shell.wakeAt).toBeNull();
    expect(shell.kept.size).toBe(0);
  });

  it("checks with the same interval share a few start times", () => {
    const moments = new Set(
      Array.from({ length: 1000 }, (_, i) => dueAfter(`check-${i}`, front, shell.now) % front.intervalMs),
    );
    expect(moments.size).toBeLessThanOrEqual(8);
    expect(moments.size).toBeGreaterThan(4);
    for (const after of [0, 1, 999, 10_000, 123_456]) {
      const at = dueAfter("a", front, after);
      expect(at).toBeGreaterThan(after);
      expect(at - after).toBeLessThanOrEqual(front.intervalMs);
      expect(dueAfter("a", front, at - 1)).toBe(at);
    }
  });
});

describe("what is written", () => {
  it("nothing while a check's result is unchanged", () => {
    running(placed(front, passing));
    expect(shell.answer(passing)).toEqual([]);
  });

  it("a new status, only once while the write is in flight", () => {
    running(placed(front, passing));
    expect(shell.answer(critical)).toMatchObject([{ state: critical }]);
    for (let turn = 0; turn < 10; turn += 1) if (shell.ring().list !== null) shell.list(placed(front, passing));
    expect([shell.runs.length, shell.reports.length]).toEqual([0, 1]);
  });

  it("the first result, even if the status is unchanged", () => {
    begun(placed(front, silent));
    expect(shell.answer(critical)).toMatchObject([{ state: critical }]);
  });

  it("the result again after a failed write", () => {
    const ref = placed({ ...front, failuresBeforeCritical: 3 }, passing);
    running(ref);
    for (let run = 1; run < 3; run += 1) {
      expect(shell.answer(critical)).toEqual([]);
      shell.untilRun(ref);
    }
    shell.answer(critical);
    shell.confirm(null);
    shell.untilRun(ref);
    expect(shell.answer(critical)).toHaveLength(1);
  });

  it("nothing because of an outdated list", () => {
    running(placed(front, passing));
    shell.answer(critical);
    shell.confirm(200);
    // The list is of revision 100.
    shell.untilRun(placed(front, passing));
    expect(shell.answer(critical)).toEqual([]);
  });

  it("a new output with the same status at most once a minute", () => {
    running(placed(front, passing));
    let said = passing;
    let written = 0;
    const from = shell.now;
    for (let count = 0; shell.now < from + 600_000; count += 1) {
      for (const { state } of shell.answer({ status: "passing", output: `at ${count}` })) {
        written += 1;
        said = state ?? said;
        shell.confirm();
      }
      shell.sleep();
      shell.untilRun(placed(front, said));
    }
    expect(written).toBeGreaterThanOrEqual(9);
    expect(written).toBeLessThanOrEqual(11);
  });
});

describe("thresholds", () => {
  it("are counted across evictions, in one row that is deleted with the count", () => {
    const ref = placed({ ...front, failuresBeforeCritical: 3 }, passing);
    running(ref);
    for (let run = 1; run < 3; run += 1) {
      expect(shell.answer(critical)).toEqual([]);
      expect([...shell.kept.values()]).toMatchObject([{ streak: run }]);
      shell.sleep();
      shell.untilRun(ref);
    }
    shell.answer(critical);
    shell.confirm();
    expect(shell.kept.size).toBe(0);
  });
});

/** How a Checker shares its connections and the requests of an alarm. */
import { expect, it } from "vitest";
import type { CheckRun } from "../../../../src/services/checks/check-scheduler.ts";
import { thrownResult, timeoutResult } from "../../../../src/services/checks/check-results.ts";
import type { CheckState, LocatedCheck } from "../../../../src/services/model.ts";
import { critical, front, passing, placed, Shell, silent } from "./scheduler-shell.ts";

const many = (count: number, state: CheckState): readonly LocatedCheck[] =>
  Array.from({ length: count }, (_, at) => placed(front, state, { instance: `i${at}` }));
const isWell = ({ entry }: CheckRun): boolean => entry.ref.instance === "well";

/** Starts a Checker whose checks are all due. */
function due(refs: readonly LocatedCheck[], requests?: number): Shell {
  const shell = new Shell(requests);
  shell.now += front.intervalMs;
  shell.step({ type: "wake" });
  shell.list(...refs);
  return shell;
}

/** One second passes in which no run ends, except those that are cancelled. */
function hangForASecond(shell: Shell): void {
  shell.now += 1_000;
  for (const run of [...shell.runs].flatMap((one) => shell.step({ type: "slow", run: one }).cancel)) {
    shell.runs = shell.runs.filter((one) => one !== run);
    shell.step({ type: "ran", run, state: null });
  }
  expect(shell.runs.length).toBeLessThanOrEqual(6);
}

it("[S11] a target that answers waits for seconds behind 30 new ones that hang, and no cancelled run counts", () => {
  const shell = due([...many(30, silent), placed(front, silent, { instance: "well" })]);
  let seconds = 0;
  for (; seconds < 30 && !shell.runs.some(isWell); seconds += 1) hangForASecond(shell);
  expect([seconds, shell.reports]).toEqual([5, []]);
});

it("[S11] targets that are known to hang leave two connections, also after an eviction", () => {
  const shell = due(many(30, timeoutResult(front)));
  expect(shell.runs).toHaveLength(4);
  shell.now += 20_000;
  expect(shell.scheduler.status(shell.now)).toMatchObject({ checks: 30, slow: 30 });
  expect(shell.scheduler.status(shell.now)?.lateMs).toBeGreaterThan(20_000);
});

it("[S11] a slow target runs while quick ones keep the Checker busy", () => {
  const shell = due([...many(30, passing), placed(front, timeoutResult(front), { instance: "well" })]);
  expect(shell.runs.some(isWell)).toBe(true);
});

it("[S11] a run is not cancelled while no other check waits", () => {
  const shell = due(many(6, passing));
  const runs = [...shell.runs];
  hangForASecond(shell);
  expect(shell.runs).toEqual(runs);
});

it("[S11] 1,200 targets that answer in 200 ms take 40 s, although none is slow", () => {
  const shell = due(many(1_200, passing), 10_000);
  const beganAt = shell.now;
  const unchecked = new Set(many(1_200, passing).map(({ instance }) => instance));
  while (unchecked.size > 0 && shell.runs.length > 0) {
    for (const { entry } of shell.runs) unchecked.delete(entry.ref.instance);
    shell.now += 200;
    shell.answer(passing);
  }
  expect(shell.now - beganAt).toBe(40_000);
  expect(shell.scheduler.status(shell.now)).toMatchObject({ slow: 0 });
  expect(shell.scheduler.status(shell.now)?.lateMs).toBeGreaterThan(5_000);
});

it("makes no more requests than one alarm may, and continues with an immediate alarm", () => {
  const shell = due(many(120, passing), 50);
  const rounds: number[] = [];
  while (shell.runs.length > 0) {
    let runs = 0;
    for (; shell.runs.length > 0; shell.answer(passing)) runs += shell.runs.length;
    rounds.push(runs);
    if (shell.wakeAt === shell.now) shell.ring();
  }
  expect(rounds).toEqual([40, 40, 40]);
});

it("lets one chain of redirections end when the requests of an alarm are used up", () => {
  const shell = due(many(6, passing), 50);
  let [open, requests] = [shell.runs, 6];
  for (let redirects = 0; redirects < 10; redirects += 1) {
    open = open.filter((run) => shell.scheduler.connections.mayRequest(run));
    requests += open.length;
  }
  expect(open).toHaveLength(1);
  expect(requests).toBeLessThanOrEqual(50);
});

it("[S7] a request that the platform refuses does not count, and is repeated after the next alarm", () => {
  expect(thrownResult(front, "Network connection lost.")).toMatchObject({
    status: "critical",
    output: expect.stringContaining("(Network connection lost). Check that the service listens at") as string,
  });
  const shell = due(many(1, passing));
  const state = thrownResult(front, "Too many subrequests.");
  for (const run of shell.runs.splice(0)) shell.step({ type: "ran", run, state });
  expect([shell.runs, shell.reports]).toEqual([[], []]);
  expect(shell.wakeAt).toBe(shell.now + 1_000);
  shell.ring();
  expect(shell.answer(critical)).toHaveLength(1);
});

/** Runs all due checks. @returns their instances in the order of their runs. */
function runAll(shell: Shell): readonly (string | null)[] {
  const ran: (string | null)[] = [];
  for (; shell.runs.length > 0; shell.answer(critical)) ran.push(...shell.runs.map(({ entry }) => entry.ref.instance));
  return ran;
}

it("[S11] runs each of more than 5,000 checks once, and ten times as many cost under twelve times the work", () => {
  const readsFor = (count: number): number => {
    let reads = 0;
    const counted = many(count, passing).map(({ view, ...ref }) => ({
      ...ref,
      get view() {
        reads += 1;
        return view;
      },
    }));
    const shell = due(counted, 10_000);
    expect([new Set(runAll(shell)).size, shell.reports.length]).toEqual([count, count]);
    return reads;
  };
  expect(readsFor(5_010)).toBeLessThan(12 * readsFor(501));
});

it("[S11] while many checks wait, a new one runs next, a removed one never, and a slow one goes on", () => {
  const slow = ["slow-1", "slow-2"].map((instance) => placed(front, timeoutResult(front), { instance }));
  const shell = due([...many(200, passing), ...slow]);
  shell.answer(passing);
  expect(shell.runs.map(({ entry }) => entry.ref.instance)).toContain("slow-2");

  shell.list(placed(front, silent, { instance: "well" }));
  shell.answer(passing);
  expect(runAll(shell)).toEqual(["well"]);
});

it("[S11] while many checks wait, a cancelled run is repeated within a second", () => {
  const shell = due([placed(front, silent, { instance: "well" }), ...many(200, passing)]);
  const [run] = shell.runs.splice(0, 1);
  if (run === undefined || !isWell(run)) throw new Error("the new check runs first");
  run.isCancelled = true;
  shell.answer(passing);
  shell.step({ type: "ran", run, state: null });
  shell.now += 1_000;
  shell.answer(passing);
  expect(shell.runs.some(isWell)).toBe(true);
});

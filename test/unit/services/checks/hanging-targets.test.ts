/** How a Checker shares its connections and the requests of an alarm. */
import { expect, it } from "vitest";
import type { CheckRun } from "../../../../src/services/checks/check-plan.ts";
import { thrownResult, timeoutResult } from "../../../../src/services/checks/check-results.ts";
import type { CheckState, LocatedCheck } from "../../../../src/services/model.ts";
import { critical, front, passing, placed, Shell, silent } from "./plan-shell.ts";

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
  expect(shell.plan.status(shell.now)).toMatchObject({ checks: 30, slow: 30 });
  expect(shell.plan.status(shell.now)?.lateMs).toBeGreaterThan(20_000);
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
    open = open.filter((run) => shell.plan.connections.mayRequest(run));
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

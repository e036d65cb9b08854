/** The loops of `synod check` in virtual time, with a scripted Synod and scripted results. */
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { Agent } from "../../../../src/bridges/check/agent.ts";
import type { Check, Result } from "../../../../src/bridges/check/model.ts";
import { Progress } from "../../../../src/bridges/check/progress.ts";
import { Transport } from "../../../../src/client/transport/transport.ts";
import type { Verdict } from "../../../../src/support/checks/check-progress.ts";

const web: Check = {
  kind: "command",
  args: ["true"],
  instance: "web",
  id: "alive",
  version: "1",
  status: "critical",
  interval: 1,
  timeout: 1,
  ttl: 15,
};
const passing: Result = { status: "passing", output: "up" };
const failing: Result = { status: "critical", output: "down" };
type Report = Progress["result"];

class Fixture {
  checks: readonly Check[];
  isDown = false;
  failure: Verdict | undefined;
  result = (): Result | Promise<Result> => passing;
  readonly reports: (readonly Report[])[] = [];
  readonly transport = new Transport("http://127.0.0.1", { fetch: async (url, init) => this.#answer(url, init) });
  readonly ended: Promise<void>;

  constructor(...checks: readonly Check[]) {
    this.checks = checks;
    const run = async (): Promise<Result> => Promise.resolve(this.result());
    this.ended = new Agent(this.transport, { node: "web-1", addresses: [], run, log: () => undefined }).run();
  }

  async #answer(url: string, { body }: RequestInit): Promise<Response> {
    await new Promise((resolve) => setTimeout(resolve, url.includes("since") ? 50_000 : 10));
    if (this.isDown) throw new TypeError("fetch failed");
    if (typeof body !== "string")
      return Response.json({ checks: url.includes("since") ? null : this.checks, revision: 1 });
    const { results } = JSON.parse(body) as { results: readonly Report[] };
    this.reports.push(results);
    const isKnown = ({ version }: Report): boolean => this.checks.some((check) => check.version === version);
    const { failure } = this;
    return Response.json({
      results: results.map((one) => (isKnown(one) ? { status: 200, failure } : { status: 404 })),
    });
  }

  /** @returns the reports of the next seconds. */
  async during(seconds: number): Promise<readonly (readonly Report[])[]> {
    await vi.advanceTimersByTimeAsync(seconds * 1000);
    return this.reports.splice(0);
  }
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it("renews all checks with one request, reports a change at once, and ends when it is closed", async () => {
  const fixture = new Fixture(web, { ...web, id: "ready" });
  expect((await fixture.during(59.5)).map((one) => one.length)).toEqual(Array(10).fill(2));
  await fixture.during(1);
  fixture.result = () => failing;
  expect(await fixture.during(1)).toMatchObject([[failing, failing]]);
  fixture.transport.lifetime.close("stopped");
  await fixture.ended;
  expect(await fixture.during(60)).toEqual([]);
});

it("does not run a check whose values are hidden from its API token", async () => {
  const hidden: readonly Check[] = [
    { ...web, id: "command", args: ["<hidden>"] },
    { ...web, id: "http", kind: "http", url: "http://127.0.0.1/", method: "GET", headers: { key: "<hidden>" } },
  ];
  const fixture = new Fixture(web, ...hidden);
  expect(await fixture.during(1)).toMatchObject([[{ id: "alive" }]]);
});

it("waits for a Synod that is down, and then reports only the newest result", async () => {
  const fixture = new Fixture(web);
  fixture.isDown = true;
  await fixture.during(60);
  fixture.isDown = false;
  expect(await fixture.during(4)).toMatchObject([[passing]]);
  fixture.isDown = true;
  await fixture.during(60);
  fixture.result = () => failing;
  await fixture.during(2);
  fixture.isDown = false;
  expect((await fixture.during(3))[0]).toMatchObject([failing]);
});

it("reads the list again when a result is outdated", async () => {
  const fixture = new Fixture(web);
  await fixture.during(1);
  fixture.checks = [{ ...web, version: "2" }];
  expect((await fixture.during(10)).at(-1)).toMatchObject([{ version: "2" }]);
});

it("[S7] sends the revision of Synod's last response with the next failure", async () => {
  const fixture = new Fixture({ ...web, deregisterAfter: 2 });
  fixture.result = () => failing;
  fixture.failure = { revision: 7, continues: true };
  expect((await fixture.during(4)).at(-1)).toMatchObject([{ criticalAt: 7 }]);
});

it("[S7] repeats a run during which the machine slept", async () => {
  const fixture = new Fixture(web);
  fixture.result = () => {
    vi.setSystemTime(Date.now() + 60_000);
    fixture.result = () => passing;
    return failing;
  };
  expect(await fixture.during(2)).toMatchObject([[passing]]);
});

it("[S7] repeats a run during which the process was paused, although it ends within its timeout", async () => {
  const fixture = new Fixture({ ...web, interval: 10, timeout: 3 });
  fixture.result = async () => {
    await new Promise((resolve) => setTimeout(resolve, 100));
    vi.setSystemTime(Date.now() + 2_900);
    fixture.result = () => passing;
    return failing;
  };
  expect(await fixture.during(2)).toMatchObject([[passing]]);
});

it("[S7] names the revision that Synod has confirmed, and counts again after an interruption or a lost report", () => {
  const progress = new Progress({ ...web, deregisterAfter: 10 });
  const failAt = (second: number, continues: boolean): Report => {
    progress.ran(failing, second * 1000);
    progress.stored(failing, second * 1000, { revision: 10 + second, continues });
    return progress.result;
  };
  expect([failAt(0, false), failAt(1, true), failAt(2, false), failAt(3, true)]).toMatchObject(
    [0, 1, 0, 1].map((criticalFor, second) => ({ criticalFor, criticalAt: 10 + second })),
  );
  progress.notStored();
  expect(progress.result).toMatchObject({ criticalFor: 0, criticalAt: undefined });
});

function reportsOf(check: Check, runs: readonly (readonly [number, Result])[]): readonly Report[] {
  const progress = new Progress(check);
  return runs.map(([second, result]) => {
    progress.ran(result, second * 1000);
    return progress.result;
  });
}

it("changes the status after as many results in a row as the thresholds say", () => {
  const results = [passing, failing, passing, passing, failing, failing, failing];
  const reports = reportsOf({ ...web, successBeforePassing: 2, failuresBeforeCritical: 3 }, [...results.entries()]);
  expect(reports.map((one) => one.status?.[0]).join("")).toBe("cccpppc");
});

it("changes the output alone once a minute", () => {
  const runs = [0, 59, 60].map((second) => [second, { ...passing, output: `at ${second}` }] as const);
  expect(reportsOf(web, runs).map((one) => one.output)).toEqual(["at 0", "at 0", "at 60"]);
});

it("[S7] counts only the time in which it saw the check fail", () => {
  const seconds = (result: Result) =>
    reportsOf(
      web,
      [0, 1, 600].map((second) => [second, result]),
    ).map((one) => one.criticalFor);
  expect(seconds(failing)).toEqual([0, 1, 3]);
  expect(seconds({ ...failing, isRefused: true })).toEqual([0, 0, 0]);
});

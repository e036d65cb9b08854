/** Tests which start of a run finds the run that has its key. */
import { expect, test } from "vitest";
import type { NewRun } from "../../../../../src/store/jobs/workflows/commands.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { done, failed } from "../../../../support/store/job-driver.ts";
import { Flows, queue, workflow } from "../../../../support/store/workflow-driver.ts";

const wanted: NewRun = { workflow, input: '{"a":1,"b":2}', key: "k", group: "", priority: 5 };
const start = (flows: Flows, fields: Partial<NewRun> = {}) => flows.send({ type: "start", ...wanted, ...fields });

test.each([
  [{ input: '{"b":2,"a":1}' }, "unchanged"],
  [{ deadlineMs: 9000 }, "unchanged"],
  [{ input: '{"a":2,"b":1}' }, "conflict"],
  [{ group: "other" }, "conflict"],
  [{ priority: 6 }, "conflict"],
  [{ deadlineMs: 8000 }, "conflict"],
])("[J33] a second start with %j is %s", (fields, verdict) => {
  const flows = new Flows().define({ only: { queue } }, 9);
  const first = start(flows);
  expect(start(flows, fields)).toEqual({ ...first, verdict });
});

test("an event with its fields in another order is the same event", () => {
  const flows = new Flows().define({ only: { event: "ok" } });
  const run = flows.start();
  const verdicts = ['{"a":1,"b":2}', '{"b":2,"a":1}', "{}"].map(
    (data) => flows.send({ type: "event", ...run, event: "ok", data })?.verdict,
  );
  expect(verdicts).toEqual(["changed", "unchanged", "conflict"]);
});

test("[J33] a cancelled run loses its key to a new one, which keeps it when the first is deleted", () => {
  const flows = new Flows().define({ only: { sleep: 31_536_000 } });
  const first = flows.start(1, "k");
  flows.send({ type: "cancel", ...first });
  const second = flows.start(2, "k");
  expect([flows.run(first)?.key, flows.run(second)?.state]).toEqual([null, "running"]);
  flows.now += limits.jobs.endedJobsMs;
  flows.send({ type: "cancel", ...flows.start() });
  expect([flows.run(first), flows.start(2, "k")]).toEqual([null, second]);
});

test.each([
  ["done", done(), limits.jobs.endedJobsMs],
  ["failed", failed({ retry: false }), limits.jobs.deadJobsMs],
])("[J33] a run that is %s keeps its key for its retention, even if no other run ends", (state, update, keptMs) => {
  const flows = new Flows().define({ only: { queue } });
  start(flows);
  flows.work(() => update);
  flows.now += keptMs - 1;
  expect(start(flows)).toMatchObject({ state, verdict: "unchanged" });
  flows.now += 1;
  expect(start(flows)).toMatchObject({ state: "running", verdict: "changed" });
});

test("[L3] before the upgrade is recorded, keys follow semantics 2", () => {
  const flows = new Flows().beforeUpgrade().define({ only: { queue } });
  flows.send({ type: "cancel", workflow, run: start(flows)?.run ?? "" });
  expect([start(flows)?.verdict, start(flows, { input: '{"b":2,"a":1}' })?.verdict]).toEqual(["unchanged", "conflict"]);
});

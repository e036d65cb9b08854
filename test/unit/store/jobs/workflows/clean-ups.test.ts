/** What only the store shows of clean-ups: workflows of 0.15.0, and the runs that wait for a clean-up. */
import { describe, expect, test } from "vitest";
import { scheduleCodec } from "../../../../../src/store/jobs/schedules/record.ts";
import { runOfId } from "../../../../../src/store/jobs/workflows/keys.ts";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { loadFrom, smallLimits } from "../../../../support/store/driver.ts";
import { done, failed } from "../../../../support/store/job-driver.ts";
import { Flows, queue, workflow } from "../../../../support/store/workflow-driver.ts";

function worked(flows: Flows, failing = ""): string {
  const steps: string[] = [];
  flows.work(({ step }) => {
    steps.push(step);
    return step === failing ? failed({ retry: false }) : done({ id: 7 });
  });
  return steps.join(" ");
}

describe.each([
  [{ undo: "charge" }],
  [{ onFailure: true, if: "charge" }],
  [{ onFailure: true, if: "charge.id" }],
  [{ onFailure: true, after: ["recall"] }],
])("[J109] the clean-up %j of 0.15.0", (refund) => {
  const steps = {
    charge: { queue },
    ship: { queue, after: ["charge"] },
    recall: { queue, undo: "charge" },
    refund: { queue, ...refund },
  };

  test.each([
    ["charge", "charge"],
    ["ship", "charge ship recall refund"],
  ])("after a failure of %s gives the jobs %s, in stored and in new runs", (failing, ran) => {
    const flows = new Flows().upgrade(logSemantics.rulesOf0150).defineAs0150(steps);
    flows.start();
    expect(worked(flows.upgrade(), failing)).toBe(ran);
    flows.start();
    expect(worked(flows, failing)).toBe(ran);
  });
});

test("[J107] a run that 0.15.0 has cancelled can clean up, also after its deadline", () => {
  const steps = { charge: { queue }, ship: { queue, after: ["charge"] }, refund: { queue, undo: "charge" } };
  const flows = new Flows().upgrade(logSemantics.rulesOf0150).defineAs0150(steps, 5);
  const run = flows.start();
  flows.end(flows.tasks()[0]);
  flows.send({ type: "cancel", ...run });
  flows.now += 60_000;

  flows.upgrade().send({ type: "cleanUp", ...run });
  expect([worked(flows), flows.run(run)?.state]).toEqual(["refund", "cancelled"]);
});

test("[J108] only the newest run follows a slow clean-up, also after a snapshot", () => {
  const first = new Flows().define({ charge: { queue }, refund: { queue, onFailure: true } });
  const target = { ...scheduleCodec.defaults.target, kind: "run", name: workflow } as const;
  const settings = { ...scheduleCodec.defaults, cron: "@yearly", overlap: "replace", cleanUp: true, target } as const;
  first.answer({ type: "schedule", command: { type: "set", schedule: "s", settings } }, "schedule");
  const runs = [1, 2, 3, 4].flatMap(() => {
    const { last } = first.answer({ type: "schedule", command: { type: "start", schedule: "s" } }, "schedule");
    return runOfId(last?.id ?? "") ?? [];
  });
  expect(runs.map((run) => first.run(run)?.follows.length)).toEqual([0, 1, 1, 1]);

  const flows = Object.assign(new Flows({}, loadFrom(first).sql), { now: first.now });
  const [refund, ...others] = flows.tasks();
  expect([refund?.step, others]).toEqual(["refund", []]);
  flows.end(refund);
  expect(worked(flows)).toBe("charge");
  expect(runs.map((run) => flows.run(run)?.state)).toEqual(["cancelled", "cancelled", "cancelled", "done"]);
});

test("[J33] [J98] the key of a refunded order outlasts the limit on cancelled runs", () => {
  const flows = new Flows({ limits: { ...smallLimits, endedJobs: 1 } });
  flows.define({ charge: { queue }, refund: { queue, onFailure: true } });
  const [refunded, stopped] = [flows.start(null, "refunded"), flows.start(null, "stopped")];
  flows.send({ type: "cancel", ...stopped });
  flows.send({ type: "cleanUp", ...refunded });
  flows.work();
  for (let others = 0; others < 3; others += 1) {
    flows.now += 1;
    flows.send({ type: "cancel", ...flows.start() });
    flows.wake();
  }
  expect([flows.run(refunded), flows.run(stopped)]).toEqual([null, null]);

  const start = { type: "start", workflow, input: "null", group: "", priority: 5 } as const;
  expect(["refunded", "stopped"].map((key) => flows.send({ ...start, key }))).toMatchObject([
    { run: refunded.run, state: "cancelled", verdict: "unchanged" },
    { state: "running", verdict: "changed" },
  ]);
});

test.each([
  [logSemantics.rulesOf0150, "changed"],
  [logSemantics.rulesOf0160, "unchanged"],
])(
  "[J33] [L3] under semantics %i, a start with the key of a run cancelled in its clean-up is %s",
  (semantics, verdict) => {
    const flows = new Flows().upgrade(semantics);
    flows.defineAs0150({ charge: { queue }, refund: { queue, onFailure: true } });
    const run = flows.start(null, "order");
    flows.end(flows.tasks()[0], failed({ retry: false }));
    flows.send({ type: "cancel", ...run });
    const again = flows.send({ type: "start", workflow, input: "null", group: "", priority: 5, key: "order" });
    expect(again?.verdict).toBe(verdict);
  },
);

test("[J111] a clean-up learns which of the omitted steps were interrupted", () => {
  const flows = new Flows().define({
    whole: { queue, each: "input" },
    half: { queue, each: "input", after: ["whole"] },
    release: { queue, onFailure: true, after: ["whole"] },
  });
  flows.start(8);
  const release = flows.work(({ step, index }) =>
    step === "half" && index === 7 ? failed({ retry: false }) : done("x".repeat(60_000)),
  );
  expect(release).toMatchObject({ omitted: ["whole", "half"], omittedFromFinished: ["half"] });
});

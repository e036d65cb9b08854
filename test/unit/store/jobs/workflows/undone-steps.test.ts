/** Which retries of a run a log with the semantics of 0.15.0 accepts after a clean-up. */
import { describe, expect, test } from "vitest";
import { logSemantics } from "../../../../../src/store/shared/semantics.ts";
import { done, failed } from "../../../../support/store/job-driver.ts";
import { Flows, queue } from "../../../../support/store/workflow-driver.ts";

const order = {
  check: { queue },
  charge: { queue, after: ["check"] },
  pack: { queue, after: ["charge"] },
  ship: { queue, after: ["pack"] },
};
const flowsOf0150 = (): Flows => Object.assign(new Flows(), { semantics: logSemantics.rulesOf0150 });
const cleanUp = (fields: object = {}) => ({ queue, onFailure: true, ...fields });

/** A run in which these steps have failed, and all others that could start are done. */
function failedRun(steps: object, failing: readonly string[] = ["ship"], flows = flowsOf0150()) {
  const run = flows.defineAs0150(steps).start();
  flows.work(({ step }) => (failing.includes(step) ? failed({ retry: false }) : done(step)));
  expect(flows.run(run)?.state).toBe("failed");
  return { flows, run };
}

/** The values of `from` with which a retry is accepted. */
const acceptedFroms = (steps: object, failing?: readonly string[]): readonly (string | null)[] =>
  [null, ...Object.keys(steps)].filter((from) => {
    const { flows, run } = failedRun(steps, failing);
    return flows.send({ type: "retry", ...run, from })?.verdict === "changed";
  });

describe("[J109] after a clean-up", () => {
  test.each([
    { undo: "charge" },
    { undo: "charge", after: ["check"] },
    { if: "charge", after: ["charge"] },
    { if: "charge", after: ["check", "charge"] },
    { if: "charge" },
    { if: "pack", after: ["charge"] },
    { after: ["charge"] },
    { after: ["charge", "pack", "ship"] },
  ])("with %j, a retry must repeat the undone step, or only the clean-up", (refund) => {
    const accepted = acceptedFroms({ ...order, refund: cleanUp(refund) });
    expect(accepted, "a refunded order is shipped").toEqual(["check", "charge", "refund"]);
  });

  test.each([{}, { after: ["ship"] }])("with %j, a retry must repeat some step that is done", (refund) => {
    expect(acceptedFroms({ ...order, refund: cleanUp(refund) })).toEqual(["check", "charge", "pack", "refund"]);
  });

  test("that has failed, or beside an alert, the same holds", () => {
    const steps = { ...order, refund: cleanUp({ undo: "charge" }), alert: cleanUp() };
    expect(acceptedFroms(steps, ["ship", "refund"])).toEqual(["check", "charge", "refund", "alert"]);
  });

  test("of parallel steps, no single one of them is enough", () => {
    const trip = { flight: { queue }, hotel: { queue }, ship: { queue, after: ["flight", "hotel"] } };
    expect(acceptedFroms({ ...trip, cancel: cleanUp({ after: ["flight", "hotel"] }) })).toEqual(["cancel"]);
  });

  test("a refused retry changes nothing, and force keeps the steps that are done", () => {
    const { flows, run } = failedRun({ ...order, alert: cleanUp() });
    const before = flows.contents(run);
    expect(flows.send({ type: "retry", ...run, from: null })).toMatchObject({
      verdict: "wrong-state",
      state: "failed",
    });
    expect(flows.contents(run)).toEqual(before);

    flows.send({ type: "retry", ...run, from: null, force: true });
    expect(flows.tasks().map(({ step }) => step)).toEqual(["ship"]);
  });

  test("that was repeated and then cancelled, the later clean-ups of the first time still count", () => {
    const steps = {
      ...order,
      unpack: cleanUp({ undo: "pack" }),
      refund: cleanUp({ undo: "charge", after: ["unpack"] }),
    };
    const { flows, run } = failedRun(steps);
    flows.send({ type: "retry", ...run, from: "unpack" });
    flows.send({ type: "cancel", ...run });

    expect(flows.send({ type: "retry", ...run, from: "pack" })?.verdict).toBe("wrong-state");
    expect(flows.send({ type: "retry", ...run, from: "charge" })?.verdict).toBe("changed");
  });

  test("of a job that was done before an earlier retry, a plain retry is refused", () => {
    const flows = flowsOf0150().defineAs0150(
      { reserve: { queue, each: "input" }, release: cleanUp({ undo: "reserve" }) },
      5,
    );
    const run = flows.start(2);
    const [first, second] = flows.tasks();
    flows.end(first);
    flows.send({ type: "cancel", ...run });
    // The retry waits for the second job to stop, and so has not reached the first one again at its deadline.
    flows.send({ type: "retry", ...run, from: null });
    flows.now += 6000;
    flows.wake();
    flows.end(second, { type: "released" });
    expect(flows.work()?.step).toBe("release");

    expect(flows.send({ type: "retry", ...run, from: null })?.verdict).toBe("wrong-state");
  });

  test("that was cancelled, a plain retry is refused too", () => {
    const flows = flowsOf0150().defineAs0150({ ...order, refund: cleanUp({ undo: "charge" }) });
    const run = flows.start();
    for (const update of [done(), done(), failed({ retry: false })]) flows.end(flows.tasks()[0], update);
    flows.send({ type: "cancel", ...run });
    expect(flows.send({ type: "retry", ...run, from: null })).toMatchObject({
      verdict: "wrong-state",
      state: "cancelled",
    });
  });
});

describe("[J109] a plain retry is accepted", () => {
  test("if the clean-up was skipped, or no step was done", () => {
    expect(acceptedFroms({ ...order, refund: cleanUp({ if: "charge" }) }, ["charge"])).toContain(null);
    expect(acceptedFroms({ ...order, alert: cleanUp() }, ["check"])).toContain(null);
  });

  test("by a log below semantics 11", () => {
    const flows = Object.assign(new Flows(), { semantics: logSemantics.rulesOf080 });
    const { run } = failedRun({ ...order, refund: cleanUp({ if: "charge" }) }, ["ship"], flows);
    expect(flows.send({ type: "retry", ...run, from: null })?.verdict).toBe("changed");
  });
});

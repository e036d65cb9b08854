/** What the console's dialog predicts for the retry of a run. */
import { expect, it } from "vitest";
import { planOfRetry } from "../../../console/views/jobs/retry-plan.ts";

const queue = "orders";
const definition = {
  charge: { queue, if: "reserve" },
  reserve: { queue, each: "list" },
  list: { queue },
  audit: { queue },
  refund: { queue, onFailure: true },
} as const;
const done = { state: "done", jobs: { open: 0, done: 1, failed: 0 } } as const;

it("names the steps that depend on the chosen step through others", () => {
  expect(planOfRetry({ definition, steps: {} }, "list").restarted).toEqual(["list", "reserve", "charge"]);
});

it.each([
  [{ state: "failed" }, [true, true, false]],
  [{ state: "pending" }, [false, false, false]],
  [{ state: "done", skipped: true }, [false, false, false]],
] as const)("[J104] after the clean-up step %o, the retries need force: %j", (refund, expected) => {
  const run = { definition, steps: { charge: done, refund } };
  expect([null, "list", "refund"].map((from) => planOfRetry(run, from).needsForce)).toEqual(expected);
});

it("[J31] names the unfinished steps that run besides the chosen one", () => {
  const run = {
    definition: { ...definition, release: { queue, onFailure: true } },
    steps: { list: done, reserve: done, charge: { state: "failed" }, audit: done, release: { state: "failed" } },
  } as const;
  expect(["audit", "refund"].map((from) => planOfRetry(run, from).continued)).toEqual([["charge"], ["release"]]);
});

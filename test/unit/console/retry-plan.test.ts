/** What the console's dialog predicts for the retry of a run. */
import { expect, it } from "vitest";
import { planOfRetry } from "../../../console/views/jobs/retry-plan.ts";

const queue = "orders";
const definition = {
  charge: { queue, if: "reserve" },
  reserve: { queue, each: "list" },
  list: { queue },
  audit: { queue },
  refund: { queue, onFailure: true, if: "charge" },
} as const;
const done = { state: "done", jobs: { open: 0, done: 1, failed: 0 } } as const;

it("names the steps that depend on the chosen step through others", () => {
  expect(planOfRetry({ definition, steps: {} }, "list").restarted).toEqual(["list", "reserve", "charge"]);
});

it.each([
  [{ state: "failed" }, ["charge"]],
  [{ state: "pending" }, []],
  [{ state: "done", skipped: true }, []],
] as const)("after the clean-up step %o, warns that %j may be undone", (refund, undone) => {
  expect(planOfRetry({ definition, steps: { charge: done, refund } }, null).undone).toEqual(undone);
});

/** Tells whether a run's clean-up has begun (SPEC J104). Deterministic (SPEC L3). */
import { isCleanUp } from "./definition.ts";
import type { OpenRun } from "./open-run.ts";

/** Even a clean-up that has failed or was cancelled may have undone something. One that only waits has not. */
export function hasCleanUpBegun(run: OpenRun): boolean {
  const withJobs = run.definitions.filter((step) => isCleanUp(step) && step.type === "jobs");
  const records = withJobs.map(({ name }) => run.step(name));
  return run.record.isCleanUpRepeated || records.some(({ state, skipped }) => state !== "pending" && !skipped);
}

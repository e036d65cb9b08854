/** What the workers and clients of this folder record, and what Synod stores at the end. `judge.ts` reads both. */
import type { JobJson, RunPageJson } from "../../../src/client/json-types.ts";

/** One call of a handler. Its fields come from the job's data, because a replaced job has lost its key. */
export interface Handler {
  readonly id: string;
  readonly token: number;
  readonly queue: string;
  readonly group?: string | undefined;
  readonly key?: string | undefined;
  readonly run?: string;
  readonly step?: string;
  /** The results of other steps that a step got. */
  readonly results?: Readonly<Record<string, unknown>>;
}

/** Times are in ms, by one clock that all processes share. */
export type Observation =
  | { readonly type: "started"; readonly handler: Handler; readonly at: number }
  // The handler has run until this time. If its process dies, the last of these times is its stop.
  | { readonly type: "ran"; readonly id: string; readonly token: number; readonly until: number }
  | { readonly type: "added"; readonly id: string; readonly queue: string; readonly key: string }
  // A client is about to cancel the job by force, which frees its place at once.
  | { readonly type: "forced"; readonly id: string; readonly at: number }
  // The only bulk deletion of the job's queue must delete it, or spare it.
  | { readonly type: "covered" | "spared"; readonly id: string }
  | { readonly type: "happened"; readonly what: Happening };

/** What the workload must have caused at least once. Otherwise a check may have had nothing to find. */
export const happenings = [
  "handler-told-to-stop",
  "attempt-timed-out",
  "running-job-cancelled",
  "job-cancelled-by-force",
  "running-job-replaced",
  "job-retried",
  "superseded-job-asked-to-retry",
  "jobs-retried-under-load",
  "jobs-deleted-under-load",
  "job-released-during-deletion",
  "run-failed-beside-a-step",
  "run-deadline-passed",
  "run-cancelled",
  "run-replaced",
  "run-retried",
  "step-finished-before-clean-up",
] as const;
export type Happening = (typeof happenings)[number];

export interface Stored {
  readonly jobs: readonly Pick<JobJson, "id" | "state" | "run" | "step" | "result" | "errors">[];
  readonly runs: readonly Pick<RunPageJson["runs"][number], "id" | "state" | "error">[];
}

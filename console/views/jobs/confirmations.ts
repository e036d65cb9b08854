/** Says what a change of jobs or runs has done. The response decides, because the page may be older than the job. Pure. */
import type { BulkChangeJson, JobChangedJson, JobStateJson, RunStateJson } from "../../../src/client/json-types.ts";
import { plural } from "../../state/format.ts";

export function cancellationText(noun: "job" | "run", state: JobStateJson | RunStateJson): string {
  if (state === "cancelled") return `The ${noun} is cancelled`;
  if (state === "cancelling") return "The job runs until its worker stops, and is then cancelled";
  return `Nothing was cancelled: the ${noun} ${state === "failed" ? "has" : "is"} ${state}`;
}

/** After a retry or a promotion. @param effect what holds if the job now waits without a delay. */
export function restartText({ state, readyAt }: JobChangedJson, effect: string): string {
  if (state !== "waiting") return `The job is ${state}`;
  return readyAt === undefined ? `The job ${effect}` : "The job waits, and keeps its delay";
}

export const leftOutOfRetry =
  "jobs of workflows, which need a retry of their run, and jobs whose key a later job has taken";

/** @param expected the number of jobs that were in the state before the retry. */
export function bulkRetryText({ jobs, finished }: BulkChangeJson, expected: number): string {
  if (!finished) return `The retry continues in the background. It leaves out ${leftOutOfRetry}`;
  const retried = jobs === 0 ? "No job was retried" : `${plural(jobs, "job")} will run again`;
  return jobs >= expected ? retried : `${retried}. A retry leaves out ${leftOutOfRetry}`;
}

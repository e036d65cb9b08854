/**
 * An attempt that a restart has interrupted (SPEC J93). It is stored as a refusal that uses no attempt, because all
 * released versions apply that report, so a rollback stays possible. A refusal also makes the queue back off (J28), and
 * `objects/handled-queues.ts` ends that. Pure.
 */
import type { AttemptReport } from "../../../src/store/jobs/queues/job-commands.ts";
import { jobErrorPhrases } from "../../../src/support/text/phrases.ts";

const message = jobErrorPhrases.interrupted;

/** Changes a release so that the job's history shows it. */
export const asInterruption = (report: AttemptReport): AttemptReport =>
  report.update.type === "released"
    ? { ...report, update: { type: "refused", message, counts: false, afterMs: null } }
    : report;

/** @param stored an error of a job, or the backoff of a queue. */
export const isInterruption = (stored: { readonly message: string } | null): boolean => stored?.message === message;

/**
 * Says for the audit log whether a write took effect (SPEC Z19). Pure.
 *
 * The store answers some refused writes with an ordinary result, such as the verdict `conflict` of a run, or the status
 * `lost` of a worker's report. Each has a revision too. So the kind of the outcome alone does not show an effect.
 */
import type { JobCommand, JobResult } from "../../../src/store/jobs/commands.ts";
import type { ChangedState, ReportStatus } from "../../../src/store/jobs/queues/job-commands.ts";
import type { Operation, Outcome } from "../../../src/store/shared/command.ts";

export interface AuditedOutcome {
  readonly outcome: string;
  readonly revision?: number;
}

export function auditedOutcome(operation: Operation, outcome: Outcome): AuditedOutcome {
  if (!("revision" in outcome) || isRefusal(operation, outcome)) return { outcome: "not-applied" };
  const isElse = outcome.type === "txn" && !outcome.succeeded;
  return { outcome: isElse ? "else-applied" : "applied", revision: outcome.revision };
}

function isRefusal(operation: Operation, outcome: Outcome): boolean {
  if (outcome.type === "permits") return outcome.retryAfterMs > 0;
  if (outcome.type === "restore") return outcome.result !== "ok";
  if (outcome.type === "jobs") return operation.type === "jobs" && isRefusedJob(operation.command, outcome.answer);
  return outcome.type === "refused";
}

/** A command for several jobs counts as applied if it has changed one of them. */
function isRefusedJob(command: JobCommand, answer: JobResult): boolean {
  switch (answer.type) {
    case "added":
      return answer.jobs.length > 0 && answer.jobs.every(({ created }) => !created);
    case "reported":
      return areAllRefused(answer.reports);
    case "exchanged":
      return answer.claimed.jobs.length === 0 && areAllRefused(answer.reported?.reports ?? []);
    case "changed":
      return hasMissedJob(command, answer.state);
    case "run":
      return answer.defined === undefined && answer.found?.verdict !== "changed";
    case "schedule":
      return !["created", "changed", "unchanged"].includes(answer.verdict);
    case "claimed":
    case "configured":
    case "bulk":
      return false;
  }
}

const areAllRefused = (reports: readonly ReportStatus[]): boolean =>
  reports.length > 0 && reports.every((status) => status === "lost" || status === "voided");

/** @param state that of the job after the command, or null if the job does not exist. */
function hasMissedJob(command: JobCommand, state: ChangedState | null): boolean {
  const { type } = command.type === "queue" ? command.command : command;
  if (type === "retry" || type === "promote") return state !== "waiting";
  if (type === "cancel" || type === "abort") return state === null || state === "done" || state === "dead";
  return false;
}

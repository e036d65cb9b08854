/**
 * Applies the commands of job queues. Used by the store's `operations.ts`, which has checked the command's id, deadline
 * and order. Must depend on the log only (SPEC L3).
 */
import { assertNever } from "../../support/assert.ts";
import type { ByteString, LeaseId, Revision } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Outcome, Refusal } from "../commands/command.ts";
import type { BatchContext, KeyChanges } from "../keys/key-changes.ts";
import { applyToSchedule } from "../schedules/schedules.ts";
import type { StoreTables } from "../tables.ts";
import type { Transaction } from "../transactions/transaction.ts";
import type { Chosen } from "../transactions/execute.ts";
import { settleParts } from "../workflows/progress.ts";
import { applyToRun } from "../workflows/runs.ts";
import { cancel, isValid, leaseEnded, report, retry } from "./attempts.ts";
import { Budget } from "./budget.ts";
import type { JobResult, JobCommand } from "./commands.ts";
import { applyToQueue, configure } from "./queue-operations.ts";
import { addJobs, claimJobs } from "./queues.ts";
import { readJob } from "./record.ts";
import type { JobRecord } from "./record.ts";
import { JobWork } from "./work.ts";

type Of<Type extends JobCommand["type"]> = Extract<JobCommand, { readonly type: Type }>;

/** Transactions of clients, which a worker may send with its result. */
export interface Transactions {
  choose(transaction: Transaction, context: BatchContext): Chosen | Extract<Outcome, { readonly type: "refused" }>;
  apply(chosen: Chosen, at: Revision, context: BatchContext): void;
}

/** J5: a retry of the run gives the part another job, so the writes of both would be applied. */
const isCancelledPart = (record: JobRecord | null): boolean => record?.cancelling === true && record.part !== null;

export class JobOperations {
  readonly #tables: StoreTables;
  readonly #changes: KeyChanges;
  readonly #transactions: Transactions;
  readonly #budget: Budget;

  constructor(tables: StoreTables, changes: KeyChanges, transactions: Transactions) {
    this.#tables = tables;
    this.#changes = changes;
    this.#transactions = transactions;
    this.#budget = new Budget(tables.limits.jobCommandKeys);
  }

  execute(command: JobCommand, context: BatchContext): Outcome {
    // Bounds the time to apply a batch.
    if (context.changes.length > limits.deletedKeys) return this.#refused("busy", context);
    const work = new JobWork(this.#tables, this.#changes, context, this.#budget.begin(context.slot));
    const writes = command.type === "report" ? this.#writesOf(work, command, context) : null;
    if (writes !== null && "type" in writes) return writes;
    const answer = this.#apply(work, command, context);
    if (answer === "queue-full") return this.#refused("jobs-full", context);
    if (answer === "busy") return this.#refused(answer, context);
    if (writes !== null) this.#transactions.apply(writes, work.at, context);
    settleParts(work);
    work.finish();
    return { type: "jobs", answer, revision: context.revision };
  }

  /** J3: the jobs of a worker that was silent wait again, or are dead. @returns their number. */
  leaseEnded(lease: LeaseId, context: BatchContext): number {
    const work = new JobWork(this.#tables, this.#changes, context, this.#budget.begin(context.slot));
    const jobs = leaseEnded(work, lease, this.#tables.leases);
    settleParts(work);
    work.finish();
    return jobs;
  }

  /** J1: true while the attempt with this token runs. @param job the key of its record. */
  isRunning(job: ByteString, token: Revision): boolean {
    const entry = this.#tables.keys.current(job);
    const record = entry === null ? null : readJob(entry.value);
    if (isCancelledPart(record)) return false;
    return record?.state === "running" && record.token === token;
  }

  /** J2: the writes of a job are applied with its result, so also once. @returns null if there is nothing to write. */
  #writesOf(
    work: JobWork,
    { reports, writes }: Of<"report">,
    context: BatchContext,
  ): ReturnType<Transactions["choose"]> | null {
    const [only] = reports;
    if (writes === undefined || only === undefined || !isValid(work, only)) return null;
    if (isCancelledPart(work.job(only.queue, only.job))) return this.#refused("attempt-lost", context);
    return this.#transactions.choose(writes, context);
  }

  #apply(work: JobWork, command: JobCommand, context: BatchContext): JobResult | "queue-full" | "busy" {
    const { leases } = this.#tables;
    switch (command.type) {
      case "add":
        return addJobs(work, command);
      case "claim":
        return claimJobs(work, command, leases, context);
      case "report":
        return report(work, command, leases, context);
      case "cancel":
        return cancel(work, command);
      case "retry":
        return retry(work, command);
      case "configure":
        return configure(work, command.queue, command.settings);
      case "queue":
        return applyToQueue(work, command.command);
      case "run":
        return applyToRun(work, command.command);
      case "schedule":
        return applyToSchedule(work, command.command);
      default:
        return assertNever(command, "job command");
    }
  }

  #refused(why: Refusal, { revision }: BatchContext): Extract<Outcome, { readonly type: "refused" }> {
    return { type: "refused", why, revision, compactedRevision: this.#tables.compaction.compacted };
  }
}

/**
 * Applies the commands of job queues, after the store has checked their id, deadline and order. Workers "claim" jobs
 * and "report" on their attempts. A "run" is one execution of a workflow. Must be deterministic (SPEC L3).
 */
import { assert, assertNever } from "../../support/assert.ts";
import type { ByteString, LeaseId, Revision } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Outcome, Refusal } from "../shared/command.ts";
import type { BatchContext, KeyChanges } from "../engine/key-changes.ts";
import { applyToSchedule } from "./schedules/schedules.ts";
import type { JobTables } from "./storage/tables.ts";
import type { Transaction } from "../shared/transaction.ts";
import type { ChosenBranch } from "../engine/transactions/execute.ts";
import { settleParts } from "./workflows/progress.ts";
import { applyToRun } from "./workflows/runs.ts";
import { keepForCleanUp } from "./workflows/stopping.ts";
import { cancel, isValid, leaseEnded, report } from "./queues/attempts.ts";
import { JobBudget } from "./storage/budget.ts";
import type { JobResult, JobCommand } from "./commands.ts";
import { applyToQueue, configure } from "./queues/queue-operations.ts";
import { addJobs, claimJobs, hasRoomFor } from "./queues/queues.ts";
import { addFollowUps, withKeyPassedOn } from "./queues/follow-ups.ts";
import { promote } from "./queues/promote.ts";
import { retry } from "./queues/retry.ts";
import { readJob, type JobRecord } from "./storage/record.ts";
import { JobWork } from "./queues/work.ts";
import type { ExchangeResult } from "./queues/job-commands.ts";

type Of<Type extends JobCommand["type"]> = Extract<JobCommand, { readonly type: Type }>;
type Single = Exclude<JobCommand, { readonly type: "exchange" }>;
type Refused = Extract<Outcome, { readonly type: "refused" }>;

const noQueues: ReadonlySet<string> = new Set();

/** Runs the transaction that a worker may send with its result. */
export interface Transactions {
  choose(transaction: Transaction, context: BatchContext): ChosenBranch | Refused;
  apply(chosen: ChosenBranch, at: Revision, context: BatchContext): void;
}

/** J5: true for a job that its run has cancelled. It must not write, as a retry of the run would repeat its writes. */
const isCancelledPart = (record: JobRecord | null): boolean => record?.cancelling === true && record.part !== null;

/** Who follows the changes of queues: the claims that a replica holds, or its pushes to handlers. */
export type QueueFollower = "claims" | "handlers" | "unsent";

export class JobOperations {
  readonly #tables: JobTables;
  readonly #changes: KeyChanges;
  readonly #transactions: Transactions;
  readonly #budget: JobBudget;
  readonly #changedQueues = new Map<QueueFollower, Set<string>>();

  constructor(tables: JobTables, changes: KeyChanges, transactions: Transactions) {
    this.#tables = tables;
    this.#changes = changes;
    this.#transactions = transactions;
    this.#budget = new JobBudget(tables.limits.jobCommandKeys);
  }

  execute(command: JobCommand, context: BatchContext): Outcome {
    // A batch that has changed many keys takes no more job commands. This bounds the time to apply it.
    if (context.changes.length > limits.store.deletedKeys) return this.#refused("busy", context);
    if (command.type === "exchange") return this.#exchange(command, context);
    const answer = this.#run(command, context);
    return answer.type === "refused" ? answer : { type: "jobs", answer, revision: context.revision };
  }

  /** J16: applies a report, and then a claim that sees its effects. Nothing is claimed if the report is refused. */
  #exchange(command: Of<"exchange">, context: BatchContext): Outcome {
    let reported: ExchangeResult["reported"] = null;
    if (command.report !== null) {
      const result = this.#run(command.report, context);
      if (result.type === "refused") return result;
      assert(result.type === "reported", "J16 a report has its result");
      reported = result;
    }
    this.#changes.settle();
    const work = this.#begin(context);
    const claimed = claimJobs(work, command.claim, this.#tables.leases, context, command.isHeld);
    this.#finish(work);
    return { type: "jobs", answer: { type: "exchanged", reported, claimed }, revision: context.revision };
  }

  #run(command: Single, context: BatchContext): JobResult | Refused {
    const work = this.#begin(context);
    const answer = this.#apply(work, command, context);
    if (answer === "queue-full") return this.#refused("jobs-full", context);
    if (answer === "busy") return this.#refused(answer, context);
    if (answer.type !== "refused") this.#finish(work);
    return answer;
  }

  #begin(context: BatchContext): JobWork {
    return new JobWork(this.#tables, this.#changes, context, this.#budget.begin(context.slot));
  }

  #finish(work: JobWork): void {
    settleParts(work);
    work.finish();
    for (const changed of this.#changedQueues.values()) for (const queue of work.queueNames) changed.add(queue);
  }

  /** The queues that commands have used since the follower's last call. Null: any queue may have changed. */
  takeChangedQueues(follower: QueueFollower): ReadonlySet<string> | null {
    const changed = this.#changedQueues.get(follower) ?? null;
    if (changed?.size !== 0) this.#changedQueues.set(follower, new Set());
    return changed?.size === 0 ? noQueues : changed;
  }

  /** J3: fails the attempts under an expired lease. Their jobs wait again, or are dead. @returns their number. */
  leaseEnded(lease: LeaseId, context: BatchContext): number {
    const work = this.#begin(context);
    const jobs = leaseEnded(work, lease);
    this.#finish(work);
    return jobs;
  }

  /** J1: true while the attempt with this fencing token runs. @param job the key of the job's record. */
  isRunning(job: ByteString, token: Revision): boolean {
    const value = this.#tables.jobRows.value(job);
    const record = value === null ? null : readJob(value);
    if (isCancelledPart(record) || this.#tables.restores.isOutdated(token)) return false;
    return record?.state === "running" && record.token === token && record.voidedBy === null;
  }

  /** J2: writes and follow-up jobs are applied once, together with the result. All checks precede the first change. */
  #report(work: JobWork, command: Of<"report">, context: BatchContext): JobResult | Refused | "queue-full" {
    const { leases } = this.#tables;
    const { reports, writes } = command;
    const [only] = reports;
    const hasEffects = (writes ?? command.adds) !== undefined && only !== undefined && isValid(work, only);
    if (!hasEffects) return report(work, command, leases, context);
    if (isCancelledPart(work.job(only.queue, only.job))) {
      const isKept = keepForCleanUp(work, only);
      return isKept ? { type: "reported", reports: ["lost"] } : this.#refused("attempt-lost", context);
    }
    const adds = command.adds?.map((add) => withKeyPassedOn(work, only, add));
    if (adds?.every((add) => hasRoomFor(work, add)) === false) return "queue-full";
    const chosen = writes === undefined ? null : this.#transactions.choose(writes, context);
    if (chosen !== null && "type" in chosen) return chosen;
    const added = adds?.flatMap((add) => addFollowUps(work, add));
    const answer = report(work, command, leases, context);
    if (chosen !== null) this.#transactions.apply(chosen, work.at, context);
    return added === undefined || answer.type !== "reported" ? answer : { ...answer, added };
  }

  #apply(work: JobWork, command: Single, context: BatchContext): JobResult | Refused | "queue-full" | "busy" {
    const { leases } = this.#tables;
    switch (command.type) {
      case "add":
        return addJobs(work, command);
      case "claim":
        return claimJobs(work, command, leases, context);
      case "report":
        return this.#report(work, command, context);
      case "cancel":
      case "retry":
        // J36: a deleted job whose attempt still runs counts as missing. Only a forced cancel (`abort`) reaches it.
        if (hidesDeletedJobs(work) && work.job(command.queue, command.job)?.voidedBy === "deletion")
          return { type: "changed", state: null };
        return command.type === "cancel" ? cancel(work, command) : retry(work, command);
      case "promote":
        return promote(work, command);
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

  #refused(why: Refusal, { revision }: BatchContext): Refused {
    return { type: "refused", why, revision, compactedRevision: this.#tables.compaction.compacted };
  }
}

// --- logs from before 0.4.0, which must replay as they did then ---

/** Before 0.4.0, a cancel or retry did not check whether its job was being deleted. */
const hidesDeletedJobs = (work: JobWork): boolean => work.hasRulesOf040;

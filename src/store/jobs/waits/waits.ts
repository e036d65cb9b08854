/** Answers why a queue, some of its jobs, or the open steps of some runs wait (SPEC J50). Reads only. */
import { limits } from "../../../support/limits.ts";
import { asBytes } from "../../../support/bytes.ts";
import type { ByteString } from "../../../support/brand.ts";
import { logSemantics } from "../../shared/semantics.ts";
import { jobId } from "../storage/keys.ts";
import { isStopping } from "../storage/record.ts";
import type { JobTables } from "../storage/tables.ts";
import { readSteps, type JobStep, type StepDefinition } from "../workflows/definition.ts";
import { pinnedKey, runId, runKey, stepKey, type RunName } from "../workflows/keys.ts";
import { runForm, stepForm, type StepRecord } from "../workflows/record.ts";
import { QueueWaits } from "./queue-waits.ts";
import { timeText, type Wait, type WaitsWanted } from "./wait.ts";

/** @returns the waits of each name: at most one for a job, and one for each open step of a run. */
export function findWaits(tables: JobTables, { of, owner, names }: WaitsWanted, now: number): readonly Wait[][] {
  if (lacksClaimableAtInOlderLog(tables)) return [];
  if (of === "runs") {
    const runs = new RunWaits(tables, now);
    return names.map((run) => runs.ofRun({ workflow: owner, run }));
  }
  const queue = new QueueWaits(tables, owner, now);
  const waits = of === "queue" ? [queue.ofQueue()] : names.map((job) => queue.ofJob(job));
  return waits.map((wait) => (wait === null ? [] : [wait]));
}

class RunWaits {
  readonly #tables: JobTables;
  readonly #now: number;
  readonly #queues = new Map<string, QueueWaits>();
  /** The reads that are left. Further runs get no reason. */
  #left: number = limits.jobs.waitReads;

  constructor(tables: JobTables, now: number) {
    this.#tables = tables;
    this.#now = now;
  }

  ofRun(name: RunName): Wait[] {
    const run = this.#left > 0 ? this.#read(runKey(name), runForm.read) : null;
    if (run?.state !== "running") return [];
    if (run.stopping > 0 || run.follows.length > 0) {
      const whose = run.stopping > 0 ? "its cancelled jobs" : "the jobs of the run that it replaces";
      const which = run.stopping > 0 ? "" : `, including any clean-up: see ${run.follows.join(", ")}`;
      return [{ reason: "stopping", message: `The run waits until ${whose} have stopped${which}.` }];
    }
    return (this.#read(pinnedKey(name), readSteps) ?? []).flatMap((step) => {
      const record = this.#read(stepKey(name, step.name), stepForm.read);
      const wait = record?.state === "running" ? this.#ofStep(name, step, record) : null;
      return wait === null ? [] : [{ ...wait, step: step.name }];
    });
  }

  #read<Of>(key: ByteString, as: (value: Uint8Array) => Of): Of | null {
    this.#left -= 1;
    const value = this.#tables.jobRows.value(key);
    return value === null ? null : as(asBytes(value));
  }

  #ofStep(run: RunName, step: StepDefinition, { wakeAt }: StepRecord): Wait | null {
    this.#left -= limits.jobs.waitJobsOfStep;
    if (step.type === "jobs") return this.#ofJobs(run, step);
    const [until, untilText] = wakeAt === null ? [{}, ""] : [{ until: wakeAt }, ` until ${timeText(wakeAt)}`];
    if (step.type !== "event") return { reason: "timer", ...until, message: `The run sleeps${untilText}.` };
    const { event } = step;
    return { reason: "event", event, ...until, message: `The run waits for the event ${event}${untilText}.` };
  }

  /** The wait of the step's first waiting job. Jobs start in their order, so one that has failed is among the first. */
  #ofJobs(run: RunName, { name: step, queue }: JobStep): Wait | null {
    const waits = this.#queues.getOrInsertComputed(queue, () => new QueueWaits(this.#tables, queue, this.#now));
    const limit = limits.jobs.waitJobsOfStep;
    const open = this.#tables.jobOrder.page(runId(run), "openParts", { group: step, after: null, limit });
    for (const { name } of open) {
      const wait = waits.ofJob(name);
      if (wait !== null) return { job: jobId(queue, name), ...wait };
    }
    const [first] = open;
    const record = first === undefined ? null : waits.record(first.name);
    if (first === undefined || record === null) return null;
    const job = jobId(queue, first.name);
    return isStopping(record)
      ? { reason: "stopping", queue, job, message: `The attempt at the job ${job} was told to stop, and still runs.` }
      : { reason: "running", queue, job, message: `Attempt ${record.attempts} at the job ${job} is running.` };
  }
}

// --- logs from before 0.4.0 ---

/** Before 0.4.0, a queue did not store since when a job could start. The reasons of its waits need that time. */
const lacksClaimableAtInOlderLog = ({ semantics }: JobTables): boolean => semantics.newest < logSemantics.jobRulesOf040;

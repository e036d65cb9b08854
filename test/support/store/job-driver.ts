/** Builds the commands of job queues, and reads the records of jobs. */
import type { Command, Operation } from "../../../src/store/shared/command.ts";
import { oldestSemantics, SEMANTICS } from "../../../src/store/shared/semantics.ts";
import type { JobResult, JobCommand } from "../../../src/store/jobs/commands.ts";
import { recordKey, stateKey } from "../../../src/store/jobs/storage/keys.ts";
import { defaultSettings, readJob, readQueue } from "../../../src/store/jobs/storage/record.ts";
import type { BulkChange, JobRecord, QueueSettings, QueueState } from "../../../src/store/jobs/storage/record.ts";
import { newQueue } from "../../../src/store/jobs/storage/record.ts";
import { Driver, type CommandParts } from "./driver.ts";
import type { NewJob, AttemptReport, AttemptUpdate } from "../../../src/store/jobs/queues/job-commands.ts";

export type NewParts = Partial<Omit<NewJob, "data">> & { readonly data?: unknown };

export const newJob = ({ data = null, ...parts }: NewParts = {}): NewJob => ({
  ...{ data: JSON.stringify(data), key: null, group: "", priority: 5, delayMs: 0, attemptsMax: 0 },
  ...parts,
});

type Answer<Type extends JobResult["type"]> = Extract<JobResult, { readonly type: Type }>;

/** Commands of all drivers: after a snapshot another one goes on with the same store. */
let commands = 0;

export class Jobs extends Driver {
  queue: string = "encode";
  override semantics: number = SEMANTICS;

  /** Applies commands below semantics 4, until `upgrade` is called. Must be called before the first command. */
  beforeUpgrade(): this {
    this.semantics = oldestSemantics;
    return this;
  }

  /** Records the current semantics in an empty batch, as a leader does. */
  upgrade(semantics: number = SEMANTICS): this {
    this.semantics = semantics;
    this.apply();
    return this;
  }

  override command(operation: Operation, parts: CommandParts = {}): Command {
    return super.command(operation, { id: `jobs-${(commands += 1)}`, ...parts });
  }

  answer<Type extends JobResult["type"]>(command: JobCommand, type: Type, parts: CommandParts = {}): Answer<Type> {
    const outcome = this.one({ type: "jobs", command }, parts);
    if (outcome.type !== "jobs" || outcome.answer.type !== type) throw new Error(JSON.stringify(outcome));
    return outcome.answer as Answer<Type>;
  }

  /** @returns the names of the jobs. */
  add(...jobs: readonly NewParts[]): readonly string[] {
    return this.answer({ type: "add", queue: this.queue, jobs: jobs.map(newJob) }, "added").jobs.map(({ job }) => job);
  }

  claim(max = 1, leaseGroup: string | null = null): Answer<"claimed"> {
    return this.answer({ type: "claim", queue: this.queue, max, worker: "w", leaseGroup }, "claimed");
  }

  /** The data of the claimed jobs. */
  taken(max = 1): readonly unknown[] {
    return this.claim(max).jobs.map((job) => JSON.parse(this.job(job).data ?? "null") as unknown);
  }

  report(job: string, token: number, update: AttemptUpdate): string {
    const reports: readonly AttemptReport[] = [{ queue: this.queue, job, token, update }];
    return this.answer({ type: "report", reports }, "reported").reports[0] ?? "";
  }

  change(type: "cancel" | "retry" | "promote", job: string): string | null {
    return this.answer({ type, queue: this.queue, job }, "changed").state;
  }

  set(settings: Partial<QueueSettings>): void {
    this.answer({ type: "configure", queue: this.queue, settings: { ...defaultSettings, ...settings } }, "configured");
  }

  update(changes: Partial<QueueSettings>): QueueSettings | undefined {
    return this.answer({ type: "queue", command: { type: "update", queue: this.queue, changes } }, "configured")
      .settings;
  }

  bulk(
    action: BulkChange["action"],
    state: BulkChange["state"],
  ): { readonly jobs: number; readonly finished: boolean } {
    return this.answer({ type: "queue", command: { type: "bulk", queue: this.queue, action, state } }, "bulk");
  }

  abort(job: string): string | null {
    return this.answer({ type: "queue", command: { type: "abort", queue: this.queue, job } }, "changed").state;
  }

  /** Fires the timers of queues while they are due, as a replica would. @returns the number of commands. */
  tend(): number {
    for (let commands = 0; commands < 1000; commands += 1) {
      if (this.store.firstTimer("queueTimers") > this.now) return commands;
      this.answer({ type: "queue", command: { type: "tend" } }, "changed");
    }
    throw new Error("a timer stays due");
  }

  /** The ms until a claim is worth a command, or null. */
  get claimableIn(): number | null {
    return this.store.claimable(this.queue, this.now).inMs;
  }

  /** @returns null if the queue has deleted the job. */
  find(name: string): JobRecord | null {
    const entry = this.store.get(recordKey(this.queue, name));
    return entry === null ? null : readJob(entry.value);
  }

  job(name: string): JobRecord {
    const found = this.find(name);
    if (found === null) throw new Error(`no job ${name}`);
    return found;
  }

  get state(): QueueState {
    const entry = this.store.get(stateKey(this.queue));
    return entry === null ? newQueue : readQueue(entry.value);
  }

  /** All workers are silent until their attempts have ended. */
  expireAfterLease(): void {
    this.now += 2 * defaultSettings.leaseMs;
    this.expire();
    this.tend();
  }

  /** Ends every lease whose time is over, as a replica would. */
  expire(): void {
    for (const { id, renewal } of this.store.leases("", 1000)) this.one({ type: "expire", lease: id, renewal });
  }
}

export const beat: AttemptUpdate = { type: "beat", progress: null, checkpoint: null };
export const done = (result: unknown = null): AttemptUpdate => ({ type: "done", result: JSON.stringify(result) });
export const failed = (parts: Partial<Extract<AttemptUpdate, { readonly type: "failed" }>> = {}): AttemptUpdate => ({
  ...{ type: "failed", message: "no", retry: true, afterMs: null },
  ...parts,
});
export const released: AttemptUpdate = { type: "released" };

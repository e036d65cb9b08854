/**
 * Every state of every job, obtained by applying the chosen log to a new store. The store only provides the history.
 * The checkers verify it against the rules and against the responses to clients.
 */
import { decodeBatch } from "../../../src/store/commands/batch-codec.ts";
import { startOf } from "../../../src/store/engine/history/events.ts";
import { jobId, partsOf, recordKey, settingsKey, stateKey } from "../../../src/store/jobs/storage/keys.ts";
import { noCounts } from "../../../src/store/jobs/queues/throughput.ts";
import {
  readJob,
  readQueue,
  readSettings,
  type Counts,
  type JobRecord,
} from "../../../src/store/jobs/storage/record.ts";
import { JobRows, type JobRow } from "../../../src/store/jobs/storage/rows.ts";
import { scheduleCodec, scheduleKey } from "../../../src/store/jobs/schedules/record.ts";
import { logSemantics } from "../../../src/store/shared/semantics.ts";
import type { StoreLimits } from "../../../src/store/shared/store-limits.ts";
import { Store } from "../../../src/store/store.ts";
import { runKey } from "../../../src/store/jobs/workflows/keys.ts";
import { runForm, type RunRecord } from "../../../src/store/jobs/workflows/record.ts";
import { slot, type ByteString } from "../../../src/support/brand.ts";
import { textOf, utf8 } from "../../../src/support/bytes.ts";
import { NodeSql } from "../../support/node-sql.ts";
import { violated } from "../violated.ts";
import type { ChosenLog } from "../checkers/chosen-log.ts";

export interface Version extends JobRecord {
  readonly id: string;
  readonly queue: string;
  readonly revision: number;
  readonly logTime: number;
  /** The true time at which the change was chosen. */
  readonly chosenAt: number;
  /** The queue `limited` had its `laterLimits` before the batch of this change. */
  readonly hasLaterLimits: boolean;
  /** The end of the pause that the queue `pushed` had before the batch of this change, or 0. */
  readonly backoffUntil: number;
  /** The batch of this change had semantics 11. */
  readonly hasRulesOf0150: boolean;
}

interface Deletion extends Pick<Version, "logTime" | "hasRulesOf0150"> {
  /** The revisions before and after the batch. */
  readonly after: number;
  readonly revision: number;
}

const everyKey = {
  range: { key: "a" as ByteString, end: "\u00ff" as ByteString },
  puts: true,
  deletes: false,
  previous: false,
};
const unbounded = { events: 1e6, bytes: 1e9, changes: 1e6 };

/** Rows have no history, and one batch may change a job several times. So each change is taken as it is made. */
function rowsWrittenBy(apply: () => unknown, onDelete: (key: ByteString) => void): JobRow[] {
  const written: JobRow[] = [];
  const set = Reflect.get(JobRows.prototype, "set");
  JobRows.prototype.set = function (key, before, after) {
    if (after === null) onDelete(key);
    else written.push(after);
    set.call(this, key, before, after);
  };
  try {
    apply();
  } finally {
    JobRows.prototype.set = set;
  }
  return written;
}

export class JobHistory {
  /** In the order of the log. */
  readonly versions: Version[] = [];
  readonly jobs: ReadonlyMap<string, readonly Version[]>;
  /** For each deleted job: the batch that deleted it. The job's last version is the one before. */
  readonly deletions = new Map<string, Deletion>();
  /** The revisions at which the settings of the queue `limited` were written, and whether they pause it. */
  readonly settings: { readonly revision: number; readonly paused: boolean }[] = [];
  /** Writes of clients' keys. */
  readonly writes: { readonly key: string; readonly value: string; readonly revision: number }[] = [];
  /** The last record of each run, by id, and the revisions at which it started or was retried. */
  readonly runs = new Map<string, RunRecord & { readonly starts: readonly number[] }>();
  /** The runs that have had each key, in order. */
  readonly keyed = new Map<string, readonly string[]>();
  /** When the schedule `tick` was paused and resumed, in log time. */
  readonly pauses: { readonly from: number; to: number }[] = [];
  /** The counters of each queue at the end. */
  readonly totals = new Map<string, Counts>();
  readonly digest: string;

  constructor(chosen: ChosenLog, limits: Partial<StoreLimits>) {
    const sql = new NodeSql();
    const store = new Store(sql, { limits });
    for (let at = 1; at <= chosen.slots; at += 1) {
      const encoded = chosen.at(at) ?? violated("L1", `slot ${at} was never chosen, but a later one was`);
      const batch = decodeBatch(encoded);
      if ("type" in batch) violated("L4", `slot ${at} cannot be read: ${batch.type}`);
      const after = store.revision;
      const from = startOf(after + 1);
      const settings = store.get(settingsKey("limited"));
      const hasLaterLimits = settings !== null && readSettings(settings.value).rate !== null;
      const backoffUntil = store.queue("pushed").state.pushBackoff?.until ?? 0;
      const deleted: ByteString[] = [];
      const records = rowsWrittenBy(
        () => store.apply(slot(at), encoded, batch),
        (key) => deleted.push(key),
      );
      const ofBatch = { logTime: store.logTime, hasRulesOf0150: store.provenSemantics >= logSemantics.rulesOf0150 };
      const found = store.events({ ...everyKey, from }, unbounded);
      if (found.type !== "events") violated("N1", `the changes of slot ${at} cannot be read`);
      for (const { entry } of found.events) {
        const { key, value, modRevision: revision } = entry;
        if (key.startsWith("k")) this.writes.push({ key: key.slice(1), value: textOf(value) ?? "", revision });
        records.push({ key, mod: revision, value: textOf(value) ?? "" });
      }
      for (const { key, mod: revision, value } of records.toSorted((a, b) => a.mod - b.mod)) {
        const { queue = "", rest = "" } = partsOf(key) ?? {};
        if (key === runKey({ workflow: queue, run: rest }))
          this.#addRun(jobId(queue, rest), runForm.read(utf8(value)), revision);
        if (key === scheduleKey("tick")) this.#addPause(scheduleCodec.read(utf8(value)).paused, store.logTime);
        if (key === settingsKey("limited")) this.settings.push({ revision, paused: readSettings(value).paused });
        if (key !== recordKey(queue, rest)) continue;
        const when = { ...ofBatch, revision, chosenAt: chosen.chosenAt(at), hasLaterLimits };
        this.versions.push({ ...readJob(value), id: jobId(queue, rest), queue, ...when, backoffUntil });
      }
      for (const parts of deleted.map(partsOf)) {
        if (parts?.kind === "job")
          this.deletions.set(jobId(parts.queue, parts.rest), { ...ofBatch, after, revision: store.revision });
      }
    }
    this.jobs = Map.groupBy(this.versions, ({ id }) => id);
    for (const { queue } of this.versions)
      this.totals.set(queue, readQueue(store.get(stateKey(queue))?.value ?? "{}").throughput?.total ?? noCounts);
    this.digest = store.digest();
    sql.close();
  }

  #addRun(id: string, record: RunRecord, revision: number): void {
    const { state, key, starts = [] } = this.runs.get(id) ?? {};
    if (state === undefined && record.key !== null)
      this.keyed.set(record.key, [...(this.keyed.get(record.key) ?? []), id]);
    if (state !== undefined && key !== record.key && state !== "cancelled")
      violated("J33", `${id} lost its key while ${state}`);
    this.runs.set(id, { ...record, starts: state === "running" ? starts : [...starts, revision] });
  }

  #addPause(isPaused: boolean, logTime: number): void {
    const last = this.pauses.at(-1);
    if (last?.to === Infinity && !isPaused) last.to = logTime;
    else if (last?.to !== Infinity && isPaused) this.pauses.push({ from: logTime, to: Infinity });
  }

  /** The job at a revision; by default at the end. */
  at(id: string, revision = Infinity): Version | undefined {
    return this.jobs.get(id)?.findLast((one) => one.revision <= revision);
  }

  isValid(id: string, token: number, revision: number): boolean {
    const job = this.at(id, revision);
    if (job?.state !== "running" || job.token !== token) return false;
    // One command can end an overdue attempt and delete its job, which leaves no version.
    const { logTime = 0, revision: deletedBy = Infinity } = this.deletions.get(id) ?? {};
    const isOverdue = job.deadline > 0 && job.deadline <= logTime;
    return !(isOverdue && job === this.at(id) && revision >= deletedBy);
  }
}

/**
 * The stored form of jobs, queues and groups: JSON without fields that have their default value, so that new fields
 * need no migration. A group is the jobs of a queue that share limits. Log time comes from the timestamps of the log.
 */
import { assert } from "../../../support/assert.ts";
import type { Revision } from "../../../support/brand.ts";
import { textOf, utf8, type BytesOrText } from "../../../support/bytes.ts";
import { limits } from "../../../support/limits.ts";
import { jobErrorPhrases } from "../../../support/text/phrases.ts";

export const endedStates = ["done", "dead", "cancelled"] as const;
export const jobStates = ["waiting", "running", ...endedStates] as const;
export type JobState = (typeof jobStates)[number];
type EndedState = (typeof endedStates)[number];

export const isEnded = (state: JobState): state is EndedState => state !== "waiting" && state !== "running";

/** How long a queue keeps an ended job. */
export const keptMs = {
  done: limits.jobs.endedJobsMs,
  dead: limits.jobs.deadJobsMs,
  cancelled: limits.jobs.endedJobsMs,
} as const;

/** Why an attempt ended without a result. */
export interface JobError {
  readonly attempt: number;
  /** Log time, in ms. */
  readonly at: number;
  readonly message: string;
  /** Set if the message is stored apart (`large-fields.ts`). `message` is empty then. */
  readonly apart?: { readonly id: number; readonly bytes: number };
  /** J60: the attempt's worker, its start in log time, and the id of its stack (`stackKey`). From semantics 7 on. */
  readonly worker?: string;
  readonly startedAt?: number;
  readonly stack?: string;
}

/** J93: an attempt that has ended without a result or an error, and does not count. Times are log times, in ms. */
export interface UncountedAttempt extends Pick<JobError, "attempt" | "at" | "worker" | "startedAt"> {
  readonly reason: "released" | "snoozed";
}

/** The position of a job in a run of a workflow. */
export interface PartOfRun {
  readonly run: string;
  readonly step: string;
  readonly index: number;
}

export interface JobRecord {
  readonly state: JobState;
  /** JSON text. Null: it is stored under the job's data key. */
  readonly data: string | null;
  readonly dataBytes: number;
  /** The deduplication key that the client chose, or null. */
  readonly key: string | null;
  /** J38: the key that a later job has taken from this one, or null. Always null below semantics 7. */
  readonly lostKey: string | null;
  /** J38: the earlier job with the same key that still runs, and that this job must wait for. Null: there is none. */
  readonly waitsFor: string | null;
  /** J39: the id of the job that a schedule has delayed until this running one has stopped, or null. */
  readonly replacedBy: string | null;
  /** J92: a schedule has delayed this job's first attempt until another job has stopped. From semantics 8 on. */
  readonly isReplacement: boolean;
  readonly group: string;
  /** Jobs with a higher priority start first. */
  readonly priority: number;
  /** Log times, in ms. `readyAt` 0: at once. `endedAt` 0: not ended. */
  readonly createdAt: number;
  readonly readyAt: number;
  readonly endedAt: number;
  /** The attempts that count for the limit. Attempts that a worker has released or snoozed do not. */
  readonly attempts: number;
  /** The limit of attempts. 0: the queue's setting applies. */
  readonly attemptsMax: number;
  /** The fencing token: the revision at which a worker last claimed the job. Reports must name it. 0: none counts. */
  readonly token: number;
  readonly worker: string | null;
  /** J60: the log time at which the last attempt began. 0 once it has failed or was released, and below semantics 7. */
  readonly startedAt: number;
  /** JSON texts from the worker, or null. The next attempt gets the checkpoint. */
  readonly checkpoint: string | null;
  readonly result: string | null;
  /** The sizes of `checkpoint` and `result` if they are stored apart (`large-fields.ts`) and null here. Otherwise 0. */
  readonly checkpointBytes: number;
  readonly resultBytes: number;
  readonly progress: number | null;
  readonly errors: readonly JobError[];
  /** Oldest first. From semantics 9 on. */
  readonly uncounted: readonly UncountedAttempt[];
  /** J85: the last attempt has ended with a snooze, so `errors` are those of earlier attempts. */
  readonly snoozed: boolean;
  /** A client cancelled the job while it was running. */
  readonly cancelling: boolean;
  /** Why the running attempt was told to stop, if its result no longer counts. A deleted job is also `cancelling`. */
  readonly voidedBy: "timeout" | "deletion" | null;
  /** The log time at which the running attempt is told to stop. If it was told already: when it is ended. 0: never. */
  readonly deadline: number;
  /** A hash of the writes and follow-up jobs that were applied with the result. Empty if there were none. */
  readonly effects: string;
  /** The revision at which the push URL refused the job (`push-backoff.ts`). 0: its last response was no refusal. */
  readonly refusedAt: number;
  /** True if the refusal at `refusedAt` used up an attempt, as status 503 does and 401 does not. */
  readonly refusalCounted: boolean;
  /** The revision of the last retry by a client, or of the last change of state during a bulk change. 0: neither. */
  readonly movedAt: number;
  readonly part: PartOfRun | null;
}

const newJob: JobRecord = {
  state: "waiting",
  data: null,
  dataBytes: 0,
  key: null,
  lostKey: null,
  waitsFor: null,
  replacedBy: null,
  isReplacement: false,
  group: "",
  priority: limits.jobs.jobPriority,
  createdAt: 0,
  readyAt: 0,
  endedAt: 0,
  attempts: 0,
  attemptsMax: 0,
  token: 0,
  worker: null,
  startedAt: 0,
  checkpoint: null,
  result: null,
  checkpointBytes: 0,
  resultBytes: 0,
  progress: null,
  errors: [],
  snoozed: false,
  cancelling: false,
  voidedBy: null,
  deadline: 0,
  effects: "",
  refusedAt: 0,
  refusalCounted: false,
  movedAt: 0,
  part: null,
  // Last, because semantics 8 store it there if a restored backup has it. Replicas must store equal bytes (L3).
  uncounted: [],
};

/** True if a worker has ever claimed the job. `attempts` alone misses attempts that the worker gave back. */
export const hasStarted = ({ attempts, token }: JobRecord): boolean => attempts > 0 || token !== 0;

/** J36: the running attempt was told to stop. */
export const isStopping = ({ cancelling, voidedBy }: JobRecord): boolean => cancelling || voidedBy !== null;

/**
 * J112: true if the job belongs to a step, and its last attempt has failed as the library reports an invalid call. The
 * error alone does not show that, because a handler may pass on any text.
 */
export const isInvalidCall = ({ part }: JobRecord, error: string, pauseMs: number): boolean =>
  part !== null && pauseMs === limits.jobs.invalidCallSeconds * 1000 && error.startsWith(jobErrorPhrases.invalidCall);

/** The log time from which a waiting job is ready. */
export const waitsSince = ({ createdAt, readyAt }: JobRecord): number => Math.max(createdAt, readyAt);

/** At most `jobs` start in any period of `perMs`. */
export interface StartRate {
  readonly jobs: number;
  readonly perMs: number;
}

/** The times of recent job starts, for rate limits. The oldest come first. */
export type Starts = readonly (readonly [at: number, count: number])[];

/** The pause after a failure grows from `delayMs` by `factor` up to `maxMs`, and is shortened by up to the share `jitter`. */
export interface Backoff {
  readonly delayMs: number;
  readonly factor: number;
  readonly maxMs: number;
  readonly jitter: number;
}

export interface Push {
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  /** Each of them signs every push (SPEC J47). Absent: pushes are not signed. */
  readonly secrets?: readonly string[];
  /** Only a response that is marked as an outcome can end a job (SPEC J75). Absent: the first such response sets it. */
  readonly strict?: boolean;
}

export interface QueueSettings {
  /** How long a worker may go without a report before its attempt fails. */
  readonly leaseMs: number;
  /** The attempts after which a job is dead. */
  readonly attempts: number;
  /** How many jobs may run at the same time. Null: any number. 0 pauses the queue. */
  readonly concurrency: number | null;
  /** The number of jobs of one group that may run at the same time. Null: any number. */
  readonly perGroup: number | null;
  /** If true and `perGroup` is 1, a job that waits for its next attempt blocks the later jobs of its group. */
  readonly ordered: boolean;
  /** A job that has waited longer for its first attempt is not started. */
  readonly startWithinMs: number;
  readonly push: Push | null;
  readonly paused: boolean;
  readonly rate: StartRate | null;
  readonly ratePerGroup: StartRate | null;
  readonly backoff: Backoff;
  /** How long an attempt may run. Null: as long as its worker reports. */
  readonly timeoutMs: number | null;
  /** The settings that the queue's handler had declared when they were last written (SPEC J45). Null: there was none. */
  readonly declared: Partial<QueueSettings> | null;
}

export const defaultSettings: QueueSettings = {
  leaseMs: limits.jobs.jobLeaseSeconds * 1000,
  attempts: limits.jobs.jobAttempts,
  concurrency: null,
  perGroup: null,
  ordered: true,
  startWithinMs: limits.jobs.startWithinSeconds * 1000,
  push: null,
  paused: false,
  rate: null,
  ratePerGroup: null,
  backoff: { delayMs: limits.jobs.retryFirstMs, factor: 2, maxMs: limits.jobs.retryMostMs, jitter: 0.5 },
  timeoutMs: null,
  declared: null,
};

/** The state of a group of jobs, or of all jobs without a group. */
export interface GroupState {
  readonly running: number;
  /** The group's position among the groups that may start a job. Null: it has no ready job, or is blocked. */
  readonly rank: number | null;
  /** True if the group has ready jobs, but is at its limit. From semantics 4 on, `aside` is used instead. */
  readonly parked: boolean;
  /**
   * The list of a group that cannot start a job. `limited`: by `perGroup`, ranked by its running jobs. `resting`: by its
   * rate, ranked by the start that blocks it. `idle`: it has no ready job, ranked by its last start.
   */
  readonly aside: "limited" | "resting" | "idle" | null;
  readonly asideRank: number;
  readonly starts: Starts;
  /** The job that blocks this ordered group while it waits for its next attempt, or null. */
  readonly retry: string | null;
  /** The age (`ageOf`) of the group's oldest ready job, or null. */
  readonly oldest: number | null;
}

export const newGroup: GroupState = {
  running: 0,
  rank: null,
  parked: false,
  aside: null,
  asideRank: 0,
  starts: [],
  retry: null,
  oldest: null,
};

/** True if the group has no state to keep, so that its record can be deleted. */
export const isUnused = ({ running, rank, parked, aside, retry }: GroupState): boolean =>
  running === 0 && rank === null && !parked && aside === null && retry === null;

/** An unfinished change of all jobs that were in a state at the revision and log time of its command. */
export interface BulkChange {
  readonly action: "retry" | "delete";
  readonly state: JobState | "all";
  readonly revision: Revision;
  readonly at: number;
  /** The last job that was looked at. */
  readonly after: { readonly rank: number; readonly name: string } | null;
  /** The number of jobs that a retry has reached so far. Absent if it began below semantics 7. */
  readonly retried?: number;
}

/** The state of a queue whose push URL refuses requests. */
interface PushBackoff {
  /** The log time of the next request. */
  readonly until: number;
  /** The length of the last pause, and the message of the last refusal. */
  readonly pauseMs: number;
  readonly message: string;
  /** Where the search for the next job to try continues among the waiting jobs. Absent: at the first job. */
  readonly probedTo?: readonly (string | number)[];
}

/** Numbers of added, done and dead jobs, and of failed attempts. */
export type Counts = Readonly<Record<"added" | "done" | "dead" | "failed", number>>;

export interface Throughput {
  readonly total: Counts;
  /** The recent periods that had an event, oldest first. A period's number is its log time divided by its length. */
  readonly periods: readonly (readonly [number: number, added: number, done: number, dead: number, failed: number])[];
}

export interface QueueState {
  /** The counter of the round robin among groups. A group that starts a job gets its value, and so goes to the back. */
  readonly turn: number;
  readonly claims: number;
  /** J51: since this log time a job could start, and no attempt has begun or ended. 0: none can, or unknown. */
  readonly claimableAt: number;
  /** The last delayed job that was made ready, with its time. All earlier delayed jobs are ready, too. */
  readonly movedTo: readonly [readyAt: number, job: string];
  /** Jobs by state. Delayed ones count as waiting. */
  readonly waiting: number;
  readonly running: number;
  readonly done: number;
  readonly dead: number;
  readonly cancelled: number;
  readonly ungrouped: GroupState;
  /** The log time from which a job can be pushed, or null. */
  readonly pushAt: number | null;
  /** The value of the setting `perGroup` when the groups with `parked` were last checked. */
  readonly perGroup: number | null;
  /** The size of the data of waiting, running and dead jobs. Jobs that are still stored as keys are not counted. */
  readonly bytes: number;
  readonly starts: Starts;
  /** Starts before this log time do not count for `ratePerGroup`. */
  readonly groupRateSince: number;
  /** J84: the log time at which the present pause began. 0: before each waiting job, or the queue is not paused. */
  readonly pausedAt: number;
  /** J84: the pauses that have ended, oldest first. */
  readonly pauses: readonly (readonly [from: number, to: number])[];
  readonly bulk: readonly BulkChange[];
  /** The number of jobs retried by the last bulk retries that took several commands, for the requests that wait. */
  readonly bulkRetries: readonly (readonly [revision: Revision, retried: number])[];
  /** The log time at which the queue next needs timed work, such as a timeout or a clean-up. Null: never. */
  readonly tendAt: number | null;
  /** After `ordered` was switched off: the last group that was checked for unblocking. Null: all were checked. */
  readonly releasedTo: { readonly rank: number; readonly name: string } | null;
  readonly pushBackoff: PushBackoff | null;
  /** The highest token of a push that has succeeded under the present settings. 0: there is none. */
  readonly pushAccepted: number;
  /** The token of the push that showed the end of an outage: its job had been refused, and then succeeded. */
  readonly pushRecovered: number;
  /** J61: null until the first event is counted, and below semantics 7. */
  readonly throughput: Throughput | null;
  /** J112: the last jobs that began to wait for a deployment, oldest first. They may have ended since. */
  readonly invalidCalls: readonly string[];
}

export const newQueue: QueueState = {
  turn: 0,
  claims: 0,
  claimableAt: 0,
  movedTo: [0, ""],
  waiting: 0,
  running: 0,
  done: 0,
  dead: 0,
  cancelled: 0,
  ungrouped: newGroup,
  pushAt: null,
  perGroup: null,
  bytes: 0,
  starts: [],
  groupRateSince: 0,
  pausedAt: 0,
  pauses: [],
  bulk: [],
  bulkRetries: [],
  tendAt: null,
  releasedTo: null,
  pushBackoff: null,
  pushAccepted: 0,
  pushRecovered: 0,
  throughput: null,
  invalidCalls: [],
};

function textWithoutDefaults<Of extends object>(value: Of, defaults: Of): string {
  const changed: Partial<Of> = {};
  for (const name in value) {
    const [one, usual] = [value[name], defaults[name]];
    if (one !== usual && (typeof one !== "object" || JSON.stringify(one) !== JSON.stringify(usual)))
      changed[name] = one;
  }
  return JSON.stringify(changed);
}

const packed = <Of extends object>(value: Of, defaults: Of): Uint8Array => utf8(textWithoutDefaults(value, defaults));

export function storedText(value: BytesOrText): string {
  const text = typeof value === "string" ? value : textOf(value);
  assert(text !== null, "a stored record is text");
  return text;
}

function unpacked<Of extends object>(value: BytesOrText, defaults: Of): Of {
  // `Object.assign` is faster than a second spread.
  return Object.assign({ ...defaults }, JSON.parse(storedText(value)) as Partial<Of>);
}

export interface Form<Of> {
  readonly defaults: Of;
  readonly pack: (record: Of) => Uint8Array;
  readonly read: (value: Uint8Array) => Of;
}

export const codecOf = <Of extends object>(defaults: Of): Form<Of> => ({
  defaults,
  pack: (record) => packed(record, defaults),
  read: (value) => unpacked(value, defaults),
});

export const jobText = (job: JobRecord): string => textWithoutDefaults(job, newJob);
export const readJob = (value: BytesOrText): JobRecord => unpacked(value, newJob);
export const packSettings = (settings: QueueSettings): Uint8Array => packed(settings, defaultSettings);
export const readSettings = (value: BytesOrText): QueueSettings => unpacked(value, defaultSettings);

/** Encodes a queue's state. Where possible, `ungrouped` has only the three fields of semantics 2 and 3 (L3). */
export function queueText(queue: QueueState): string {
  const { running, rank, parked, aside, starts, retry } = queue.ungrouped;
  if (aside !== null || retry !== null || starts.length > 0) return textWithoutDefaults(queue, newQueue);
  return textWithoutDefaults<object>({ ...queue, ungrouped: { running, rank, parked } }, storedQueue);
}

const storedQueue = { ...newQueue, ungrouped: { running: 0, rank: null, parked: false } };

export function readQueue(value: BytesOrText): QueueState {
  const queue = unpacked(value, newQueue);
  return Object.assign(queue, { ungrouped: Object.assign({ ...newGroup }, queue.ungrouped) });
}

export const groupText = (group: GroupState): string => textWithoutDefaults(group, newGroup);
export const readGroup = (value: BytesOrText): GroupState => unpacked(value, newGroup);

export const jobOf = (given: Pick<JobRecord, "data" | "dataBytes" | "createdAt"> & Partial<JobRecord>): JobRecord => ({
  ...newJob,
  ...given,
});

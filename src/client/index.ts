/** The package's main module: `import { Synod } from "synod"`. */
import { SynodError } from "./error.ts";
import { Entry, Value } from "./keys/value.ts";
import { Watch } from "./keys/watch.ts";
import { Lock, Seat } from "./locks/held-lock.ts";
import { Registration } from "./services/registration.ts";
import { Service } from "./services/service.ts";
import { Synod } from "./synod.ts";

// The bundle has short names. Consoles print these.
const printed = { SynodError, Entry, Value, Watch, Lock, Seat, Registration, Service, Synod };
for (const [value, type] of Object.entries(printed)) Object.defineProperty(type, "name", { value });

export { SynodError } from "./error.ts";
export type { ErrorCode, Outcome } from "./error.ts";
export type { Interval } from "./interval.ts";
export type { AddResult, EnqueueOptions, JobQueue, QueueSettings, QueueShown } from "./jobs/job-queue.ts";
export type { HistoryOptions } from "./keys/history.ts";
export type { GetOptions, Listing, PageOptions } from "./keys/listing.ts";
export { op } from "./keys/operation.ts";
export type { Condition, Deleted, DeleteOptions, Operation, PutOptions, Written } from "./keys/operation.ts";
export type { Lock, Seat } from "./locks/held-lock.ts";
export type { BreakOptions, ElectionInfo, Leader, LockInfo } from "./locks/inspection.ts";
export type { Lease } from "./locks/lease.ts";
export type { ReadOptions } from "./reads.ts";
export type { LockOptions, StandOptions } from "./locks/wait-list.ts";
export type { RegisterOptions, Registration, RegistrationState } from "./services/registration.ts";
export type { WaitOptions } from "./transport/resource.ts";
export type { Schedule, ScheduleSettings, ScheduleShown } from "./jobs/schedule.ts";
export type { CheckReport, Instance, PickOptions, Service, ServiceOptions } from "./services/service.ts";
export type { CallOptions, Expiring, OrNull, PrefixDeleted, Results, Store, WriteOptions } from "./keys/store.ts";
export type { Stream } from "./transport/stream.ts";
export { Synod } from "./synod.ts";
export type { Added, JobShown } from "./jobs/jobs-client.ts";
export type { Binding, Decision, LeaseOptions, StatusOptions, SynodOptions } from "./synod.ts";
export type { TxnResult } from "./keys/txn.ts";
export type { Transaction } from "./keys/transaction.ts";
export type { Fetch } from "./transport/transport.ts";
export { json } from "./keys/value.ts";
export type { Bytes, Entry, Schema, Value } from "./keys/value.ts";
export type { Effects } from "./jobs/effects.ts";
export type { Handler, Job, Work, WorkOptions } from "./jobs/work.ts";
export type { Part, Run, RunShown, Step, StepData, Workflow } from "./jobs/workflow.ts";
export type {
  Change,
  DeleteChange,
  PutChange,
  ResetChange,
  Watch,
  Watched,
  WatchOptions,
  WatchState,
} from "./keys/watch.ts";

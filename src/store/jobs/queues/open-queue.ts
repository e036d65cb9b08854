/** The part of `JobWork` that the modules called by `work.ts` need. Importing `work.ts` there would be a cycle. */
import type { JobName } from "../storage/keys.ts";
import type { JobOrder } from "../storage/order.ts";
import type { Counts, GroupState, JobRecord, QueueSettings, QueueState } from "../storage/record.ts";

/** A queue while a command changes it. */
export interface OpenQueue {
  readonly name: string;
  settings: QueueSettings;
  state: QueueState;
  readonly groups: Map<string, GroupState>;
  /** J61: the events of the current command. They are added to `state` at its end. */
  counted: Counts;
  /** The time from which a worker would have found a job before the current command (`nextClaimAt`). */
  readonly nextBefore: number;
  /** True if a worker would have found no job before the current command. Set only below semantics 4. */
  readonly wasUnavailable: boolean;
}

export interface QueueWork {
  readonly now: number;
  readonly hasJobRows: boolean;
  readonly order: JobOrder;
  job(queue: string, job: JobName): JobRecord | null;
  group(queue: OpenQueue, name: string): GroupState;
  setGroup(queue: OpenQueue, name: string, group: GroupState): void;
  list(queue: OpenQueue, name: string): void;
}

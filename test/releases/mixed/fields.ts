/**
 * The fields of each command. A command's codec is code, so `parts.ts` cannot read them from the product. The compiler
 * demands a new command or field here. The test of mixed versions then demands a request that sends it.
 */
import type { JobCommand } from "../../../src/store/jobs/commands.ts";
import type { QueueCommand } from "../../../src/store/jobs/queues/queue-commands.ts";
import type { ScheduleCommand } from "../../../src/store/jobs/schedules/commands.ts";
import type { RunCommand } from "../../../src/store/jobs/workflows/commands.ts";
import type { Command, Operation } from "../../../src/store/shared/command.ts";
import type { OfType } from "../../../src/store/shared/variants.ts";

type Fields<Value> = Readonly<Record<Exclude<keyof Value, "type">, true>>;

export type FieldTable<Union extends { readonly type: string }> = {
  readonly [Type in Union["type"]]: Fields<OfType<Union, Type>>;
};

/** The fields around an operation. */
export const commandFields: Fields<Command> = {
  id: true,
  deadline: true,
  fingerprint: true,
  order: true,
  guard: true,
  again: true,
  author: true,
  operation: true,
};

export const operationFields: FieldTable<Operation> = {
  put: {
    key: true,
    value: true,
    text: true,
    condition: true,
    lease: true,
    tie: true,
    ttl: true,
    keepsLease: true,
    needs: true,
    keepIfEqual: true,
  },
  delete: { key: true, condition: true },
  txn: { transaction: true },
  compact: { revision: true },
  grant: { lease: true, ttlMs: true },
  renew: { lease: true, within: true },
  grace: { lease: true, renewal: true },
  revoke: { lease: true, atMost: true },
  expire: { lease: true, renewal: true, guard: true, leaves: true, atMost: true },
  "expire-keys": { leases: true },
  join: { waitList: true, value: true, lease: true, ifFree: true },
  atomic: { required: true, optional: true, fallbacks: true },
  move: { prefix: true, record: true, condition: true },
  purge: { prefix: true, ranges: true },
  quota: { bytes: true },
  "take-permits": { name: true, limit: true, perMs: true, cost: true, extra: true, holdMs: true },
  "refund-permits": { name: true, count: true },
  "reset-limit": { name: true },
  restore: { command: true },
  jobs: { command: true },
};

export const jobFields: FieldTable<JobCommand> = {
  add: { queue: true, jobs: true },
  claim: { queue: true, max: true, worker: true, leaseGroup: true },
  report: { reports: true, writes: true, adds: true },
  exchange: { report: true, claim: true, isHeld: true },
  cancel: { queue: true, job: true },
  promote: { queue: true, job: true },
  retry: { queue: true, job: true },
  configure: { queue: true, settings: true },
  queue: { command: true },
  run: { command: true },
  schedule: { command: true },
};

export const queueFields: FieldTable<QueueCommand> = {
  update: { queue: true, changes: true },
  makeStrict: { queue: true, url: true },
  bulk: { queue: true, action: true, state: true },
  abort: { queue: true, job: true },
  tend: {},
};

export const runFields: FieldTable<RunCommand> = {
  define: { workflow: true, text: true },
  defineWithOtherwise: { workflow: true, text: true },
  defineWithUndo: { workflow: true, text: true },
  start: { workflow: true, input: true, key: true, group: true, priority: true, deadlineMs: true, queues: true },
  event: { workflow: true, run: true, event: true, data: true },
  cancel: { workflow: true, run: true },
  cleanUp: { workflow: true, run: true },
  retry: { workflow: true, run: true, from: true, force: true, ifEndedAt: true },
  wake: {},
};

export const scheduleFields: FieldTable<ScheduleCommand> = {
  set: { schedule: true, settings: true, extended: true, keepsLastIn: true },
  delete: { schedule: true },
  pause: { schedule: true },
  resume: { schedule: true },
  start: { schedule: true, mayCancel: true },
  fire: { schedule: true, seen: true, times: true, settledTo: true, next: true },
};

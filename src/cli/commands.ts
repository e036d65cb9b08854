/**
 * The table of all commands of `synod`, in the groups of its help. Each one is declared in its own module. A module is
 * loaded only when its command is needed, because scripts call `synod` in loops.
 */
import type { Command } from "./command.ts";

type Loader = () => Promise<Command>;

/** The key of each loader is the name of its command. */
const groups: Readonly<Record<string, Readonly<Record<string, Loader>>>> = {
  Decisions: {
    decide: async () => (await import("./decisions/decide.ts")).decide,
    decisions: async () => (await import("./decisions/list.ts")).decisions,
  },
  Services: {
    services: async () => (await import("./services/services.ts")).services,
    instance: async () => (await import("./services/instance.ts")).instance,
    check: async () => (await import("./bridges/check.ts")).check,
  },
  Time: {
    time: async () => (await import("./status/status.ts")).time,
    receipts: async () => (await import("./receipts.ts")).receipts,
  },
  Keys: {
    kv: async () => (await import("./keys/kv.ts")).kv,
    txn: async () => (await import("./keys/txn.ts")).txn,
    watch: async () => (await import("./keys/watch.ts")).watch,
  },
  "Locks, elections and rate limits": {
    lock: async () => (await import("./locks/locks.ts")).lock,
    locks: async () => (await import("./locks/wait-lists.ts")).locks,
    elect: async () => (await import("./locks/locks.ts")).elect,
    elections: async () => (await import("./locks/wait-lists.ts")).elections,
    lease: async () => (await import("./locks/leases.ts")).lease,
    leases: async () => (await import("./locks/leases.ts")).leases,
    limit: async () => (await import("./rate-limits/limit.ts")).limit,
  },
  Jobs: {
    enqueue: async () => (await import("./jobs/jobs.ts")).enqueue,
    work: async () => (await import("./jobs/work.ts")).work,
    job: async () => (await import("./jobs/jobs.ts")).job,
    queue: async () => (await import("./jobs/queues.ts")).queue,
    schedule: async () => (await import("./jobs/schedules.ts")).schedule,
    workflow: async () => (await import("./jobs/workflows.ts")).workflow,
    run: async () => (await import("./jobs/workflows.ts")).run,
  },
  "Setting up": {
    init: async () => (await import("./init/init.ts")).init,
    start: async () => (await import("./start.ts")).start,
    complete: async () => (await import("./completion.ts")).completion(loadCommands),
  },
  "Servers for other protocols": {
    ntp: async () => (await import("./bridges/ntp.ts")).ntp,
    dns: async () => (await import("./bridges/dns.ts")).dns,
    etcd: async () => (await import("./bridges/etcd.ts")).etcd,
  },
  Operating: {
    status: async () => (await import("./status/status.ts")).status,
    doctor: async () => (await import("./doctor/command.ts")).doctor,
    token: async () => (await import("./tokens/token.ts")).token,
    namespaces: async () => (await import("./tokens/token.ts")).namespaces,
    namespace: async () => (await import("./namespaces/delete.ts")).namespace,
    regions: async () => (await import("./regions/command.ts")).regions,
    quota: async () => (await import("./settings/quota.ts")).quota,
    compact: async () => (await import("./status/status.ts")).compact,
    export: async () => (await import("./transfer/export.ts")).exportKeys,
    import: async () => (await import("./transfer/import.ts")).importKeys,
    move: async () => (await import("./transfer/move.ts")).move,
    backup: async () => (await import("./backup/backup.ts")).backup,
    restore: async () => (await import("./backup/restore.ts")).restore,
    recover: async () => (await import("./backup/recover.ts")).recover,
  },
};

const loaders = new Map(Object.values(groups).flatMap((group) => Object.entries(group)));

export interface Group {
  readonly title: string;
  readonly commands: readonly Command[];
}

/** @returns undefined if no command has this name. */
export async function loadCommand(name: string): Promise<Command | undefined> {
  return loaders.get(name)?.();
}

export async function loadCommands(): Promise<readonly Command[]> {
  return loadEach([...loaders.values()]);
}

export async function loadGroups(): Promise<readonly Group[]> {
  return Promise.all(
    Object.entries(groups).map(async ([title, group]) => ({ title, commands: await loadEach(Object.values(group)) })),
  );
}

async function loadEach(all: readonly Loader[]): Promise<readonly Command[]> {
  return Promise.all(all.map(async (load) => load()));
}

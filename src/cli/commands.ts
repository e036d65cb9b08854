/** The table of all commands of `synod`, in the groups of its help. Each one is declared in its own module. */
import { namespaces, token } from "./tokens/token.ts";
import { backup } from "./backup/backup.ts";
import { recover } from "./backup/recover.ts";
import { restore } from "./backup/restore.ts";
import { check } from "./bridges/check.ts";
import type { Command } from "./command.ts";
import { completion } from "./completion.ts";
import { decide } from "./decisions/decide.ts";
import { decisions } from "./decisions/list.ts";
import { init } from "./init/init.ts";
import { enqueue, job } from "./jobs/jobs.ts";
import { kv } from "./keys/kv.ts";
import { lease, leases } from "./locks/leases.ts";
import { elect, lock } from "./locks/locks.ts";
import { limit } from "./rate-limits/limit.ts";
import { queue } from "./jobs/queues.ts";
import { quota } from "./settings/quota.ts";
import { schedule } from "./jobs/schedules.ts";
import { instance, services } from "./services/services.ts";
import { compact, status, time } from "./status/status.ts";
import { txn } from "./keys/txn.ts";
import { elections, locks } from "./locks/wait-lists.ts";
import { watch } from "./keys/watch.ts";
import { work } from "./jobs/work.ts";
import { run, workflow } from "./jobs/workflows.ts";
import { doctor } from "./doctor/command.ts";
import { dns } from "./bridges/dns.ts";
import { etcd } from "./bridges/etcd.ts";
import { namespace } from "./namespaces/delete.ts";
import { ntp } from "./bridges/ntp.ts";
import { receipts } from "./receipts.ts";
import { regions } from "./regions/command.ts";
import { start } from "./start.ts";
import { exportKeys } from "./transfer/export.ts";
import { importKeys } from "./transfer/import.ts";
import { move } from "./transfer/move.ts";

export const groups: Readonly<Record<string, readonly Command[]>> = {
  Decisions: [decide, decisions],
  Services: [services, instance, check],
  Time: [time, receipts],
  Keys: [kv, txn, watch],
  "Locks, elections and rate limits": [lock, locks, elect, elections, lease, leases, limit],
  Jobs: [enqueue, work, job, queue, schedule, workflow, run],
  "Setting up": [init, start, completion(() => commands)],
  "Servers for other protocols": [ntp, dns, etcd],
  Operating: [
    status,
    doctor,
    token,
    namespaces,
    namespace,
    regions,
    quota,
    compact,
    exportKeys,
    importKeys,
    move,
    backup,
    restore,
    recover,
  ],
};

export const commands: readonly Command[] = Object.values(groups).flat();

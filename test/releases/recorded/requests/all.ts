/**
 * All recorded requests, by the name that precedes their own in the recording. Each group has a namespace of its own, so
 * that groups can run side by side and every revision is the same each time. A name is never reused for another request.
 */
import type { Client } from "../client.ts";
import { readCleanUps, writeCleanUps } from "../stored-clean-ups.ts";
import { namespaceDeletion } from "../stored-deleted.ts";
import { readKept, writeKept } from "../stored-kept.ts";
import { readLateResult, writeLateResult } from "../stored-late.ts";
import { readSharedToken, writeSharedToken } from "../stored-shared.ts";
import { readUndo, writeUndo } from "../stored-undo.ts";
import { additions } from "./additions.ts";
import { consulKeys, consulSessions } from "./consul.ts";
import { consulLocality, consulRegistry } from "./consul-services.ts";
import { counters, rateLimits, refunds } from "./counting.ts";
import { decisions, defaultProposalKey, manyDecisions } from "./decisions.ts";
import { diagnosis } from "./diagnosis.ts";
import { dns } from "./dns.ts";
import { etcdKeys, etcdLeases } from "./etcd.ts";
import { monitor, status, time, timeOfRegions, withoutNamespace } from "./general.ts";
import { checksOnHosts, consulAgents } from "./hosts.ts";
import { ignoredInput } from "./ignored.ts";
import { failingJobs, jobOrder, jobs, waitingJobs } from "./jobs.ts";
import { batches, keys, rules } from "./keys.ts";
import { expiringKeys, leases } from "./leases.ts";
import { largeValues, lists } from "./lists.ts";
import { backups, moves, quota, regions } from "./operating.ts";
import { conditionalSteps, queueControl, scheduleControl } from "./queue-control.ts";
import { elections, locks } from "./queues.ts";
import { instancePatches, serviceEvents, services } from "./services.ts";
import { tokens } from "./tokens.ts";
import { transactions } from "./transactions.ts";
import { pipelines, watching, watchSockets } from "./watching.ts";
import { schedules, workflows, workflowSteps } from "./workflows.ts";

export type Requests = (client: Client) => Promise<void>;

type Groups = Readonly<Record<string, Requests>>;

export const groupsInNamespace: Groups = {
  keys,
  rules,
  batches,
  transactions,
  leases,
  locks,
  elections,
  decisions,
  services,
  "service events": serviceEvents,
  watching,
  "watch sockets": watchSockets,
  pipelines,
  status,
  time,
  "etcd keys": etcdKeys,
  "etcd leases": etcdLeases,
  "consul keys": consulKeys,
  "consul sessions": consulSessions,
  "consul registry": consulRegistry,
  dns,
  "ignored input": ignoredInput,
  jobs,
  "failing jobs": failingJobs,
  "order of jobs": jobOrder,
  workflows,
  "steps of workflows": workflowSteps,
  schedules,
  "consul agents": consulAgents,
  "host checks": checksOnHosts,
  additions,
  lists,
  "large values": largeValues,
  "control of queues": queueControl,
  "control of schedules": scheduleControl,
  "conditional steps": conditionalSteps,
  quota,
  moves,
  regions,
  backups,
  counters,
  "rate limits": rateLimits,
  diagnosis,
  "expiring keys": expiringKeys,
  refunds,
  "many decisions": manyDecisions,
  "waiting jobs": waitingJobs,
  "kept state": async (client) => readKept(client, await writeKept(client)),
  "time of regions": timeOfRegions,
  "default key of proposals": defaultProposalKey,
  monitor,
  "late results": async (client) => readLateResult(client, await writeLateResult(client)),
  "consul locality": consulLocality,
  undo: async (client) => readUndo(client, await writeUndo(client)),
  "clean-ups": async (client) => readCleanUps(client, await writeCleanUps(client)),
  "patches of instances": instancePatches,
};

/** Sent without `/ns/{namespace}`, and therefore to the default namespace. */
export const groupsWithoutNamespace: Groups = {
  "without namespace": withoutNamespace,
  tokens,
  "namespace deletion": namespaceDeletion,
  "shared token": async (client) => readSharedToken(client, await writeSharedToken(client)),
};

/**
 * All recorded requests, by the name that precedes their own in the recording. Each group has a namespace of its own, so
 * that groups can run side by side and every revision is the same each time. A name is never reused for another request.
 */
import type { Client } from "../client.ts";
import { namespaceDeletion } from "../stored-deleted.ts";
import { readKept, writeKept } from "../stored-kept.ts";
import { readLateResult, writeLateResult } from "../stored-late.ts";
import { readSharedToken, writeSharedToken } from "../stored-shared.ts";
import type { Release } from "../versions.ts";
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
import { serviceEvents, services } from "./services.ts";
import { tokens } from "./tokens.ts";
import { transactions } from "./transactions.ts";
import { pipelines, watching, watchSockets } from "./watching.ts";
import { schedules, workflows, workflowSteps } from "./workflows.ts";

export type Requests = (client: Client) => Promise<void>;

const first = {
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
};

const second = {
  jobs,
  "failing jobs": failingJobs,
  "order of jobs": jobOrder,
  workflows,
  "steps of workflows": workflowSteps,
  schedules,
  "consul agents": consulAgents,
  "host checks": checksOnHosts,
  additions,
};

const third = {
  lists,
  "large values": largeValues,
  "control of queues": queueControl,
  "control of schedules": scheduleControl,
  "conditional steps": conditionalSteps,
  quota,
  moves,
  regions,
  backups,
};

type GroupsByRelease = Readonly<Record<Release, Readonly<Record<string, Requests>>>>;

/** The groups by the release that introduced their routes. */
export const requestsSince: GroupsByRelease = {
  "0.1.0": first,
  "0.2.0": second,
  "0.3.0": third,
  "0.4.0": { counters, "rate limits": rateLimits, diagnosis },
  "0.5.0": {
    "expiring keys": expiringKeys,
    refunds,
    "many decisions": manyDecisions,
    "waiting jobs": waitingJobs,
  },
  "0.6.0": {
    "kept state": async (client) => readKept(client, await writeKept(client)),
    "time of regions": timeOfRegions,
  },
  "0.7.0": { "default key of proposals": defaultProposalKey },
  "0.8.0": { monitor, "late results": async (client) => readLateResult(client, await writeLateResult(client)) },
  "0.9.0": {},
  "0.10.0": { "consul locality": consulLocality },
  "0.11.0": {},
  "0.12.0": {},
  "0.13.0": {},
  "0.14.0": {},
};

/** Sent without `/ns/{namespace}`, and therefore to the default namespace. */
export const requestsWithoutNamespace: GroupsByRelease = {
  "0.1.0": { "without namespace": withoutNamespace },
  "0.2.0": {},
  "0.3.0": { tokens },
  "0.4.0": {},
  "0.5.0": {},
  "0.6.0": {},
  "0.7.0": { "namespace deletion": namespaceDeletion },
  "0.8.0": {},
  "0.9.0": {},
  "0.10.0": { "shared token": async (client) => readSharedToken(client, await writeSharedToken(client)) },
  "0.11.0": {},
  "0.12.0": {},
  "0.13.0": {},
  "0.14.0": {},
};

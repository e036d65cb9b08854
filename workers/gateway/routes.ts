/** All routes of Synod's own API and of DNS over HTTPS. Consul's and etcd's APIs have their own tables. */
import { backupRoutes } from "../features/backup/routes/backup.ts";
import { restoreRoutes } from "../features/backup/routes/restore.ts";
import { storedBackupRoutes } from "../features/backup/routes/stored.ts";
import { decisionRoutes } from "../features/decisions/routes/decisions.ts";
import { batchRoutes } from "../features/keys/routes/batch.ts";
import { compactionRoutes } from "../features/keys/routes/compaction.ts";
import { keyRoutes } from "../features/keys/routes/kv-list.ts";
import { oneKeyRoutes } from "../features/keys/routes/kv.ts";
import { pipelineRoutes } from "../features/keys/routes/pipeline-route.ts";
import { transactionRoutes } from "../features/keys/routes/txn.ts";
import { attemptRoutes } from "../features/jobs/routes/attempts.ts";
import { claimRoutes } from "../features/jobs/routes/claims.ts";
import { jobRoutes } from "../features/jobs/routes/jobs.ts";
import { bulkRoutes } from "../features/jobs/routes/queue-bulk.ts";
import { queueJobRoutes } from "../features/jobs/routes/queue-jobs.ts";
import { queueRoutes } from "../features/jobs/routes/queues.ts";
import { runRoutes } from "../features/jobs/routes/runs.ts";
import { scheduleRoutes } from "../features/jobs/routes/schedules.ts";
import { workflowRoutes } from "../features/jobs/routes/workflows.ts";
import { electionRoutes } from "../features/locks/routes/elections.ts";
import { leaseRoutes } from "../features/locks/routes/leases.ts";
import { lockRoutes } from "../features/locks/routes/locks.ts";
import { metricsServed } from "../features/metrics/routes/metrics.ts";
import { openApiRoutes } from "../features/openapi/routes/route.ts";
import { inspectRoutes } from "../features/rate-limits/routes/inspect.ts";
import { takeRoutes } from "../features/rate-limits/routes/take.ts";
import { regionRoutes } from "../features/regions/routes/regions.ts";
import { serviceRoutes } from "../features/services/routes/services.ts";
import { moveRoutes } from "../features/settings/routes/moves.ts";
import { quotaRoutes } from "../features/settings/routes/quota.ts";
import { attentionServed } from "../features/status/routes/attention.ts";
import { indexServed } from "../features/status/routes/index.ts";
import { monitorServed } from "../features/status/routes/monitor.ts";
import { reloadServed } from "../features/status/routes/reload.ts";
import { statusRoutes } from "../features/status/routes/status.ts";
import { timeRoutes } from "../features/time/routes/route.ts";
import { explainServed } from "../features/tokens/routes/explain.ts";
import { namespaceRoutes } from "../features/tokens/routes/namespaces.ts";
import { deletionRoutes } from "../features/namespaces/routes/delete.ts";
import { selfRoutes } from "../features/tokens/routes/self.ts";
import { tokenRoutes } from "../features/tokens/routes/tokens.ts";
import { watchRoutes } from "../features/watch/routes/watch.ts";
import { flagsRoutes } from "../compat/consul/kv/flags-route.ts";
import { dnsRoutes } from "../compat/dns/routes.ts";
import { explainer } from "./explain.ts";
import type { Route } from "../http/routing/declaration.ts";
import type { Served } from "../http/routing/routes.ts";

/**
 * The routes by subject. The subjects are the tags of `/openapi.json`, and the headings of the API reference's tables.
 * @public `scripts/api` imports it at run time.
 */
export const subjects: Readonly<Record<string, readonly Served[]>> = {
  keys: [...oneKeyRoutes, ...keyRoutes, ...transactionRoutes, ...batchRoutes, ...pipelineRoutes, ...flagsRoutes],
  leases: leaseRoutes,
  locks: lockRoutes,
  elections: electionRoutes,
  limits: [...takeRoutes, ...inspectRoutes],
  jobs: [...queueRoutes, ...queueJobRoutes, ...bulkRoutes, ...claimRoutes, ...attemptRoutes, ...jobRoutes],
  workflows: [...workflowRoutes, ...runRoutes],
  schedules: scheduleRoutes,
  history: [...compactionRoutes, ...watchRoutes],
  moves: moveRoutes,
  quota: quotaRoutes,
  decisions: decisionRoutes,
  services: [...serviceRoutes, ...dnsRoutes],
  time: timeRoutes,
  access: [...selfRoutes, ...tokenRoutes, explainServed(explainer(() => all)), ...namespaceRoutes, ...deletionRoutes],
  backups: [...backupRoutes, ...storedBackupRoutes, ...restoreRoutes],
  server: [
    ...statusRoutes,
    attentionServed,
    monitorServed,
    ...regionRoutes,
    metricsServed,
    reloadServed,
    indexServed(() => routes),
    ...openApiRoutes,
  ],
};

const all: readonly Served[] = Object.values(subjects).flat();

/** The routes that the router serves. Most requests are for one key, so those routes bypass it. */
export const routedRoutes: readonly Served[] = all.filter((one) => !oneKeyRoutes.includes(one));

export const routes: readonly Route[] = all.map(({ route }) => route);

/** All broken twins. A new area is a file of its own and one more line here. */
import { access } from "./gateway/access.ts";
import { api } from "./gateway/api.ts";
import type { Twin } from "../twin.ts";
import { acceptor } from "./paxos/acceptor.ts";
import { clocks } from "./replica/clocks.ts";
import { compaction } from "./store/compaction.ts";
import { comparison } from "./replica/comparison.ts";
import { counters } from "./counters.ts";
import { keyTtl } from "./key-ttl.ts";
import { decisionGroups } from "./paxos/groups.ts";
import { decisions } from "./paxos/decisions.ts";
import { etcdWatch } from "./etcd-watch.ts";
import { etcdBridge } from "./etcd-bridge.ts";
import { expiry } from "./replica/expiry.ts";
import { gatewayDecisions } from "./gateway/decisions.ts";
import { gateway } from "./gateway/gateway.ts";
import { grace } from "./grace.ts";
import { checkers } from "./services/checkers.ts";
import { change } from "./paxos/change.ts";
import { changeModels } from "./paxos/change-models.ts";
import { lostPlan } from "./paxos/lost-plan.ts";
import { recovery } from "./paxos/recovery.ts";
import { identity } from "./paxos/identity.ts";
import { claims } from "./jobs/claims.ts";
import { handlers } from "./jobs/handlers.ts";
import { jobClusters } from "./jobs/job-clusters.ts";
import { jobs } from "./jobs/jobs.ts";
import { learner } from "./paxos/learner.ts";
import { rateLimits } from "./rate-limits.ts";
import { library } from "./library.ts";
import { locks } from "./store/locks.ts";
import { log } from "./paxos/log.ts";
import { outcomes } from "./store/outcomes.ts";
import { proposer } from "./paxos/proposer.ts";
import { reads } from "./replica/reads.ts";
import { registering } from "./services/registering.ts";
import { regions } from "./replica/regions.ts";
import { registry } from "./services/registry.ts";
import { renewals } from "./replica/renewals.ts";
import { plans } from "./jobs/plans.ts";
import { pushes } from "./jobs/pushes.ts";
import { pusher } from "./jobs/pusher.ts";
import { restarts } from "./jobs/restarts.ts";
import { pendingRows } from "./store/pending-rows.ts";
import { evidence } from "./jobs/evidence.ts";
import { queues } from "./jobs/queues.ts";
import { schedules } from "./jobs/schedules.ts";
import { serviceDiscovery } from "./services/service-discovery.ts";
import { snapshot } from "./store/snapshot.ts";
import { storage } from "./store/storage.ts";
import { leaks } from "./gateway/leaks.ts";
import { backups } from "./store/backups.ts";
import { settings } from "./store/settings.ts";
import { takeover } from "./paxos/takeover.ts";
import { tokens } from "./gateway/tokens.ts";
import { transactions } from "./store/transactions.ts";
import { watches } from "./replica/watches.ts";
import { workflows } from "./jobs/workflows.ts";
import { wire } from "./wire.ts";

export const catalogue: readonly Twin[] = [
  ...acceptor,
  ...storage,
  ...proposer,
  ...learner,
  ...log,
  ...takeover,
  ...reads,
  ...outcomes,
  ...identity,
  ...regions,
  ...change,
  ...lostPlan,
  ...recovery,
  ...changeModels,
  ...snapshot,
  ...comparison,
  ...expiry,
  ...grace,
  ...renewals,
  ...transactions,
  ...counters,
  ...keyTtl,
  ...locks,
  ...settings,
  ...leaks,
  ...backups,
  ...jobs,
  ...queues,
  ...pendingRows,
  ...evidence,
  ...plans,
  ...pushes,
  ...pusher,
  ...restarts,
  ...claims,
  ...workflows,
  ...schedules,
  ...jobClusters,
  ...handlers,
  ...watches,
  ...compaction,
  ...gateway,
  ...gatewayDecisions,
  ...decisions,
  ...decisionGroups,
  ...clocks,
  ...wire,
  ...registry,
  ...registering,
  ...checkers,
  ...serviceDiscovery,
  ...api,
  ...access,
  ...tokens,
  ...etcdBridge,
  ...library,
  ...rateLimits,
  ...etcdWatch,
];

/** Changes no behaviour. It must survive, which shows that the runner does not report every twin as caught. */
export const harmless: Twin = {
  name: "changes-nothing",
  area: "control",
  rule: "none",
  wrong: "It is not wrong.",
  file: "src/paxos/learner.ts",
  find: "acceptors.add(acceptor);",
  replace: "acceptors.add(`${acceptor}`);",
  check: "service simulation",
  expected: /./,
};

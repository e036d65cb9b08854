/** All broken twins. A new area is a file of its own and one more line here. */
import { api } from "./gateway/api.ts";
import type { Twin } from "../twin.ts";
import { acceptor } from "./paxos/acceptor.ts";
import { clocks } from "./replica/clocks.ts";
import { cold } from "./gateway/cold.ts";
import { compaction } from "./store/compaction.ts";
import { comparison } from "./replica/comparison.ts";
import { counters } from "./counters.ts";
import { keyTtl } from "./key-ttl.ts";
import { decisionGroups } from "./paxos/groups.ts";
import { decisions } from "./paxos/decisions.ts";
import { deletion } from "./paxos/deletion.ts";
import { expiry } from "./replica/expiry.ts";
import { gateway } from "./gateway/gateway.ts";
import { grace } from "./grace.ts";
import { checkers } from "./services/checkers.ts";
import { change } from "./paxos/change.ts";
import { changeModels } from "./paxos/change-models.ts";
import { lostPlan } from "./paxos/lost-plan.ts";
import { recovery } from "./paxos/recovery.ts";
import { scheduledBackups } from "./gateway/scheduled-backups.ts";
import { identity } from "./paxos/identity.ts";
import { handlers } from "./jobs/handlers.ts";
import { jobClusters } from "./jobs/job-clusters.ts";
import { jobs } from "./jobs/jobs.ts";
import { learner } from "./paxos/learner.ts";
import { rateLimits } from "./rate-limits.ts";
import { grayFailures } from "./gray-failures.ts";
import { library } from "./library.ts";
import { sendWindow } from "./send-window.ts";
import { locks } from "./store/locks.ts";
import { log } from "./paxos/log.ts";
import { outcomes } from "./store/outcomes.ts";
import { proposer } from "./paxos/proposer.ts";
import { reads } from "./replica/reads.ts";
import { registering } from "./services/registering.ts";
import { registry } from "./services/registry.ts";
import { renewals } from "./replica/renewals.ts";
import { queues } from "./jobs/queues.ts";
import { repair } from "./jobs/repair.ts";
import { serviceDiscovery } from "./services/service-discovery.ts";
import { snapshot } from "./store/snapshot.ts";
import { storage } from "./store/storage.ts";
import { sharedReads } from "./gateway/shared-reads.ts";
import { leaks } from "./gateway/leaks.ts";
import { takeover } from "./paxos/takeover.ts";
import { transactions } from "./store/transactions.ts";
import { watches } from "./replica/watches.ts";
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
  ...change,
  ...lostPlan,
  ...recovery,
  ...scheduledBackups,
  ...deletion,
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
  ...leaks,
  ...sharedReads,
  ...jobs,
  ...queues,
  ...repair,
  ...jobClusters,
  ...handlers,
  ...watches,
  ...compaction,
  ...gateway,
  ...grayFailures,
  ...cold,
  ...decisions,
  ...decisionGroups,
  ...clocks,
  ...wire,
  ...registry,
  ...registering,
  ...checkers,
  ...serviceDiscovery,
  ...api,
  ...library,
  ...sendWindow,
  ...rateLimits,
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

/** All mutants. A new area is a file of its own and one more line here. */
import type { Mutant } from "../mutant.ts";
import { acceptor } from "./paxos/acceptor.ts";
import { acceptorStorage } from "./paxos/storage.ts";
import { cachedKeys } from "./cached-keys.ts";
import { clockSleep } from "./clock-sleep.ts";
import { clocks } from "./replica/clocks.ts";
import { cold } from "./gateway/cold.ts";
import { earlyBarrier } from "./gateway/early-barrier.ts";
import { comparison } from "./replica/comparison.ts";
import { keyTtl } from "./key-ttl.ts";
import { decisionGroups } from "./paxos/groups.ts";
import { deletion } from "./paxos/deletion.ts";
import { grace } from "./grace.ts";
import { checkers } from "./services/checkers.ts";
import { change } from "./paxos/change.ts";
import { changeModels } from "./paxos/change-models.ts";
import { lostPlan } from "./paxos/lost-plan.ts";
import { piggyback } from "./paxos/piggyback.ts";
import { recovery } from "./paxos/recovery.ts";
import { scheduledBackups } from "./gateway/scheduled-backups.ts";
import { identity } from "./paxos/identity.ts";
import { jobs } from "./jobs/jobs.ts";
import { grayFailures } from "./gray-failures.ts";
import { sendWindow } from "./send-window.ts";
import { writeOrder } from "./write-order.ts";
import { log } from "./paxos/log.ts";
import { movedKeys } from "./replica/moved-keys.ts";
import { outcomes } from "./store/outcomes.ts";
import { registering } from "./services/registering.ts";
import { renewals } from "./replica/renewals.ts";
import { queues } from "./jobs/queues.ts";
import { keptKeys } from "./jobs/kept-keys.ts";
import { repair } from "./jobs/repair.ts";
import { sagas } from "./jobs/sagas.ts";
import { serviceDiscovery } from "./services/service-discovery.ts";
import { slowCommits } from "./replica/slow-commits.ts";
import { snapshot } from "./store/snapshot.ts";
import { sharedBarriers } from "./gateway/shared-barriers.ts";
import { tokenChecks } from "./gateway/token-checks.ts";
import { overload } from "./gateway/overload.ts";
import { sharedReads } from "./gateway/shared-reads.ts";
import { leaks } from "./gateway/leaks.ts";
import { takeover } from "./paxos/takeover.ts";
import { logCheckers } from "./simulator/log.ts";
import { storeCheckers } from "./simulator/store.ts";
import { decisionCheckers } from "./simulator/decisions.ts";
import { apiCheckers } from "./simulator/api.ts";
import { faultModes } from "./simulator/faults.ts";
import { jobModes } from "./simulator/jobs.ts";
import { serviceMode } from "./simulator/services.ts";
import { libraryModes } from "./simulator/library.ts";
import { turns } from "./gateway/turns.ts";
import { wire } from "./wire.ts";
import { wrongList } from "./gateway/wrong-list.ts";

export const catalogue: readonly Mutant[] = [
  ...logCheckers,
  ...storeCheckers,
  ...decisionCheckers,
  ...apiCheckers,
  ...faultModes,
  ...jobModes,
  ...serviceMode,
  ...libraryModes,
  ...acceptor,
  ...log,
  ...takeover,
  ...slowCommits,
  ...outcomes,
  ...movedKeys,
  ...identity,
  ...change,
  ...lostPlan,
  ...recovery,
  ...scheduledBackups,
  ...deletion,
  ...changeModels,
  ...snapshot,
  ...comparison,
  ...grace,
  ...renewals,
  ...keyTtl,
  ...leaks,
  ...turns,
  ...overload,
  ...sharedReads,
  ...sharedBarriers,
  ...tokenChecks,
  ...jobs,
  ...queues,
  ...repair,
  ...sagas,
  ...keptKeys,
  ...grayFailures,
  ...cold,
  ...earlyBarrier,
  ...wrongList,
  ...decisionGroups,
  ...acceptorStorage,
  ...piggyback,
  ...clocks,
  ...clockSleep,
  ...wire,
  ...registering,
  ...checkers,
  ...serviceDiscovery,
  ...sendWindow,
  ...writeOrder,
  ...cachedKeys,
];

/** Changes no behaviour. It must survive, which shows that the runner does not report every mutant as caught. */
export const harmless: Mutant = {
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

/** The list of all checkers. A new checker needs its own file and one line here. */
import { agreement } from "./log/agreement.ts";
import { apiChanges } from "./api/changes.ts";
import { apiDecisions } from "./api/decisions.ts";
import { apiFaults } from "./api/faults.ts";
import { apiLeases } from "./api/leases.ts";
import { apiLiveness } from "./api/liveness.ts";
import { apiLocks } from "./api/locks.ts";
import { apiOperators } from "./api/operators.ts";
import { apiReads } from "./api/reads.ts";
import { apiRegistry } from "./api/registry.ts";
import { apiTransactions } from "./api/transactions.ts";
import { apiValues } from "./api/values.ts";
import { apiWatches } from "./api/watches.ts";
import { application } from "./log/application.ts";
import { catchingUp } from "./catching-up.ts";
import type { CheckerOf } from "./checker.ts";
import { compaction } from "./compaction.ts";
import { decisionLists } from "./decision-lists.ts";
import { decisionWaits } from "./decision-waits.ts";
import { decisions } from "./decisions.ts";
import { digests } from "./log/digests.ts";
import { groups } from "./groups.ts";
import { holes } from "./log/holes.ts";
import { identity } from "./log/identity.ts";
import { leases } from "./leases.ts";
import { linearizability } from "./linearizability.ts";
import { liveness } from "./liveness.ts";
import { localReads } from "./local-reads.ts";
import { lockSafety } from "./locks.ts";
import { oracle } from "./oracle.ts";
import { order } from "./order.ts";
import { outcomes } from "./outcomes.ts";
import { promises } from "./log/promises.ts";
import { readBarrier } from "./read-barrier.ts";
import { registry } from "./registry.ts";
import { sessions } from "./sessions.ts";
import { stores } from "./log/stores.ts";
import { transactions } from "./transactions.ts";
import { trimming } from "./log/trimming.ts";
import { watches } from "./watches.ts";

/** The checkers run in this order, after each step and at the end. */
export const checkers: Readonly<Record<string, CheckerOf>> = {
  promises,
  agreement,
  application,
  trimming,
  holes,
  identity,
  stores,
  digests,
  order,
  outcomes,
  groups,
  decisions,
  decisionWaits,
  decisionLists,
  catchingUp,
  lockSafety,
  transactions,
  watches,
  compaction,
  registry,
  oracle,
  apiFaults,
  apiChanges,
  apiTransactions,
  apiReads,
  apiValues,
  apiRegistry,
  apiLocks,
  apiLeases,
  apiDecisions,
  apiWatches,
  apiOperators,
  apiLiveness,
  readBarrier,
  sessions,
  localReads,
  linearizability,
  leases,
  liveness,
};

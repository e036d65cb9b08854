/** Twins of what a gateway does around a decision's ballots: waiting for others, and caching. */
import type { Twin } from "../../twin.ts";

const area = "decisions";
const confirming = "workers/features/decisions/confirming.ts";
const reading = "test/unit/workers/features/decisions/reading.test.ts";

export const gatewayDecisions: readonly Twin[] = [
  {
    name: "waits-for-a-hanging-acceptor",
    area,
    rule: "P8",
    wrong: "The loser of a race waits 2 s for a region that hangs.",
    file: "workers/features/decisions/rounds.ts",
    find: "if (answers === enough) cancel",
    replace: "if (answers > enough) cancel",
    check: "test/unit/workers/features/decisions/groups.test.ts",
    expected: /\[P8\]/,
  },
  {
    name: "trusts-its-cached-decisions-for-ever",
    area,
    rule: "P11",
    wrong: "After a recovery has lost a decision, two gateways return two values.",
    file: confirming,
    find: "const since = context.now() - limits.decisions.confirmedMs;",
    replace: "const since = 0;",
    check: reading,
    expected: /\[P11\]/,
  },
  {
    name: "reopens-while-caches-are-trusted",
    area,
    rule: "P11",
    wrong: "A lost decision gets a new value while a gateway still returns the old one.",
    file: confirming,
    find: "if (!result.isClosed) return;",
    replace: "if (result.slot >= 0) return;",
    check: reading,
    expected: /\[P11\]/,
  },
];

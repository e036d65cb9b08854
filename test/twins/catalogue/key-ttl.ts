/** Twins of keys with a ttl. */
import type { Twin } from "../twin.ts";

const twins: readonly Omit<Twin, "area">[] = [
  {
    name: "extends-a-counter-by-each-add",
    rule: "E15",
    wrong: "Each add gives a counter a new ttl, so a busy counter never expires.",
    file: "src/store/operations.ts",
    find: "lease ?? this.#leaseForTtl(step, at, context)",
    replace: "this.#leaseForTtl(step, at, context) ?? lease",
    check: "test/property/key-ttl.test.ts",
    expected: /\[E15\]/,
  },
  {
    name: "judges-a-condition-by-an-expired-key",
    rule: "E16",
    wrong: "A command sees an expired key until a replica's timer deletes it.",
    file: "src/store/operations.ts",
    find: "this.#tables.leases.ofKeys.firstEnd > context.now",
    replace: "context.now > 0",
    check: "test/property/key-ttl.test.ts",
    expected: /\[E16\]/,
  },
  {
    name: "reads-an-expired-key",
    rule: "E17",
    wrong: "A read sees an expired key until a replica's timer deletes it.",
    file: "src/replica/reads/expired-reads.ts",
    find: "Math.max(earliest, store.logTime)",
    replace: "store.logTime",
    check: "test/sim/key-ttl.test.ts",
    expected: /\[E17\]/,
  },
  {
    name: "keeps-an-expired-key-after-an-outage",
    rule: "E18",
    wrong: "A replica treats a key lease like a lease whose owner could not renew it.",
    file: "src/replica/timers/expiry.ts",
    find: "isOver || lease.ofKey === true",
    replace: "isOver",
    check: "test/unit/replica/timers/expiry.test.ts",
    expected: /\[E18\]/,
  },
  {
    name: "restores-a-key-with-a-new-ttl",
    rule: "E19",
    wrong: "A restore brings an expired one-time code back for a whole ttl.",
    file: "src/backup/lines.ts",
    find: "...term, ...kept",
    replace: "...term",
    check: "test/unit/store/engine/leases/key-leases.test.ts",
    expected: /\[E19\]/,
  },
  {
    name: "drops-a-ttl-in-an-upgrade",
    rule: "E20",
    wrong: "A put loses its ttl while a region runs an older version.",
    file: "workers/replica-client/writes.ts",
    find: "{ ...put, lease: { id, ttlMs: ttl.ms } }",
    replace: "put",
    check: "test/sim/key-ttl.test.ts",
    expected: /\[E20\]/,
  },
];

export const keyTtl: readonly Twin[] = twins.map((twin) => ({ ...twin, area: "ttl" }));

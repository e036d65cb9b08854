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
    name: "a-put-loses-the-kept-ttl",
    rule: "E15",
    wrong: "A put that keeps a ttl makes its key permanent.",
    file: "src/store/operations.ts",
    find: "tie ?? kept ??",
    replace: "tie ??",
    check: "test/sim/key-ttl.test.ts",
    expected: /\[E15\]/,
  },
  {
    name: "writes-at-the-instant-of-expiry",
    rule: "E20",
    wrong: "A write is accepted although log time has just reached its instant of expiry.",
    file: "src/store/engine/leases/rules.ts",
    find: "ttl.expires <= now",
    replace: "ttl.expires < now",
    check: "test/property/key-ttl.test.ts",
    expected: /\[E20\]/,
  },
  {
    name: "rounds-an-instant-of-expiry",
    rule: "E20",
    wrong: "A key with an instant of expiry lives for whole seconds, and so beyond that instant.",
    file: "src/store/engine/leases/rules.ts",
    find: "{ ttlMs: ttl.expires - renewedAt, renewedAt }",
    replace: "{ ttlMs: seconds * 1000, renewedAt: now }",
    check: "test/property/key-ttl.test.ts",
    expected: /\[E20\]/,
  },
  {
    name: "reads-an-expired-key",
    rule: "E17",
    wrong: "A read sees an expired key until a replica's timer deletes it.",
    file: "src/replica/reads/ttl-waits.ts",
    find: "Math.max(earliest, store.logTime)",
    replace: "store.logTime",
    check: "test/sim/key-ttl.test.ts",
    expected: /\[E17\]/,
  },
];

export const keyTtl: readonly Twin[] = twins.map((twin) => ({ ...twin, area: "ttl" }));

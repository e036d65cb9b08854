/** Twins of lease expiry. */
import type { Twin } from "../../twin.ts";

const area = "expiry";
const rules = "src/store/engine/leases/rules.ts";
const operations = "src/store/operations.ts";

export const expiry: readonly Twin[] = [
  {
    name: "ends-a-renewed-lease",
    area,
    rule: "E1",
    wrong: "An expiry command ends a lease that was renewed after the command was created.",
    file: rules,
    find: "lease.renewal === renewal && (isEnding(lease) ||",
    replace: "(isEnding(lease) ||",
    also: [{ file: rules, find: "Math.max(renewedAt + ttlMs, heldUntil ?? 0);", replace: "0;" }],
    check: "simulation",
    expected: /\[(E2|L3|X1)\]/,
  },
  {
    name: "sets-no-alarm",
    area,
    rule: "E2",
    wrong: "Without requests, no replica wakes up to end expired leases.",
    file: "src/replica/timers/expiry.ts",
    find: "if (due === null && !mustAskAgain) return Infinity;",
    replace: "if (due !== 0) return Infinity;",
    check: "platform simulation",
    expected: /\[E4\] .* is alive after/,
  },
  {
    name: "never-looks-at-leases-again",
    area,
    rule: "E1",
    wrong: "A lease that came due while no majority could be reached never ends.",
    file: "src/replica/timers/expiry.ts",
    find: `postponed(now: Instant): void {
    this.#state = "quiet";`,
    replace: `postponed(now: Instant): void {
    this.#state = "confirming";`,
    check: "simulation",
    expected: /\[(E1|liveness)\]/,
  },
  {
    name: "ends-a-lease-and-leaves-its-keys",
    area,
    rule: "E1",
    wrong: "The keys of an ended lease are never deleted.",
    file: operations,
    find: "this.#changes.remove(key, untied, context.revision, context);",
    replace: "void untied;",
    check: "simulation",
    expected: /\[E1\] leases/,
  },
  {
    name: "ends-a-lease-key-by-key",
    area,
    rule: "V1",
    wrong: "A watcher sees a state in which half of the lease's keys are gone.",
    file: operations,
    find: "this.#changes.remove(key, untied, context.revision, context);",
    replace: `{ this.#changes.remove(key, untied, context.revision, context);
      if (key !== keys.at(-1)) context.revision = revision(context.revision + 1); }`,
    check: "simulation",
    expected: /\[(V2|E1|L3)\]/,
  },
  {
    name: "renews-a-lease-by-any-put",
    area,
    rule: "E1",
    wrong: "Attaching a key renews the lease, although its holder has stopped.",
    file: operations,
    find: "const lease = own?.id ?? tie ?? kept ?? this.#leaseForTtl(operation, at, context);",
    replace: `const lease = own?.id ?? tie ?? kept ?? this.#leaseForTtl(operation, at, context);
    const tied = tie === undefined ? null : leases.get(tie);
    if (tied !== null) leases.renew(tied.id, {}, context);`,
    check: "simulation",
    expected: /\[(X1|L3|E1|N1|V3)\]/,
  },
  {
    name: "grants-a-lease-over-another",
    area,
    rule: "E1",
    wrong: "Two clients are granted the same lease.",
    file: operations,
    find: `if (this.#tables.leases.find(lease) !== null) return this.#refused("lease-exists", context);`,
    replace: "",
    check: "simulation",
    expected: /\[(E1|X1|L3|V2)\]/,
  },
];

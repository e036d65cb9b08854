/** Twins of whole requests: what a client of the public API is told is not what the log did. */
import type { Twin } from "../twin.ts";
import { gateway } from "./gateway.ts";
import { log } from "./log.ts";
import { outcomes } from "./outcomes.ts";

const area = "API";
const check = "API simulation";

/** A mistake that a test of its own area catches: clients of whole clusters notice it, too. */
function noticed(twins: readonly Twin[], name: string, expected: RegExp): Twin {
  const twin = twins.find((one) => one.name === name);
  if (twin === undefined) throw new Error(`no twin is called ${name}`);
  return { ...twin, name: `${name}-in-a-cluster`, area, check, expected };
}

const forms = "workers/replicas/forms.ts";
const oldReplicas = "if (known === oldestSemantics) return askOneByOne(context, region, request, until);";

export const api: readonly Twin[] = [
  {
    name: "draws-another-lease-for-each-retry",
    area,
    rule: "X1",
    wrong: "Whoever repeats a grant under its key is told the id of a lease that nobody granted.",
    file: "workers/operations/lease-ids.ts",
    find: "return key === null ? drawLeaseId(random)",
    replace: "return key !== undefined ? drawLeaseId(random)",
    check,
    expected: /\[X1\] apiLeases/,
  },
  {
    name: "forgets-who-else-was-given-a-batch",
    area,
    rule: "U1",
    wrong: "A part of a batch that one replica refuses is called not applied, although another one carries it out.",
    file: "workers/replicas/batches.ts",
    find: "failureOf(failed, copies.outcome)",
    replace: `(void copies, failureOf(failed, "not-applied"))`,
    check,
    expected: /\[U1\] apiChanges/,
  },
  {
    name: "tells-readers-of-compactions",
    area,
    rule: "R6",
    wrong: "Whoever reads a range as it is now is refused because history was compacted between two pages.",
    file: "workers/replicas/whole-ranges.ts",
    find: "if (!isGone || namesRevision) throw error;",
    replace: "if (error !== null) throw error;",
    check,
    expected: /\[V3\] apiReads/,
  },
  {
    name: "sweeps-the-lock-that-its-transaction-takes",
    area,
    rule: "K1",
    wrong: "A Consul client is told that it holds a key, and anybody else can take it.",
    file: "workers/compat/consul/writing.ts",
    find: "(isSwept || before.pair?.session !== session.id)",
    replace: "(before.pair?.session !== session.id)",
    check,
    expected: /\[K1\] apiLocks/,
  },
  {
    name: "leaves-the-place-of-a-failed-request",
    area,
    rule: "K2",
    wrong: "An etcd lock's request fails, and its place keeps everybody else waiting for as long as its lease lives.",
    file: "workers/compat/etcd/concurrency.ts",
    find: "const givingUp = giveUp(context, place);",
    replace: "const givingUp = Promise.resolve(giveUp === null);",
    check,
    expected: /\[K2\] apiLocks/,
  },
  {
    name: "registers-in-several-commands",
    area,
    rule: "U2",
    wrong: "Others see an instance without its checks, and where a part is refused, half of the registration stays.",
    file: forms,
    find: oldReplicas,
    replace: `const inParts = !JSON.stringify(request).includes('"order"');
  if (known === oldestSemantics || inParts) return askOneByOne(context, region, request, until);`,
    check,
    expected: /\[(U1|X1)\] apiChanges/,
  },
  {
    name: "lets-a-late-registration-set-its-checks",
    area,
    rule: "X3",
    wrong: "A late copy of a registration is refused, and yet the check of a dead instance passes again.",
    file: forms,
    find: oldReplicas,
    replace: `const inParts = JSON.stringify(request).includes('"order"');
  if (known === oldestSemantics || inParts) return askOneByOne(context, region, request, until);`,
    check,
    expected: /\[(U1|X1)\] apiChanges/,
  },
  {
    name: "takes-a-request-for-a-part-of-another",
    area,
    rule: "X5",
    wrong: "A client's key is the key of a batch with a number behind it: its request is refused as another one.",
    file: "workers/http/identity.ts",
    find: "requestId(`batch/${key}/${index}`)",
    replace: "requestId(`key/${key}/${index}`)",
    check,
    expected: /\[X5\] apiChanges/,
  },
  {
    name: "calls-a-proposal-that-was-sent-not-applied",
    area,
    rule: "U1",
    wrong: "A decision is made just before the deadline, and its client is told that it never will be.",
    file: "workers/operations/decide.ts",
    find: `throw new Problem("no-quorum", detail, { outcome: copies.outcome });`,
    replace: `throw new Problem("no-quorum", detail, { outcome: "not-applied" });`,
    check,
    expected: /\[U1\] (api)?decisions/i,
  },
  {
    name: "gives-the-lock-to-a-session-that-ended",
    area,
    rule: "K1",
    wrong: "An etcd client whose lease ended while it waited is told that it holds the lock, or leads.",
    file: "workers/compat/etcd/concurrency.ts",
    find: "const isThere = result.entries[0]?.createRevision === place.created;",
    replace: "const isThere = result.entries.length >= 0;",
    check,
    expected: /\[K1\] apiLocks/,
  },
  {
    name: "names-the-leader-by-its-lease",
    area,
    rule: "K1",
    wrong: "Clients of etcd's elections are told of a candidate that does not lead.",
    file: "workers/compat/etcd/concurrency.ts",
    find: "{ ...allOf(range), sort: byCreation(false), limit: 1 }",
    replace: "{ ...allOf(range), limit: 1 }",
    check: "API simulation",
    expected: /\[K1\] apiLocks/,
  },
  {
    name: "believes-a-stale-replica-that-nothing-changes",
    area,
    rule: "U1",
    wrong:
      "A Consul client is told that its value is written, because a replica that is behind still has it from before.",
    file: "workers/compat/consul/writing.ts",
    find: "if (sure) return {",
    replace: "if (sure || changesNothing(decision)) return {",
    check: "API simulation",
    expected: /\[U1\] apiValues/,
  },
  noticed(outcomes, "remembers-a-moment-for-a-day", /\[(L3|V3)\] oracle/),
  noticed(outcomes, "answers-a-later-attempt-by-the-refusal-of-the-first", /\[X6\] apiLocks/),
  noticed(log, "fills-a-hole-in-the-newest-form", /\[L10\] holes/),
  noticed(gateway, "registers-a-node-in-parts", /\[X1\] apiChanges/),
  noticed(gateway, "takes-a-lost-client-for-a-fault", /\[U1\] apiFaults/),
  noticed(gateway, "ignores-headers-that-a-route-does-not-take", /\[K1\] apiLocks/),
];

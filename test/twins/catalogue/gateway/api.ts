/** Twins of whole requests: responses of the public API disagree with the log. */
import type { Twin } from "../../twin.ts";
import { gateway } from "./gateway.ts";
import { log } from "../paxos/log.ts";
import { outcomes } from "../store/outcomes.ts";

const area = "API";
const check = "API simulation";

/** Reuses a twin of another area, which the API simulation must also catch. */
function noticed(twins: readonly Twin[], name: string, expected: RegExp): Twin {
  const twin = twins.find((one) => one.name === name);
  if (twin === undefined) throw new Error(`no twin is called ${name}`);
  return { ...twin, name: `${name}-in-a-cluster`, area, check, expected };
}

const forms = "workers/replica-client/stages/choose-version.ts";

export const api: readonly Twin[] = [
  {
    name: "draws-another-lease-for-each-retry",
    area,
    rule: "X1",
    wrong: "A retried grant returns the id of a lease that was never granted.",
    file: "workers/features/locks/lease-ids.ts",
    find: "if (key === null) return drawLeaseId(sender)",
    replace: "if (key !== undefined) return drawLeaseId(sender)",
    check,
    expected: /\[X1\] apiLeases/,
  },
  {
    name: "ignores-other-copies-of-a-batch",
    area,
    rule: "U1",
    wrong: "A part of a batch that one replica refuses is reported as not applied, although another one applies it.",
    file: "workers/replica-client/batches.ts",
    find: "failureOf(failed, copies.outcome)",
    replace: `(void copies, failureOf(failed, "not-applied"))`,
    check,
    expected: /\[U1\] apiChanges/,
  },
  {
    name: "tells-readers-of-compactions",
    area,
    rule: "R6",
    wrong: "A read of the current range fails because history was compacted between two pages.",
    file: "workers/replica-client/whole-ranges.ts",
    find: "if (!isGone || namesRevision) throw error;",
    replace: "if (error !== null) throw error;",
    check,
    expected: /\[V3\] apiReads/,
  },
  {
    name: "sweeps-the-lock-that-its-transaction-takes",
    area,
    rule: "K1",
    wrong: "A Consul client acquires a key that any other client can still acquire.",
    file: "workers/compat/consul/kv/writing.ts",
    find: "(isSwept || before.pair?.session !== session.id)",
    replace: "(before.pair?.session !== session.id)",
    check,
    expected: /\[K1\] apiLocks/,
  },
  {
    name: "leaves-the-place-of-a-failed-request",
    area,
    rule: "K2",
    wrong: "The entry of a failed etcd lock request blocks the lock until its lease ends.",
    file: "workers/compat/etcd/locks/concurrency.ts",
    find: "giveUp(context, entry),",
    replace: "Promise.resolve(),",
    check,
    expected: /\[K2\] apiLocks/,
  },
  {
    name: "registers-in-several-commands",
    area,
    rule: "U2",
    wrong: "Lookups show an instance without its checks, and a rejected part leaves half a registration.",
    file: forms,
    find: "known === oldestSemantics ? sendInParts(",
    replace: "known === oldestSemantics || !JSON.stringify(sent).includes('\"order\"') ? sendInParts(",
    check,
    expected: /\[(U1|X1)\] apiChanges/,
  },
  {
    name: "lets-a-late-registration-set-its-checks",
    area,
    rule: "X3",
    wrong: "A late copy of a registration is refused, and yet the check of a dead instance passes again.",
    file: forms,
    find: "known === oldestSemantics ? sendInParts(",
    replace: "known === oldestSemantics || JSON.stringify(sent).includes('\"order\"') ? sendInParts(",
    check,
    expected: /\[(U1|X1)\] apiChanges/,
  },
  {
    name: "takes-a-request-for-a-part-of-another",
    area,
    rule: "X5",
    wrong: "A request is rejected because its idempotency key collides with that of a batch's part.",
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
    wrong: "A decision is made just before the deadline, but reported as not applied.",
    file: "workers/features/decisions/sharing.ts",
    find: `inDoubt.has(offer) ? "unknown" : "not-applied"`,
    replace: `"not-applied"`,
    check,
    expected: /\[U1\] (api)?decisions/i,
  },
  {
    name: "gives-the-lock-to-a-session-that-ended",
    area,
    rule: "K1",
    wrong: "An etcd client acquires a lock or leadership although its lease ended while it waited.",
    file: "workers/compat/etcd/locks/concurrency.ts",
    find: "const isThere = result.entries[0]?.createRevision === entry.created;",
    replace: "const isThere = result.entries.length >= 0;",
    check,
    expected: /\[K1\] apiLocks/,
  },
  {
    name: "names-the-leader-by-its-lease",
    area,
    rule: "K1",
    wrong: "An etcd election returns a candidate that is not the leader.",
    file: "workers/compat/etcd/locks/concurrency.ts",
    find: "{ ...allOf(range), sort: byCreation(false), limit: 1 }",
    replace: "{ ...allOf(range), limit: 1 }",
    check: "API simulation",
    expected: /\[K1\] apiLocks/,
  },
  {
    name: "believes-a-stale-replica-that-nothing-changes",
    area,
    rule: "U1",
    wrong: "A Consul write is skipped and acknowledged because a lagging replica still has the same value.",
    file: "workers/compat/consul/kv/writing.ts",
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

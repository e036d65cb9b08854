/** Mutants of renewals that wait for others at the leader. */
import type { Mutant } from "../../mutant.ts";

const area = "shared renewals";
const wait = "src/replica/writes/renewal-wait.ts";
const episodes = "test/sim/platform/renewals.slow.test.ts";

export const renewals: readonly Mutant[] = [
  {
    name: "acknowledges-a-waiting-renewal",
    area,
    rule: "E7",
    wrong: "If the leader is evicted, the lease ends earlier than its owner was told.",
    file: "src/replica/writes/admission.ts",
    find: "const queued = {",
    replace: `if (mayWait && command.operation.type === "renew")
      step.reply(handle, outcomeReply({ type: "renewed", ttlMs: 21_000, revision: this.#store.revision }, this.#store.revision));
    const queued = {`,
    check: episodes,
    expected: /\[E7\] the renewal of .* was acknowledged/,
  },
  {
    name: "waits-beside-a-lease-near-its-end",
    area,
    rule: "E9",
    wrong: "Long leases in a loop starve a short one.",
    file: wait,
    find: "store.nextNearEnd(logNow)",
    replace: "Infinity",
    check: episodes,
    expected: /\[E9\] a loop over 15 leases has starved one/,
  },
  {
    name: "waits-until-the-last-third-of-a-short-lease",
    area,
    rule: "E9",
    wrong: "A client with few connections gives up a short lock, whose renewal is stuck behind waiting ones.",
    file: "src/store/engine/leases/rules.ts",
    find: "(lease.ttlMs * 3) / 5",
    replace: "lease.ttlMs / 3",
    also: [{ file: "src/store/engine/leases/leases.ts", find: "ttl_ms * 3 / 5", replace: "ttl_ms / 3" }],
    check: episodes,
    expected: /\[E9\] the renewal of a lease of 3 s is stuck/,
  },
  {
    name: "marks-every-keep-alive-of-a-stream",
    area,
    rule: "E10",
    wrong: "A stream renews one lease a second.",
    file: "workers/compat/etcd/streams/keep-alive-stream.ts",
    find: "context = call.context;",
    replace: "",
    check: episodes,
    expected: /\[E10\] only the first message/,
  },
];

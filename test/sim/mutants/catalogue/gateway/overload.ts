/** Mutants that multiply the work of an overload. Fixed rates against objects with a queue catch them. */
import type { Mutant } from "../../mutant.ts";

const lasting = "test/sim/overload/lasting-gateways.slow.test.ts";
const fresh = "test/sim/overload/new-gateways.slow.test.ts";
const decisions = "workers/features/decisions/decisions.ts";
const openCalls = "workers/features/decisions/proposing/open-calls.ts";

const mutants: readonly Omit<Mutant, "area">[] = [
  {
    name: "sends-behind-a-late-group",
    rule: "G72",
    wrong: "A lane keeps sending small groups into an object's queue, which then never drains.",
    file: "workers/isolate/lane.ts",
    find: "if (!this.#hasLateGroup(now)) return usualAt;",
    replace: "return usualAt;",
    check: "test/sim/overload/pause.test.ts",
    expected: /has not recovered/,
  },
  {
    name: "searches-for-each-proposal",
    rule: "P14",
    wrong: "After one timeout, each proposal searches for the acceptors by itself.",
    file: decisions,
    find: "const setBefore = context.memory.sets.get(context);",
    replace: 'const setBefore = context.memory.sets.get(context) && (await findSet(context, "initialize", until));',
    check: lasting,
    expected: /proposals .*(has not recovered|have not shared)/,
  },
  {
    name: "searches-for-each-read",
    rule: "P14",
    wrong: "After one timeout, each read of a decision searches for the acceptors by itself.",
    file: decisions,
    find: "known === null && wait !== undefined",
    replace: "true",
    check: lasting,
    expected: /reads of decisions.*(has not recovered|have not shared)/,
  },
  {
    name: "repeats-calls-that-wait-in-a-queue",
    rule: "P14",
    wrong: "A proposer repeats its ballot after 2 s, although all its calls only wait in the acceptors' queues.",
    file: openCalls,
    find: "this.#withoutTimeout.add(startTimeout);",
    replace: "startTimeout(0);",
    check: fresh,
    expected: /has not recovered/,
  },
  {
    name: "never-repeats-a-stalled-call",
    rule: "P14",
    wrong: "A proposer waits for stalled calls until its deadline, although another acceptor has answered.",
    file: openCalls,
    find: "for (const startTimeout of this.#withoutTimeout) startTimeout(tookMs);",
    replace: "",
    check: fresh,
    expected: /stalled calls were not repeated/,
  },
  {
    name: "asks-a-crowd-back-at-once",
    rule: "P14",
    wrong: "Proposals that have failed behind long queues are told to return after a second.",
    file: openCalls,
    find: "this.hasLateAnswer = true;",
    replace: "this.hasLateAnswer = false;",
    check: fresh,
    expected: /from the library .*has not recovered/,
  },
  {
    name: "retries-an-overload-at-once",
    rule: "G52",
    wrong: "The library's retries come before the queues have drained, and fill them again.",
    file: "src/client/transport/pauses.ts",
    find: 'if (kind === "urgent")',
    replace: "if (true)",
    check: fresh,
    expected: /from the library .*has not recovered/,
  },
  {
    name: "denies-a-proposal-that-waits-in-a-queue",
    rule: "U1",
    wrong: "A proposal fails as not-applied while its value waits in the acceptors' queues.",
    file: "workers/features/decisions/proposing/sharing.ts",
    find: 'mayBeChosen ? "unknown" : "not-applied"',
    replace: '"not-applied"',
    check: fresh,
    expected: /was not-applied, but is stored/,
  },
];

export const overload: readonly Mutant[] = mutants.map((mutant) => ({ ...mutant, area: "overload" }));

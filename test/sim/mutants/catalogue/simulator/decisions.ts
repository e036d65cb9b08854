/** Mutants for the checkers of decisions. */
import type { Mutant } from "../../mutant.ts";

const area = "decision checkers";

export const decisionCheckers: readonly Mutant[] = [
  {
    name: "repeats-a-decision-in-a-group",
    area,
    rule: "P6",
    wrong: "A group has two steps of one decision, and the second does not see the effect of the first.",
    file: "workers/features/decisions/proposing/calls.ts",
    find: '{ type: "steps", steps }',
    replace: '{ type: "steps", steps: [...steps, steps[0]] }',
    also: [{ file: "src/wire/acceptor-codec.ts", find: ".size > steps.length", replace: ".size > 0" }],
    check: "decision simulation",
    only: "groups",
    expected: /\[P6\] groups/,
  },
  {
    name: "returns-each-proposer-its-own-value",
    area,
    rule: "C1",
    wrong: "A proposer gets its own value back, although another was chosen.",
    file: "workers/features/decisions/decisions.ts",
    find: "auditProposal(context, proposal, result);",
    replace:
      "auditProposal(context, proposal, result); if (!(result instanceof Error)) { results.set(proposal, { ...result, proposal: proposal.proposal }); continue; }",
    check: "decision simulation",
    only: "decisions",
    expected: /\[C1\] decisions/,
  },
  {
    name: "reads-without-waiting",
    area,
    rule: "P9",
    wrong: "A waiting read gives up at once.",
    file: "workers/features/decisions/decisions.ts",
    find: "learned = await awaitDecision(context, id, wait);",
    replace: "",
    check: "decision simulation",
    only: "decisionWaits",
    expected: /\[P9\] decisionWaits/,
  },
  {
    name: "lists-without-the-last-decision",
    area,
    rule: "P12",
    wrong: "Each page of a list lacks its last decision.",
    file: "workers/features/decisions/acceptor-set/transfer.ts",
    find: "for (const { subject, settled } of taken)",
    replace: "for (const { subject, settled } of taken.slice(0, -1))",
    check: "decision simulation",
    only: "decisionLists",
    expected: /\[P12\].*lacks/,
  },
  {
    name: "keeps-its-alarm-without-work",
    area,
    rule: "P10",
    wrong: "An idle namespace costs requests for ever.",
    file: "workers/objects/acceptor/backlog-worker.ts",
    find: "if (left.length > 0) this.#set(this.#triedAt + pauseOf(left));",
    replace: "this.#set(this.#triedAt + (left.length > 0 ? pauseOf(left) : catchUpMaxMs));",
    check: "decision simulation",
    only: "catchingUp",
    expected: /\[P10\].*never fall silent/,
  },
];

/** Twins of decisions: single-decree Paxos at the gateway. */
import type { Twin } from "../../twin.ts";

const area = "decisions";
const file = "workers/features/decisions/decide.ts";
const rounds = "workers/features/decisions/rounds.ts";

export const decisions: readonly Twin[] = [
  {
    name: "proposes-under-one-name",
    area,
    rule: "B2",
    wrong: "Two gateways share a ballot, and both values are accepted under it.",
    file: rounds,
    find: "const fresh = randomIdentity(this.#context.random);",
    replace: `const fresh = "gateway";`,
    check: "decision simulation",
    expected: /\[(P4|C2)\]|P4/,
  },
  {
    name: "insists-on-its-own-value",
    area,
    rule: "P3",
    wrong: "The value found may have been chosen and returned to other clients.",
    file: "src/paxos/decision.ts",
    find: "? { proposer: outcome.state, value: adopted.value }",
    replace: "? { proposer: outcome.state, value: state.own ?? adopted.value }",
    check: "decision simulation",
    expected: /\[C[12]\]/,
  },
  {
    name: "tells-what-one-acceptor-voted-for",
    area,
    rule: "C1",
    wrong: "One vote chooses nothing.",
    file: rounds,
    find: `if (counted.chosen !== null) end(subject, { type: "chosen", ...counted.chosen });`,
    replace: `end(subject, { type: "chosen", value: vote.value, ballot: vote.ballot, acceptors: [acceptor] });`,
    check: "decision simulation",
    expected: /\[C1\]/,
  },
  {
    name: "says-nothing-after-one-acceptor",
    area,
    rule: "R1",
    wrong: "One acceptor without a vote says nothing about the majority of the others.",
    file: rounds,
    find: `if (count.without >= majority) end(subject, { type: "nothing" });`,
    replace: `if (count.without >= 1) end(subject, { type: "nothing" });`,
    check: "decision simulation",
    expected: /\[R1\]/,
  },
  {
    name: "forgets-that-its-value-left",
    area,
    rule: "U1",
    wrong: "Any proposer can later complete a proposal that was sent to an acceptor.",
    file,
    find: "if (value === this.#open.get(subject)?.own) this.#sent.add(subject);",
    replace: "void value;",
    check: "decision simulation",
    expected: /\[U1\]/,
  },
  {
    name: "takes-a-promise-for-a-vote",
    area,
    rule: "P1",
    wrong: "The value is sent before a majority has promised, and can replace a chosen value.",
    file: "src/paxos/decision.ts",
    find: "const outcome = receivePromise(state.proposer, state.members, acceptor, reply, null);",
    replace:
      "const outcome = receivePromise(state.proposer, state.members.filter((m) => m.region === acceptor), acceptor, reply, null);",
    check: "decision simulation",
    expected: /\[C2\]/,
  },
  {
    name: "takes-one-missing-vote-for-no-decision",
    area,
    rule: "C1",
    wrong: "A decision that one acceptor has missed is reported as undecided.",
    file: rounds,
    find: "if (count.without >= majority)",
    replace: "if (count.without >= members.length - majority)",
    check: "decision simulation",
    expected: /\[R1\] decisions/,
  },
];

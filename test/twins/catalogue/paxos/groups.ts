/** Twins of groups of decisions, and of catching up. */
import type { Twin } from "../../twin.ts";

const area = "decisions";
const model = "test/model/groups.test.ts";

export const decisionGroups: readonly Twin[] = [
  {
    name: "stores-one-step-of-a-group",
    area,
    rule: "P6",
    wrong: "The acceptor reports promises and votes that it has not stored.",
    file: "src/paxos/group-acceptor.ts",
    find: "persist.push(...(outcome?.persist ?? []));",
    replace: "if (replies.length === 0) persist.push(...(outcome?.persist ?? []));",
    check: model,
    expected: /P6 each step/,
  },
  {
    name: "fills-a-cut-reply-with-its-first-step",
    area,
    rule: "P6",
    wrong: "A decision adopts the vote of another decision.",
    file: "src/paxos/decision-group.ts",
    find: "replies[at] ?? null",
    replace: "replies[at] ?? replies[0] ?? null",
    check: model,
    expected: /P6 a value stays|P7 a proposer|P4 one value/,
  },
  {
    name: "votes-in-a-group-before-inheriting",
    area,
    rule: "P6",
    wrong: "A new acceptor promises without the vote that the old set has chosen.",
    file: "src/paxos/group-acceptor.ts",
    find: "stillInheriting(view, identity, step.subject) === null",
    replace: "true",
    check: model,
    expected: /P6 each step/,
  },
  {
    name: "learns-from-one-refusal",
    area,
    rule: "P7",
    wrong: "The vote in one refusal may never be chosen.",
    file: "src/paxos/decision-group.ts",
    find: "countVote(before.reported, before.attempt.members, acceptor, vote)",
    replace:
      'countVote(before.reported, before.attempt.members.filter((one) => reply?.type !== "outranked" || one.region === acceptor), acceptor, vote)',
    check: model,
    expected: /P7 a proposer/,
  },
  {
    name: "learns-from-inherited-promises",
    area,
    rule: "P7",
    wrong: "Two copies of a lone vote look like a majority.",
    file: "src/paxos/decision-group.ts",
    find: "acceptor, vote)",
    replace: "acceptor, { slot: vote.slot, ballot: vote.ballot, value: vote.value })",
    check: model,
    expected: /P7 a proposer/,
  },
  {
    name: "catches-up-without-phase-2",
    area,
    rule: "P10",
    wrong: "The promises prove the choice, so the region never gets the value.",
    file: "src/paxos/decision-group.ts",
    find: 'state.purpose === "learn" ? voteIn(reply) : null',
    replace: "voteIn(reply)",
    check: model,
    expected: /P10 catching up sends/,
  },
];

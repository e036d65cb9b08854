/**
 * Broken: the proposer counts answers instead of acceptors, so a duplicate completes a majority. Violates Q1 and Q2:
 * such a quorum need not intersect other quorums.
 */
import { stepAttempt } from "../../../../src/paxos/decision.ts";
import { mutant } from "./mutant.ts";

export const countsAnAcceptorTwice = mutant("counts an acceptor twice", "Q1, Q2", "C1 a learned value is chosen", {
  stepAttempt(state, acceptor, reply) {
    const { proposer, tallies, members } = state;
    const counted =
      proposer.phase === "preparing"
        ? new Set(proposer.answers.keys())
        : new Set([...tallies.values()].flatMap((tally) => [...tally.acceptors]));
    // A repeated answer takes the place of one that is still missing.
    const missing = members.find((member) => !counted.has(member.region))?.region;
    return stepAttempt(state, counted.has(acceptor) ? (missing ?? acceptor) : acceptor, reply);
  },
});

/**
 * Broken: the first answer counts as a majority in both phases. Violates P1 and C1: two quorums need not intersect, so
 * each proposer decides its own value.
 */
import { stepAttempt } from "../../../../src/paxos/decision.ts";
import { mutant } from "./mutant.ts";

export const quorumOfOne = mutant("quorum of one", "P1, C1", "C1 a learned value is chosen", {
  stepAttempt(state, acceptor, reply) {
    const alone = state.members.filter((member) => member.region === acceptor);
    const step = stepAttempt({ ...state, members: alone }, acceptor, reply);
    const send = step.send.flatMap(({ body }) => state.members.map((member) => ({ to: member.region, body })));
    return { ...step, state: { ...step.state, members: state.members }, send };
  },
});

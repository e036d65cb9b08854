/** Broken: a proposer adopts a reported vote under the ballot that has carried its own value early. Violates P4. */
import { stepAttempt } from "../../../../src/paxos/decision.ts";
import { mutant } from "./mutant.ts";

export const adoptsAfterAnEarlyValue = mutant(
  "adopts after an early value",
  "P4, P13",
  "P4 one value for each ballot",
  {
    stepAttempt: (state, acceptor, reply) =>
      stepAttempt({ ...state, proposed: state.proposer.phase === "leading" }, acceptor, reply),
  },
  { ballots: [2, 1], early: [1, 1] },
);

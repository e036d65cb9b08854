/** Broken: after an early value, a proposer counts a promise and ignores its vote. Violates P3. */
import { stepAttempt } from "../../../../src/paxos/decision.ts";
import { slot } from "../../../../src/support/brand.ts";
import { mutant } from "./mutant.ts";

export const insistsAfterAnEarlyValue = mutant(
  "insists after an early value",
  "P3, P13",
  "C2 agreement",
  {
    stepAttempt: (state, acceptor, reply) =>
      stepAttempt(
        state,
        acceptor,
        state.proposed && reply?.type === "promise" ? { ...reply, votes: [], highest: slot(0) } : reply,
      ),
  },
  { early: [1, 1] },
);

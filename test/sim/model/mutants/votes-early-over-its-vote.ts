/** Broken: an acceptor takes an early value although it has a vote. Violates P13: that vote may be for a chosen value. */
import { stepAcceptor } from "../../../../src/paxos/acceptor.ts";
import { slot } from "../../../../src/support/brand.ts";
import { mutant } from "./mutant.ts";

export const votesEarlyOverItsVote = mutant(
  "votes early over its vote",
  "P13",
  "C2 agreement",
  {
    stepAcceptor(view, request, clock) {
      const blind = { ...view, subjectState: () => ({ ...view.subjectState(request.subject), highest: slot(0) }) };
      return stepAcceptor(blind, request, clock);
    },
  },
  { early: [1, 1] },
);

/**
 * Broken: a promise omits the earlier vote. Violates A4: the next proposer finds the slot empty, and a second value is
 * chosen.
 */
import { emptySubjectState, stepAcceptor } from "../../../../src/paxos/acceptor.ts";
import { mutant } from "./mutant.ts";

export const forgetsItsVote = mutant("forgets its vote", "A4", "C2 agreement", {
  stepAcceptor(view, request, clock) {
    const { promised } = view.subjectState(request.subject);
    const forgetful = {
      subjectState: () => ({ ...emptySubjectState, promised }),
      votes: () => ({ votes: [], next: null }),
    };
    return stepAcceptor(forgetful, request, clock);
  },
});

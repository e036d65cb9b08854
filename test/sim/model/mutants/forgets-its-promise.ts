/**
 * Broken: a promise is sent but not stored. Only an accept stores the ballot. Violates A1-A3: the acceptor accepts
 * lower ballots, so a value can be chosen after a proposer has found the slot empty.
 */
import { stepAcceptor } from "../../../../src/paxos/acceptor.ts";
import { mutant } from "./mutant.ts";

export const forgetsItsPromise = mutant("forgets its promise", "A1", "A1-A3 no promise goes down", {
  stepAcceptor(view, request, clock) {
    const outcome = stepAcceptor(view, request, clock);
    return request.type === "prepare" ? { ...outcome, persist: [] } : outcome;
  },
});

/**
 * Broken: a promise is sent before it is written, and a crash in between loses the write. Violates D1: the acceptor
 * restarts without a promise that a proposer relies on.
 */
import { mutant } from "./mutant.ts";

export const answersBeforePersisting = mutant("answers before persisting", "D1", "A1-A3 no promise goes down", {
  persistsFirst: (request) => request.type === "accept",
});

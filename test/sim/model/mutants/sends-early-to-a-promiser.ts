/** Broken: the early value also goes to an acceptor that has promised already. Violates P13: it then counts twice. */
import { stepAttempt } from "../../../../src/paxos/decision.ts";
import { mutant } from "./mutant.ts";

export const sendsEarlyToAPromiser = mutant(
  "sends early to a promiser",
  "P13",
  "C2 agreement",
  {
    stepAttempt(state, acceptor, reply) {
      const step = stepAttempt(state, acceptor, reply);
      const body = step.send[0]?.body;
      return body?.type === "prepare" ? { ...step, send: [...step.send, { to: acceptor, body }] } : step;
    },
  },
  { ballots: [2, 1], early: [1, 1] },
);

/** Broken: the first prepare carries the value. Violates P13: the receiver's promise completes no majority. */
import { startAttempt } from "../../../../src/paxos/decision.ts";
import { mutant } from "./mutant.ts";

export const sendsOnePromiseTooSoon = mutant(
  "sends one promise too soon",
  "P13",
  "C2 agreement",
  {
    startAttempt(subject, members, ballot, own, mayBeEarly) {
      const step = startAttempt(subject, members, ballot, own);
      if (own === null || mayBeEarly !== true) return step;
      const early = step.send.map(({ to, body }) => ({ to, body: { ...body, value: own } }));
      return { ...step, state: { ...step.state, proposed: true }, send: [...step.send, ...early] };
    },
  },
  { ballots: [2, 1], early: [1, 1] },
);

/** P13 in sets of up to five acceptors (`early-sizes/model.ts`). */
import { expect, test } from "vitest";
import { stepAttempt } from "../../../src/paxos/decision.ts";
import { testMembers } from "../../support/memory-acceptor.ts";
import { checkSizes, modelOf } from "./early-sizes/model.ts";
import { explore } from "./explorer.ts";

checkSizes([1, 2, 3, 4, 5]);

test("[P13] the model of five acceptors catches a value that leaves after one promise", () => {
  const tooSoon: typeof stepAttempt = (state, acceptor, reply) => {
    if (state.proposed) return stepAttempt(state, acceptor, reply);
    const next = stepAttempt(state, acceptor, reply);
    const [early] = stepAttempt({ ...state, members: testMembers(acceptor, "y", "z") }, acceptor, reply).send;
    if (early?.body.type !== "prepare") return next;
    const send = state.members.flatMap(({ region: to }) => (to === acceptor ? [] : [{ to, body: early.body }]));
    return { ...next, state: { ...next.state, proposed: true }, send };
  };
  expect(explore(modelOf(5, tooSoon)).violation?.invariant).toBe("P3 no higher vote contradicts a choice");
});

/** The short form of groups. `test/sim/property/decision-groups.test.ts` shows that it loses nothing. */
import { expect, it } from "vitest";
import { ballot } from "../../../src/paxos/ballot.ts";
import { decisionAccept, decisionSubject } from "../../../src/paxos/messages.ts";
import { slot } from "../../../src/support/brand.ts";
import { decodeAcceptorReply, decodeAcceptorRequest } from "../../../src/wire/acceptor-codec.ts";
import { encodeAcceptorReply, encodeAcceptorRequest } from "../../../src/wire/acceptor-codec.ts";

const under = ballot(1, "proposer", "i");
const address = { namespace: "n", region: "enam", set: "s", incarnation: "i", seen: 0 };
const steps = ["a", "b", "c"].map((id) => decisionAccept(decisionSubject(id), under, `value ${id}`));
const request = encodeAcceptorRequest({ type: "group", address, body: { type: "steps", steps } });
const replies = steps.map(() => ({ type: "accepted", ballot: under, slot: slot(1) }) as const);
const reply = encodeAcceptorReply({ type: "group", counter: 1, replies }, 0);

it("[W4] a run states its ballot once", () => {
  expect([request, reply].map((message) => message.match(/proposer/g)?.length)).toEqual([1, 1]);
});

it.each([
  ["a missing value", ',"value c"', "", "a value for each step"],
  ["a value that is no text", '"value c"', "3", "not a list of values"],
  ["a name that is no subject", "decision/c", "c", "not a list of subjects"],
  ["a repeated decision", "decision/c", "decision/a", "another decision"],
  ["the log", "decision/c", "log", "another decision"],
])("[W4] [P6] a run with %s is refused", (_, right, wrong, reason) => {
  expect(JSON.stringify(decodeAcceptorRequest(request.replace(right, wrong)))).toContain(reason);
});

it("[W4] a run cannot stand for more replies than a group has steps", () => {
  expect(JSON.stringify(decodeAcceptorReply(reply.replace("},3]", "},1000000000]")))).toContain("more replies");
});

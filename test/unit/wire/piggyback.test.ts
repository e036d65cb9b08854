/** Piggybacked prepares travel in the envelope, and the body is `identify`. */
import { expect, it } from "vitest";
import { ballot } from "../../../src/paxos/ballot.ts";
import { decisionSubject, LOG, type AcceptorRequest, type Subject } from "../../../src/paxos/messages.ts";
import { decodeAcceptorRequest, encodeAcceptorRequest } from "../../../src/wire/acceptor-codec.ts";

const identify = { type: "founding", namespace: "n", region: "enam", body: { type: "identify" } } as const;
const [a, b] = [decisionSubject("a"), decisionSubject("b")];
const carrying = (...subjects: readonly Subject[]): AcceptorRequest & { readonly type: "founding" } => ({
  ...identify,
  prepares: { regions: ["wnam", "enam", "weur"], ballot: ballot(1, "p", "p"), subjects },
});

function sendThroughCodec(request: AcceptorRequest): AcceptorRequest {
  const result = decodeAcceptorRequest(encodeAcceptorRequest(request));
  return result.ok ? result.body : expect.fail(JSON.stringify(result.why));
}

it("[F14, W1] the prepares arrive, and the body is a plain query", () => {
  expect(sendThroughCodec(carrying(a, b))).toStrictEqual(carrying(a, b));
  expect(JSON.parse(encodeAcceptorRequest(carrying(a, b)))).toHaveProperty("body", identify);
});

it("[F14, P6] prepares for the log, or two for one decision, are dropped", () => {
  expect(sendThroughCodec(carrying(a, LOG))).toStrictEqual(identify);
  expect(sendThroughCodec(carrying(a, a))).toStrictEqual(identify);
});

it("[F14] no other message of an initialization carries prepares", () => {
  const body = { type: "mint", cluster: "c", regions: ["enam"] } as const;
  expect(sendThroughCodec({ ...carrying(a), body })).toStrictEqual({ ...identify, body });
});

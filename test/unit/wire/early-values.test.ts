/** Early values travel in the envelope, and the body is a query of the identity. */
import { expect, it } from "vitest";
import { ballot } from "../../../src/paxos/ballot.ts";
import { decisionSubject, type AcceptorRequest, type Prepare } from "../../../src/paxos/messages.ts";
import { slot } from "../../../src/support/brand.ts";
import { decodeAcceptorRequest, encodeAcceptorRequest } from "../../../src/wire/acceptor-codec.ts";
import { withMore } from "../../../src/wire/extension.ts";

const address = { namespace: "n", region: "enam", set: "s", incarnation: "i", seen: 0 };
const prepare = (id: string, value?: string): Prepare => ({
  type: "prepare",
  subject: decisionSubject(id),
  ballot: ballot(1, "p", "p"),
  from: slot(1),
  ...(value !== undefined && { value }),
});
const single = (body: Prepare): AcceptorRequest => ({ type: "protocol", address, body });
const group = (...steps: readonly Prepare[]): AcceptorRequest => ({
  type: "group",
  address,
  body: { type: "steps", steps },
});
const identify: AcceptorRequest = { type: "founding", namespace: "n", region: "enam", body: { type: "identify" } };
const bodyOf = (text: string): unknown => (JSON.parse(text) as { body: unknown }).body;

function decoded(text: string): AcceptorRequest {
  const result = decodeAcceptorRequest(text);
  return result.ok ? result.body : expect.fail(JSON.stringify(result.why));
}

it.for([
  { name: "a single prepare", early: single(prepare("a", '"}')), plain: single(prepare("a")) },
  {
    name: "a group",
    early: group(prepare("a", "one"), prepare("b"), prepare("c", "")),
    plain: group(prepare("a"), prepare("b"), prepare("c")),
  },
])("[P13, W1] $name arrives with its early values, and its body is a query", ({ early, plain }) => {
  const text = encodeAcceptorRequest(early);
  expect(decoded(text)).toStrictEqual(early);
  expect(bodyOf(text)).toEqual(identify);
  expect(encodeAcceptorRequest(plain)).not.toContain("more");
});

it.for([7, {}, single(prepare("a", "v"))])("[P13, W1] the invalid early request %j leaves the query", (early) => {
  expect(decoded(withMore(encodeAcceptorRequest(identify), { early }))).toStrictEqual(identify);
});

/** Sends random pages of decisions through the codec, in both forms, and through the decoder that several replies share. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { ballot } from "../../../src/paxos/ballot.ts";
import type { DecisionRow } from "../../../src/paxos/change/messages.ts";
import { BEFORE_DECISIONS } from "../../../src/paxos/change/pages.ts";
import { decisionSubject, type AcceptorReply } from "../../../src/paxos/messages.ts";
import { slot } from "../../../src/support/brand.ts";
import { decodeAcceptorReply, encodeAcceptorReply, sharedReplyDecoder } from "../../../src/wire/acceptor-codec.ts";
import { bodyOf } from "../../support/acceptor-objects.ts";
import { withErrorInReport } from "../../support/properties.ts";

/** Few ballots, so that many are equal, or differ in only one field. */
const ballots = fc
  .tuple(fc.integer({ min: 1, max: 2 }), fc.constantFrom("p", "q"), fc.constantFrom("i", "j"))
  .map((fields) => ballot(...fields));
const votes = fc.record(
  {
    slot: fc.constant(slot(1)),
    ballot: ballots,
    value: fc.constantFrom("", "é😀\0", '{"v":1,"clock":1,', '{"v":1,"clock":2,'),
    inherited: fc.constant(true as const),
  },
  { requiredKeys: ["slot", "ballot", "value"] },
);
const pages = fc
  .array(fc.record({ promised: ballots, vote: fc.option(votes) }), { maxLength: 12 })
  .map((rows) => rows.map((row, at): DecisionRow => ({ subject: decisionSubject(`"${10 + at}`), ...row })));

function replyOf(rows: readonly DecisionRow[], form: { readonly short?: true } = {}): AcceptorReply {
  const page = { kind: "decisions", after: BEFORE_DECISIONS, upTo: null, rows, ...form } as const;
  return { type: "change", body: { type: "page", page, previous: null } };
}

test("[W8] a page arrives unchanged in both forms", async () => {
  const property = fc.property(pages, fc.constantFrom({}, { short: true } as const), (rows, form) => {
    const received = bodyOf(decodeAcceptorReply(encodeAcceptorReply(replyOf(rows, form), 1)));
    expect(received, "W8 the rows arrive unchanged").toEqual(replyOf(rows));
  });
  await fc.assert(property, withErrorInReport);
});

test("[W8] two replies share their decoding exactly if their pages are equal", async () => {
  const property = fc.property(pages, votes, fc.nat(), (rows, vote, at) => {
    const changed = rows.map((row, position) => (position === at % rows.length ? { ...row, vote } : row));
    const decode = sharedReplyDecoder();
    const [first, copy, other] = [rows, structuredClone(rows), changed].map((sent, clock) =>
      bodyOf(decode(encodeAcceptorReply(replyOf(sent, { short: true }), clock))),
    );
    expect(copy, "W8 equal pages are decoded once").toBe(first);
    expect(other, "W8 each reply keeps its own rows").toEqual(replyOf(changed));
  });
  await fc.assert(property, withErrorInReport);
});

test.each([
  [["log", 0]],
  [["decision/a"]],
  [["decision/a", 1]],
  [["decision/a", "length"]],
  [["decision/a", 0, 0]],
  [["decision/a", 0, -1, "v"]],
  [["decision/a", 0, 0, 7]],
  [["decision/a", 0, 0, "v", false]],
  [["decision/a", 0, 0, "v", true, true]],
  [{ subject: "decision/a" }],
])("[W8] a short page with the row %j is refused", (row) => {
  const sound = { subject: decisionSubject("a"), promised: ballot(1, "p", "i"), vote: null };
  const text = encodeAcceptorReply(replyOf([sound], { short: true }));
  expect(decodeAcceptorReply(text).ok).toBe(true);
  expect(decodeAcceptorReply(text.replace('["decision/a",0]', JSON.stringify(row))).ok).toBe(false);
});

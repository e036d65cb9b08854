/** The text that acceptors store for a proposal. */
import { expect, it } from "vitest";
import { decodeProposal, encodeProposal } from "../../../src/wire/decision-value.ts";

it.each([[[104, 105]], [[0, 255]]])("decodes a proposal with the bytes %j", (bytes) => {
  const proposal = { id: "key/a", value: Uint8Array.from(bytes) };
  expect(decodeProposal(encodeProposal(proposal))).toEqual(proposal);
});

it.each([
  "",
  "null",
  '"ab"',
  '["p","ta"]',
  '{"proposal":"p"}',
  '{"proposal":1,"value":"ta"}',
  '{"proposal":"p","value":1}',
  '{"proposal":"p","value":"a"}',
  '{"proposal":"p","value":"ta","more":1}',
])("refuses the text %j", (text) => {
  expect(decodeProposal(text)).toBeNull();
});

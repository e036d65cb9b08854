/** The mark on a result whose keys have moved. A gateway of the last release refuses a body with an unknown field. */
import { expect, it } from "vitest";
import type { ClientReply } from "../../../src/replica/messages.ts";
import { revision, type ByteString } from "../../../src/support/brand.ts";
import { decodeClientReply, encodeClientReply } from "../../../src/wire/client-codec.ts";

const plain = { type: "result", result: { type: "entry", entry: null }, revision: revision(3), ageMs: 0 } as const;
const marked = { ...plain, movedTo: "shop" };
const move = { prefix: "kb/" as ByteString, to: "shop", state: "moved", revision: revision(3) } as const;
const batchOf = (last: ClientReply): ClientReply => ({ type: "batch", replies: [plain, last] });

it.each([
  ["alone", marked, plain],
  ["for a watch", { ...plain, moves: [move] }, plain],
  ["in a batch", batchOf(marked), batchOf(plain)],
])("[O11] the mark travels beside an unchanged body, %s", (_, reply, unmarked) => {
  const encoded = encodeClientReply(reply);
  expect(decodeClientReply(encoded)).toHaveProperty("body", reply);
  const { more: _more, ...rest } = JSON.parse(encoded) as { readonly more?: unknown };
  expect(rest).toEqual(JSON.parse(encodeClientReply(unmarked)));
});

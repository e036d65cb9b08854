/** The fields that travel in the envelope arrive, and leave the body as it is. */
import { expect, it } from "vitest";
import type { ClientReply, DigestRound, PeerReply, PeerRequest } from "../../../src/replica/messages.ts";
import { revision, slot } from "../../../src/support/brand.ts";
import { decodeClientReply, encodeClientReply } from "../../../src/wire/client-codec.ts";
import { withMore } from "../../../src/wire/extension.ts";
import {
  decodePeerReply,
  decodePeerRequest,
  encodePeerReply,
  encodePeerRequest,
} from "../../../src/wire/peer-codec.ts";

const whole = { after: null, upTo: null };
const round: DigestRound = {
  version: "0.3.0",
  slot: slot(32),
  ranges: [{ after: ["k\0\u00ff"], upTo: null }, whole, { after: null, upTo: ["l", "k"] }, whole, whole, whole, whole],
  digests: { wnam: "0123456789abcdef" },
};
const bodyOf = (text: string): unknown => (JSON.parse(text) as { body: unknown }).body;

it.for<readonly [PeerRequest, object]>([
  [{ type: "learn", entries: [{ slot: slot(1), value: "v" }], leader: "wnam" }, { round }],
  [{ type: "digest", applied: slot(1), knows: 3 }, { round }],
  [{ type: "snapshot", id: null, cursor: null }, { atLeast: 7 }],
])("[W1] a request keeps its body, and its new fields arrive: %j", ([plain, more]) => {
  const request = { ...plain, ...more };
  const text = encodePeerRequest("enam", request);
  expect(bodyOf(text)).toEqual(bodyOf(encodePeerRequest("enam", plain)));
  expect(decodePeerRequest(text)).toMatchObject({ ok: true, body: { request } });
});

it.for<readonly [PeerReply, object]>([
  [{ type: "progress", applied: slot(1), knows: 3 }, { round }],
  [{ type: "no-snapshot" }, { state: { slot: 7, reason: "stale" } }],
])("[W1] a reply keeps its body, and its new fields arrive: %j", ([plain, more]) => {
  const text = encodePeerReply({ ...plain, ...more });
  expect(bodyOf(text)).toEqual(bodyOf(encodePeerReply(plain)));
  expect(decodePeerReply(text)).toMatchObject({ ok: true, body: { ...plain, ...more } });
});

it("[W1] a status keeps its body, and its details arrive", () => {
  const position = { applied: slot(1), revision: revision(2), logTime: 3, firstKept: slot(1) };
  const status = { region: "wnam", ...position, leading: false, leader: null, waiting: 0, halted: null, digest: null };
  const details = { version: "0.3.0", reloading: "differs", lastReload: null, disputed: null } as const;
  const reply: ClientReply = { type: "status", status: { ...status, details } };
  expect(bodyOf(encodeClientReply(reply))).toEqual({ type: "status", status });
  expect(decodeClientReply(encodeClientReply(reply))).toMatchObject({ ok: true, body: reply });
});

it("[W1] a round that does not fit this version's tables is left out, and the message still counts", () => {
  const plain = { type: "progress", applied: slot(1), knows: 3 } as const;
  const decoded = decodePeerReply(encodePeerReply({ ...plain, round: { ...round, ranges: [whole] } }));
  expect(decoded.ok && decoded.body).toEqual(plain);
});

it("[W1] a field of the envelope that this version does not know is left out, and the message still counts", () => {
  const request = { type: "snapshot", id: "s", cursor: "c" } as const;
  const decoded = decodePeerRequest(withMore(encodePeerRequest("enam", request), { newer: true }));
  expect(decoded.ok && decoded.body.request).toEqual(request);
});

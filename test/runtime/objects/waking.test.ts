/** The calls with which a new gateway wakes the real objects. */
import { expect, it } from "vitest";
import { decodeAcceptorReply } from "../../../src/wire/acceptor-codec.ts";
import { readRevision } from "../../../workers/replica-client/reads.ts";
import { contextWith } from "../contexts.ts";

it("[L37] a client's first read wakes each acceptor, and initializes none", async () => {
  const replies: Promise<string | null>[] = [];
  const context = contextWith((real) => ({
    async call(port, address, message) {
      const reply = real.call(port, address, message, 60_000);
      if (port === "acceptor") replies.push(reply);
      return reply;
    },
  }));
  await readRevision(context, { type: "linearizable" });
  await readRevision(context, { type: "linearizable" });
  const decoded = (await Promise.all(replies)).map((text) => decodeAcceptorReply(text ?? ""));
  expect(decoded).toMatchObject(context.regions.map(() => ({ body: { identity: { type: "empty" } } })));
});

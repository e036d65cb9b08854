/** L10: what a gateway sends to a replica of another version, while a deployment is upgraded. */
import { expect, it } from "vitest";
import type { ClientReply, ClientRequest, WriteRequest } from "../../../../../src/replica/messages.ts";
import { oldestPeerSemantics, SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { logTime, requestId, revision } from "../../../../../src/support/brand.ts";
import { decodeClientRequest, encodeClientBody, encodeClientReply } from "../../../../../src/wire/client-codec.ts";
import { anyRead } from "../../../../../workers/replica-client/renewing.ts";
import { askOneReplica } from "../../../../../workers/replica-client/stages.ts";
import { contextWith } from "../../../../support/gateway/context.ts";
import { put, together } from "../../../../support/store/driver.ts";
import { newestOperation } from "../../../../support/store/newest-operation.ts";

const write: WriteRequest = {
  type: "write",
  id: requestId("key/k"),
  deadline: logTime(1_800_000_000_000),
  operation: together([put("a", "1"), put("b", "1")]),
};
const newerWrite = { ...write, operation: newestOperation };
const answer: ClientReply = { type: "result", result: { type: "entry", entry: null }, revision: revision(1), ageMs: 0 };
const refusal = { type: "failed", failure: "unknown-semantics", outcome: "not-applied" };

/** A replica that gives the same answer to every request, and states its semantics in it. */
function replicaWith(semantics: number) {
  const state = { semantics, isDown: false, received: [] as string[] };
  const context = contextWith(async (_port, _address, payload) => {
    const decoded = decodeClientRequest(payload);
    if (!decoded.ok || state.isDown) return Promise.resolve(null);
    state.received.push(payload.includes(encodeClientBody(anyRead)) ? "question for the version" : decoded.body.type);
    return encodeClientReply(answer).replace(/"semantics":\d+/, `"semantics":${state.semantics}`);
  });
  return { state, ask: async (one: ClientRequest) => askOneReplica(context, one, context.now() + 1_000, "wnam") };
}

/** A replica whose older semantics the gateway has learned. */
async function knownReplicaWith(semantics: number): Promise<ReturnType<typeof replicaWith>> {
  const replica = replicaWith(semantics);
  await replica.ask(anyRead);
  replica.state.received.length = 0;
  return replica;
}

it("[L10] a new gateway sends a request of the last release without asking for the replica's version", async () => {
  const { state, ask } = replicaWith(SEMANTICS);
  await ask(write);
  expect(state.received).toEqual(["write"]);
});

it("[L10] a write does not go to a replica that has reported older semantics", async () => {
  const { state, ask } = await knownReplicaWith(oldestPeerSemantics);
  const detail = expect.stringContaining(`wnam reports ${oldestPeerSemantics}`) as unknown;
  expect(await ask(newerWrite)).toEqual({ ...refusal, detail });
  expect(state.received).toEqual(["question for the version"]);
});

it("[L10] each request of a refused batch gets the refusal", async () => {
  const { ask } = await knownReplicaWith(oldestPeerSemantics);
  expect(await ask({ type: "batch", requests: [write, newerWrite] })).toMatchObject({ replies: [refusal, refusal] });
});

it("[L10] a gateway notices that a replica was upgraded, and takes its silence for no refusal", async () => {
  const { state, ask } = await knownReplicaWith(oldestPeerSemantics);
  state.isDown = true;
  expect(await ask(newerWrite)).toBeNull();
  Object.assign(state, { isDown: false, semantics: SEMANTICS });
  await ask(newerWrite);
  expect(state.received).toEqual(["question for the version", "write"]);
});

it("requests are refused at once if escapes make them longer than a message", async () => {
  const { state, ask } = replicaWith(SEMANTICS);
  const one = { ...write, operation: put("\u0001".repeat(1000), "x".repeat(1500)) };
  const requests = Array.from({ length: 1000 }, () => one);
  const replies = requests.map(() => ({ failure: "too-large", outcome: "not-applied" }));
  expect(await ask({ type: "batch", requests })).toMatchObject({ replies });
  expect(state.received).toEqual([]);
});

/** Coalescing of small requests: each receives its own response, and none waits for a cancelled request. */
import { describe, expect, it } from "vitest";
import type { ClientReply, ClientRequest } from "../../../../../src/replica/messages.ts";
import { userKey } from "../../../../../src/store/shared/key-space.ts";
import { allOf } from "../../../../../src/store/engine/keys/ranges.ts";
import type { Transaction } from "../../../../../src/store/shared/transaction.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { logTime, requestId, revision } from "../../../../../src/support/brand.ts";
import { byteString, utf8 } from "../../../../../src/support/bytes.ts";
import { coalesce } from "../../../../../workers/replica-client/stages/coalesce.ts";
import { askReplicas } from "../../../../../workers/replica-client/stages.ts";
import { settled, Fixture } from "../../fixture.ts";

const put = (name: string, bytes = 1): ClientRequest => ({
  type: "write",
  id: requestId(name),
  deadline: logTime(1),
  operation: { type: "put", key: userKey(utf8(name)), value: new Uint8Array(bytes), condition: { type: "always" } },
});
const get = (name: string, consistency: "linearizable" | "local" = "linearizable"): ClientRequest => ({
  type: "read",
  consistency: consistency === "local" ? { type: "local", maxAgeMs: null } : { type: consistency },
  query: { type: "get", key: userKey(utf8(name)) },
});

/** Says which request it answers: by the number of characters in its name. */
function answerTo(request: ClientRequest): ClientReply {
  if (request.type === "batch")
    return { type: "batch", replies: request.requests.map((one) => answerTo(one)) } as ClientReply;
  if (request.type === "write") {
    const outcome = {
      type: "put",
      revision: revision(request.id.length),
      version: 1,
      createRevision: revision(1),
      renewedOnly: false,
    } as const;
    return { type: "outcome", outcome, revision: revision(request.id.length) };
  }
  return { type: "failed", failure: "too-large", outcome: "not-applied", detail: "too much at once" };
}

class CoalescingFixture extends Fixture {
  ask(request: ClientRequest): Promise<ClientReply | null> {
    return coalesce(this.context, request, this.context.now() + 100, "wnam");
  }

  async answer(at: number): Promise<void> {
    await this.reply(at, answerTo(this.call(at).request));
  }

  /** How many requests each call carried. */
  get sizes(): readonly number[] {
    return this.calls.map(({ request }) => (request.type === "batch" ? request.requests.length : 1));
  }
}

const revisionIn = (reply: ClientReply | null): number | null => (reply?.type === "outcome" ? reply.revision : null);

/** Calls are known to take longer than the gap between them, and one is under way. */
async function busy(): Promise<CoalescingFixture> {
  const fixture = new CoalescingFixture();
  for (let i = 0; i < 40; i += 1) {
    const asked = fixture.ask(put("warm"));
    await fixture.pass(limits.gateway.coalescingMs + 5);
    await fixture.answer(fixture.calls.length - 1);
    await asked;
  }
  fixture.calls.length = 0;
  void fixture.ask(put("a"));
  await settled();
  expect(fixture.sizes).toEqual([1]);
  return fixture;
}

describe("requests to one replica", () => {
  it("are sent at once while few are in flight", async () => {
    const fixture = new CoalescingFixture();
    const asked = fixture.ask(put("abc"));
    await settled();
    await fixture.answer(0);
    expect(revisionIn(await asked)).toBe(3);
  });

  it("[U1] are coalesced while one is in flight, and each receives its own response", async () => {
    const fixture = await busy();
    const asked = ["b".repeat(3), "b".repeat(4), "b".repeat(5)].map((name) => fixture.ask(put(name)));
    await fixture.pass(limits.gateway.coalescingMs - 1);
    expect(fixture.sizes).toEqual([1]);
    await fixture.pass(1);
    expect(fixture.sizes).toEqual([1, 3]);
    await fixture.answer(1);
    expect((await Promise.all(asked)).map((reply) => revisionIn(reply))).toEqual([3, 4, 5]);
  });

  it("gather by kind: an answer waits for no other kind", async () => {
    const fixture = await busy();
    void fixture.ask(get("a"));
    void fixture.ask(get("a", "local"));
    await settled();
    expect(fixture.sizes).toEqual([1, 1, 1]);
  });

  it("are not coalesced with requests for another replica", async () => {
    const fixture = await busy();
    void coalesce(
      { ...fixture.context, regions: ["enam", "wnam", "weur"] },
      put("b"),
      fixture.context.now() + 100,
      "wnam",
    );
    void fixture.ask(put("c"));
    await settled();
    expect(fixture.sizes).toEqual([1, 1]);
  });

  it("do not gather when they are large, or may wait, or answer much", async () => {
    const fixture = await busy();
    void fixture.ask(put("large", limits.gateway.coalescedBytes));
    const range = { key: byteString(utf8("ka")), end: null };
    void fixture.ask({
      type: "watch",
      query: { range, from: { revision: revision(1), index: 0 }, puts: true, deletes: true, previous: false },
      maxBytes: 1,
      waitMs: 1,
    });
    await settled();
    expect(fixture.sizes).toEqual([1, 1, 1]);
  });

  const one = { key: userKey(utf8("a")), end: null };
  const many = { ...one, end: userKey(utf8("b")) };
  const compare = { range: one, result: "equal", operand: { type: "mod", number: 2 } } as const;
  const change = { type: "put", key: one.key, value: utf8("v"), lease: null, previous: false } as const;
  const removal = { type: "delete", range: one, previous: false } as const;
  const empty = { compares: [], success: [], failure: [] };

  it.for<readonly [string, Partial<Transaction>, number]>([
    ["changes single keys", { compares: [compare], success: [change], failure: [removal] }, 0],
    ["has 16 parts", { compares: Array(14).fill(compare), success: [change], failure: [change] }, 0],
    ["has 17 parts", { compares: Array(15).fill(compare), success: [change], failure: [change] }, 1],
    ["compares a range", { compares: [compare, { ...compare, range: many }], success: [change] }, 1],
    ["deletes a range", { success: [change], failure: [{ ...removal, range: many }] }, 1],
    ["returns a replaced entry", { success: [{ ...change, previous: true }], failure: [change] }, 1],
    ["returns a deleted entry", { success: [{ ...removal, previous: true }] }, 1],
    ["reads a key", { success: [change], failure: [{ type: "range", query: allOf(one) }] }, 1],
    ["is nested", { success: [{ type: "txn", transaction: { ...empty, success: [change] } }] }, 1],
  ])("gather only plain transactions: one that %s", async ([, parts, alone]) => {
    const fixture = await busy();
    const operation = { type: "txn", transaction: { ...empty, ...parts } } as const;
    void fixture.ask({ type: "write", id: requestId("t"), deadline: logTime(1), operation });
    await settled();
    expect(fixture.sizes).toHaveLength(1 + alone);
  });

  it("leave without waiting any longer once one call can carry no more", async () => {
    const fixture = await busy();
    for (let i = 0; i < limits.gateway.coalescedRequests; i += 1) void fixture.ask(put(`n${i}`));
    await settled();
    expect(fixture.sizes).toEqual([1, limits.gateway.coalescedRequests]);
  });

  it("are asked again alone, when together they are answered that it is too much", async () => {
    const fixture = await busy();
    void fixture.ask(get("x"));
    const crowd = ["v", "w"].map((name) => fixture.ask(get(name)));
    await fixture.pass(limits.gateway.coalescingMs);
    const before = fixture.calls.length;
    await fixture.answer(before - 1);
    expect(fixture.sizes.slice(before)).toEqual([1, 1]);
    await fixture.answer(before);
    await fixture.answer(before + 1);
    expect((await Promise.all(crowd)).map((reply) => reply?.type)).toEqual(["failed", "failed"]);
  });

  it("try another replica when the call fails", async () => {
    const fixture = await busy();
    const asked = [fixture.ask(put("b")), fixture.ask(put("bb"))];
    await fixture.pass(limits.gateway.coalescingMs);
    fixture.call(1).end(null);
    expect(await Promise.all(asked)).toEqual([null, null]);
  });

  it("time out individually when the request that sent them is cancelled", async () => {
    const fixture = await busy();
    const asked = askReplicas({ ...fixture.context, regions: ["wnam"] }, put("b"));
    const problem = asked.catch((error: unknown) => error);
    await fixture.pass(limits.gateway.coalescingMs);
    expect(fixture.sizes).toEqual([1, 1]);
    await fixture.pass(limits.gateway.gatewayMs);
    expect(await problem).toMatchObject({ code: "no-quorum", options: { outcome: "unknown" } });
  });

  it("are taken along by the second, when the first of them was cut off before it left", async () => {
    const fixture = await busy();
    const asked = [fixture.ask(put("b")), fixture.ask(put("bb")), fixture.ask(put("bbb"))];
    // The first one's timer never rings.
    fixture.cutOff(limits.gateway.coalescingMs);
    await fixture.pass(limits.gateway.coalescingWaitMs);
    expect(fixture.sizes).toEqual([1]);
    await fixture.pass(1);
    expect(fixture.sizes).toEqual([1, 3]);
    await fixture.answer(1);
    expect((await Promise.all(asked)).map((reply) => revisionIn(reply))).toEqual([1, 2, 3]);
  });

  it("are taken along by the next, when the first two of them were cut off", async () => {
    const fixture = await busy();
    const asked = [fixture.ask(put("b")), fixture.ask(put("bb"))];
    fixture.cutOff(limits.gateway.coalescingMs);
    fixture.cutOff(limits.gateway.coalescingWaitMs + 1);
    await fixture.pass(limits.gateway.coalescingWaitMs + 2);
    expect(fixture.sizes).toEqual([1]);
    const next = fixture.ask(put("bbb"));
    await settled();
    expect(fixture.sizes).toEqual([1, 3]);
    await fixture.answer(1);
    expect((await Promise.all([...asked, next])).map((reply) => revisionIn(reply))).toEqual([1, 2, 3]);
  });

  it("last until they are answered, whatever becomes of their clients: others may depend on them", async () => {
    const fixture = await busy();
    const lasting: Promise<unknown>[] = [];
    const context = { ...fixture.context, afterwards: (work: Promise<unknown>) => void lasting.push(work) };
    const asked = ["b", "c"].map((name) => coalesce(context, put(name), context.now() + 100, "wnam"));
    expect(lasting).toHaveLength(2);
    await fixture.pass(limits.gateway.coalescingMs);
    await fixture.answer(1);
    expect(await Promise.all(lasting)).toEqual(await Promise.all(asked));
  });

  it("go on at once, when calls that never ended are long past their time", async () => {
    const fixture = await busy();
    await fixture.pass(101);
    void fixture.ask(put("b"));
    await settled();
    expect(fixture.sizes).toEqual([1, 1]);
  });
});

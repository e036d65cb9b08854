/** Several requests in one message, through the whole core. Each has its own result, and all return in one reply. */
import { beforeEach, describe, expect, it } from "vitest";
import type { ClientReply, ReadRequest, WriteRequest } from "../../../src/replica/messages.ts";
import { requestId, slot } from "../../../src/support/brand.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { seededRandom } from "../../../src/support/random.ts";
import { rangeStart } from "../../../src/store/engine/keys/ranges.ts";
import { Driver, key, put } from "../../support/store/driver.ts";
import { queryOf, rangeFrom, rangeStep, transaction } from "../../support/store/transactions.ts";
import { ReplicaHarness, members } from "./harness.ts";

const local = { type: "local", maxAgeMs: null } as const;
const get = (name: string, consistency: ReadRequest["consistency"] = local): ReadRequest => ({
  type: "read",
  consistency,
  query: { type: "get", key: key(name) },
});
const write = (id: string): WriteRequest => ({
  type: "write",
  id: requestId(id),
  operation: { type: "put", key: key(id), value: utf8(id), condition: { type: "always" } },
});

let harness: ReplicaHarness;
let source: Driver;
const holds = (name: string, bytes: number): void => {
  source.now = harness.now;
  const text = source.batch([source.command(put(name, "x".repeat(bytes)))]);
  source.applyText(text);
  harness.learn(text);
};
const replies = (handle: number): readonly ClientReply[] | null => {
  const reply = harness.answer(handle);
  return reply?.type === "batch" ? reply.replies : null;
};

beforeEach(() => {
  harness = new ReplicaHarness(seededRandom(1), members);
  source = new Driver();
});

describe("requests in one message", () => {
  it("are answered in order, and at once if all are ready", () => {
    holds("a", 3);
    harness.ask(1, { type: "batch", requests: [get("a"), get("b"), get("a")] });
    expect(replies(1)).toMatchObject([
      { result: { type: "entry", entry: { modRevision: 2 } } },
      { result: { type: "entry", entry: null } },
      { result: { type: "entry", entry: { modRevision: 2 } } },
    ]);
    expect(harness.answered.filter((handle) => handle !== 0)).toEqual([1]);
  });

  it("wait for the slowest and keep their order", () => {
    holds("a", 3);
    harness.ask(1, { type: "batch", requests: [get("a", { type: "linearizable" }), get("a")] });
    harness.ask(2, get("a"));
    expect([replies(1), harness.answer(2)?.type]).toEqual([null, "result"]);
    for (const { call } of harness.sent.splice(0)) {
      const body = {
        type: "standing",
        promised: null,
        votes: [],
        floor: slot(0),
        highest: slot(1),
        next: null,
      } as const;
      harness.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 1, body } });
    }
    expect(replies(1)).toHaveLength(2);
  });

  it("[X1] [U1] writes among them have outcomes of their own, remembered or unknown", () => {
    source.now = harness.now;
    const command = source.command(write("known").operation, { id: "known" });
    harness.learn(source.batch([command]));
    harness.ask(1, { type: "batch", requests: [write("known"), get("known"), write("new")] });
    expect(replies(1)).toBeNull();
    for (let n = 0; n < 100 && replies(1) === null; n += 1) {
      harness.now += 100;
      for (const { call, to } of harness.sent.splice(0)) {
        harness.step({ type: to.kind === "acceptor" ? "acceptor-answer" : "replica-answer", call, reply: null });
      }
      harness.step({ type: "wake" });
    }
    expect(replies(1)).toMatchObject([
      { type: "outcome", outcome: { type: "put", revision: 2 } },
      { type: "result", result: { entry: { modRevision: 2 } } },
      { type: "failed", failure: "no-quorum" },
    ]);
  });

  it("[X1] a duplicate write is applied once, and both copies get the outcome", () => {
    harness.ask(1, { type: "batch", requests: [write("once"), write("once")] });
    source.now = harness.now;
    harness.learn(source.batch([source.command(write("once").operation, { id: "once" })]));
    expect(replies(1)).toMatchObject([
      { outcome: { revision: 2, version: 1 } },
      { outcome: { revision: 2, version: 1 } },
    ]);
  });

  it("of two messages are not mixed up, nor with requests that came alone", () => {
    const messages = [1, 2, 3].map((handle) => ({ handle, name: `k${handle}` }));
    for (const { name } of messages) holds(name, 1);
    for (const { handle, name } of messages) {
      harness.ask(handle, { type: "batch", requests: [get(name), get(name, { type: "linearizable" })] });
    }
    harness.ask(4, get("k1", { type: "linearizable" }));
    for (let n = 0; n < 3; n += 1) {
      for (const { call } of harness.sent.splice(0)) {
        const body = {
          type: "standing",
          promised: null,
          votes: [],
          floor: slot(0),
          highest: slot(3),
          next: null,
        } as const;
        harness.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 1, body } });
      }
      harness.now += limits.log.barrierGapMs;
      harness.step({ type: "wake" });
    }
    for (const { handle, name } of messages) {
      const entry = { result: { entry: { key: key(name) } } };
      expect(replies(handle)).toMatchObject([entry, entry]);
    }
    expect(harness.answer(4)).toMatchObject({ type: "result" });
  });
});

describe("the reply to one message", () => {
  const tooLarge = { type: "failed", failure: "too-large", outcome: "not-applied" };

  it("is bounded: each read beyond the limit is rejected separately", () => {
    holds("large", 500_000);
    holds("small", 10);
    const many = Math.floor(limits.store.batchResultBytes / 500_000);
    const requests = [...Array.from({ length: many + 2 }, () => get("large")), get("small")];
    harness.ask(1, { type: "batch", requests });
    const answers = replies(1) ?? [];
    expect(answers.slice(0, many)).toMatchObject(Array.from({ length: many }, () => ({ type: "result" })));
    expect(answers.slice(many, many + 2)).toMatchObject([tooLarge, tooLarge]);
    expect(answers.at(-1)).toMatchObject({ type: "result", result: { entry: { key: key("small") } } });
  });

  it("needs no values that cannot fit it", () => {
    holds("large", 500_000);
    const requests = Array.from({ length: 200 }, () => get("large"));
    const bytes = harness.sql.bytesReadBy(() => harness.ask(1, { type: "batch", requests }));
    expect(bytes).toBeLessThan(1.2 * limits.store.batchResultBytes);
  });

  it("[L17] waits for the next barrier if the event has read too much for other messages", () => {
    holds("large", 500_000);
    const handles = Array.from({ length: 12 }, (_, at) => at + 1);
    const requests = Array.from({ length: 8 }, () => get("large", { type: "linearizable" }));
    for (const handle of handles) harness.ask(handle, { type: "batch", requests });

    const answered = (): number => handles.filter((handle) => replies(handle) !== null).length;
    const body = { type: "standing", promised: null, votes: [], floor: slot(0), highest: slot(1), next: null } as const;
    let most = 0;
    for (let round = 0; round < 10; round += 1) {
      for (const { call } of harness.sent.splice(0)) {
        const before = answered();
        harness.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 1, body } });
        most = Math.max(most, answered() - before);
      }
      harness.now += limits.log.barrierGapMs;
      harness.step({ type: "wake" });
    }
    expect(most).toBe(4);
    expect(handles.flatMap((handle) => replies(handle) ?? []).filter(({ type }) => type === "result")).toHaveLength(96);
  });

  it.each<[string, ReadRequest["query"]]>([
    ["listings", { type: "list", prefix: key(""), after: null, limit: 9, revision: null }],
    ["ranges", { type: "range", range: queryOf(rangeFrom("a", "z")), place: rangeStart }],
    ["transactions", { type: "transaction", transaction: transaction([], [rangeStep("a", "z")]) }],
  ])("counts %s by what they hold", (_, query) => {
    for (const name of ["a", "b"]) holds(name, 500_000);
    const one: ReadRequest = { type: "read", consistency: local, query };
    harness.ask(1, { type: "batch", requests: Array.from({ length: 9 }, () => one) });
    const failures = (replies(1) ?? []).filter(({ type }) => type === "failed").length;
    expect(failures).toBeGreaterThan(3);
    expect(failures).toBeLessThan(7);
  });
});

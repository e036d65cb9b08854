/** Large values at a replica: their batches, and how much memory one event takes. */
import { describe, expect, it, vi } from "vitest";
import type { ReadRequest, WatchRequest } from "../../../src/replica/messages.ts";
import { commandKey, decodeCommands, PendingCommands } from "../../../src/replica/writes/pending-commands.ts";
import { Step } from "../../../src/replica/step.ts";
import { decodeBatch } from "../../../src/store/commands/batch-codec.ts";
import { oldestPeerSemantics } from "../../../src/store/shared/semantics.ts";
import { encodeCommand } from "../../../src/store/commands/command-codec.ts";
import type { Operation } from "../../../src/store/shared/command.ts";
import { startOf } from "../../../src/store/engine/history/events.ts";
import { instant, logTime, requestId, revision, slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { Driver, put, txn } from "../../support/store/driver.ts";
import { putStep, rangeFrom, transaction } from "../../support/store/transactions.ts";
import { members, read, ReplicaHarness, write } from "./harness.ts";

const many = (count: number): readonly number[] => Array.from({ length: count }, (_, at) => at + 1);
const manyValues = txn(
  transaction(
    [],
    many(3).map((at) => putStep(String(at), "x".repeat(400_000))),
  ),
);

describe.each<readonly [string, Operation]>([
  ["a large value", put("a", "x".repeat(limits.requests.smallValueBytes + 1))],
  ["a long command of small values", manyValues],
])("[L16] %s", (_, operation) => {
  it("is proposed in a batch that the last release accepts", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.ask(1, { ...write, operation });
    harness.acceptorsHaveNothing();
    harness.acceptorsPromise();
    const batches = harness.sent.flatMap(({ message }) =>
      message.type === "protocol" && message.body.type === "accept" ? [decodeBatch(message.body.value)] : [],
    );
    expect(batches).toMatchObject(many(3).map(() => ({ semantics: oldestPeerSemantics })));
  });

  it("is accepted from a peer that forwards it", () => {
    expect(decodeCommands([encodeCommand(new Driver().command(operation))])).toHaveLength(1);
  });
});

it("[L17] large commands under way take at most 8 MiB", () => {
  const queue = new PendingCommands();
  const keyOf = (at: number) => commandKey({ id: requestId(String(at)), deadline: logTime(1) });
  const encoded = "x".repeat(2 * 1024 * 1024);
  for (const at of many(6)) queue.addClient(keyOf(at), { encoded, semantics: 6 }, instant(1), null);
  expect(many(5).map(() => queue.take().length)).toEqual([1, 1, 1, 1, 0]);
  const position = { slot: slot(1), revision: revision(1), leader: null };
  queue.resolve(new Step(instant(0)), keyOf(1), { type: "id-reused" }, position);
  expect(many(2).map(() => queue.take().length)).toEqual([1, 0]);
});

it.each([
  [0, 1],
  [3, 4],
  [9, 5],
])("[L5] [L17] with %i recent pieces, the floor rises to slot %i of 5", (pieces, expected) => {
  const harness = new ReplicaHarness(undefined, members, undefined, { keptSlots: 4, step: 1 });
  vi.spyOn(harness.store, "recentPieces", "get").mockReturnValue(pieces);
  harness.step({ type: "peer", handle: 0, from: "enam", request: { type: "digest", applied: slot(0), knows: 1 } });
  for (const at of many(6)) {
    harness.now += 100;
    harness.ask(at, { ...write, id: requestId(String(at)) });
    if (at === 1) {
      harness.acceptorsHaveNothing();
      harness.acceptorsPromise();
    }
    if (at === 6) break;
    harness.step({ type: "peer", handle: 0, from: "enam", request: { type: "digest", applied: slot(at), knows: 1 } });
    harness.acceptorsVote();
  }
  const floors = harness.sent.flatMap(({ message }) =>
    message.type === "protocol" && message.body.type === "accept" ? [message.body.floor] : [],
  );
  expect(floors).toEqual([expected, expected, expected]);
});

describe("[L17] one event reads 12 MiB", () => {
  const source = new Driver();
  const batch = source.batch([source.command(put("a", "x".repeat(limits.requests.valueBytes)))]);
  const results = (harness: ReplicaHarness): number =>
    harness.replies.filter(({ body }) => body.type === "result").length;

  it("for reads, and the others get the next barrier", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.learn(batch);
    for (const handle of many(20)) harness.ask(handle, read);
    const served: number[] = [];
    for (let round = 0; round < 6; round += 1) {
      for (const { call } of harness.sent.splice(0).filter(({ to }) => to.kind === "acceptor")) {
        const body = {
          type: "standing",
          promised: null,
          votes: [],
          floor: slot(0),
          highest: slot(0),
          next: null,
        } as const;
        served.push(
          harness.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 1, body } }).reply.length,
        );
      }
      harness.now += 100;
      harness.step({ type: "wake" });
    }
    expect([Math.max(...served), results(harness)]).toEqual([8, 20]);
  });

  it("for watches, and the others are answered in the next events", () => {
    const harness = new ReplicaHarness(undefined, members);
    const query = { range: rangeFrom("a"), from: startOf(2), puts: true, deletes: true, previous: false };
    const watch: WatchRequest = { type: "watch", query, maxBytes: limits.watches.watchBytes, waitMs: 1000 };
    for (const handle of many(10)) harness.ask(handle, watch);
    expect([harness.learn(batch).wakeAt, results(harness)]).toEqual([harness.now + 1, 8]);
    harness.now += 1;
    harness.step({ type: "wake" });
    const last = harness.answer(10);
    expect(last?.type === "result" && last.result.type === "events" && last.result.events.length).toBe(1);
  });

  it("for a batch, which keeps only the results that fit its reply", () => {
    const harness = new ReplicaHarness(undefined, members);
    harness.learn(batch);
    const local: ReadRequest = { ...read, consistency: { type: "local", maxAgeMs: null } };
    const reply = vi.spyOn(Step.prototype, "takeReplies");
    harness.ask(1, { type: "batch", requests: many(20).map(() => local) });
    const held = reply.mock.results.map(
      ({ value }) => (value as ReturnType<Step["takeReplies"]>).filter(({ body }) => body.type === "result").length,
    );
    reply.mockRestore();
    const answer = harness.answer(1);
    const kept = answer?.type === "batch" ? answer.replies.filter(({ type }) => type === "result") : [];
    expect([Math.max(...held), kept.length]).toEqual([2, 2]);
  });
});

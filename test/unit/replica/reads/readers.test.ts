/** Reads that reach a replica in one message with a write, and the rows that a read waits for. */
import { describe, expect, it } from "vitest";
import { logTime, requestId, slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { firstSet } from "../../../../src/paxos/membership.ts";
import type { ProtocolReply } from "../../../../src/paxos/messages.ts";
import type { BatchRequest, ReadRequest, WriteRequest } from "../../../../src/replica/messages.ts";
import type { Send, StepEffects } from "../../../../src/replica/step.ts";
import { batchText } from "../../../support/batch-text.ts";
import { ReplicaHarness, members, read, write } from "../harness.ts";

const put = (id: string): WriteRequest => ({ ...write, id: requestId(id) });
const batch = (...requests: readonly (WriteRequest | ReadRequest)[]): BatchRequest => ({ type: "batch", requests });
const typeOf = ({ message }: Send): string => (message.type === "protocol" ? message.body.type : message.type);
const count = (sends: readonly Send[], type: string): number => sends.filter((send) => typeOf(send) === type).length;

const standing = { type: "standing", promised: null, votes: [], next: null, floor: slot(0), highest: slot(1) } as const;

/** A leader that has applied the write `first`. */
function leader(harness = new ReplicaHarness(seededRandom(1), members)): ReplicaHarness {
  harness.ask(1, put("first"));
  harness.acceptorsHaveNothing();
  harness.acceptorsPromise();
  harness.acceptorsVote();
  harness.sent.length = 0;
  return harness;
}

function answerAll(harness: ReplicaHarness, type: string, body: ProtocolReply): readonly StepEffects[] {
  const open = harness.sent.splice(0).filter((send) => typeOf(send) === type);
  return open.map(({ call }) =>
    harness.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 9, body } }),
  );
}

describe("a read in one message with a write", () => {
  it("[R1] gets a barrier behind the write if it follows the write", () => {
    const harness = leader();
    const { send } = harness.ask(2, batch(put("second"), read));
    harness.acceptorsVote();
    expect(harness.answer(2)).toBeNull();
    harness.sent.splice(0, Infinity, ...send);
    answerAll(harness, "inquire", standing);
    expect(harness.answer(2)).toMatchObject({ replies: [{ type: "outcome" }, { type: "result", revision: 3 }] });
  });

  it("ends in time if the set changes, and the new one does not open", () => {
    const harness = leader();
    harness.ask(2, batch(put("second"), read));
    const first = firstSet(members);
    harness.ask(3, { type: "status", digest: false, set: { ...first, epoch: 1, plan: "p", previous: first } });
    harness.now += Math.max(limits.log.readMs, limits.log.writeMs);
    harness.step({ type: "wake" });
    expect(harness.answer(2)).toMatchObject({ replies: [{ type: "failed" }, { failure: "no-quorum" }] });
  });

  it("is sent elsewhere at once when the replica begins to load a snapshot", () => {
    const harness = leader();
    harness.ask(2, batch(put("second"), read));
    const { send } = harness.ask(3, { type: "status", digest: false, reload: true });
    expect(count(send, "inquire")).toBe(0);
    harness.now += limits.log.writeMs;
    harness.step({ type: "wake" });
    expect(harness.answer(2)).toMatchObject({ replies: [{ type: "failed" }, { failure: "catching-up" }] });
  });

  it("fails with the others when the replica stops", () => {
    const harness = leader();
    harness.ask(2, batch(put("second"), read));
    harness.learn("not a batch");
    expect(harness.answer(2)).toMatchObject({ replies: [{ type: "failed" }, { failure: "unknown-semantics" }] });
  });

  it("counts among the reads that may wait", () => {
    const harness = leader();
    const reads = Array<ReadRequest>(512).fill(read);
    const calls = limits.log.waitingReads / reads.length;
    for (let at = 0; at < calls; at += 1) harness.ask(10 + at, batch(put(`w${at}`), ...reads));
    harness.ask(2, read);
    expect(harness.answer(2)).toMatchObject({ failure: "overloaded" });
  });
});

describe("a read at a follower", () => {
  it("[R7] is served once the third acceptor has no vote in a slot that only the second reports", () => {
    const harness = new ReplicaHarness(seededRandom(1), members);
    const answer = (send: Send | undefined, highest: number): StepEffects => {
      const body = { ...standing, highest: slot(highest) };
      const reply = { type: "protocol", counter: 9, body } as const;
      return harness.step({ type: "acceptor-answer", call: send?.call ?? 0, reply });
    };
    harness.ask(1, read);
    harness.acceptorsHaveNothing();
    const [first, second, ...others] = harness.ask(2, read).send;
    expect(others).toEqual([]);
    answer(first, 0);
    const [third] = answer(second, 1).send;
    expect(harness.answer(2)).toBeNull();
    answer(third, 0);
    expect(harness.answer(2)).toMatchObject({ type: "result" });
  });
});

describe("a local read with a max-age", () => {
  const accepting = (maxAgeMs: number): ReadRequest => ({ ...read, consistency: { type: "local", maxAgeMs } });

  it.each([
    { maxAgeMs: 400, afterMs: 399, isServed: true },
    { maxAgeMs: 900, afterMs: 400, isServed: false },
    { maxAgeMs: 399, afterMs: 0, isServed: false },
  ])("[R19] of $maxAgeMs ms shares a barrier that is $afterMs ms old: $isServed", ({ maxAgeMs, afterMs, isServed }) => {
    const harness = leader();
    harness.now += 1_000;
    const { send } = harness.ask(2, read);
    harness.now += afterMs;
    harness.ask(3, accepting(maxAgeMs));
    harness.sent.splice(0, Infinity, ...send);
    answerAll(harness, "inquire", standing);
    expect(harness.answer(2)).toMatchObject({ type: "result" });
    expect(harness.answer(3) !== null).toBe(isServed);
  });

  it.each([accepting(500), batch(accepting(500))])(
    "[R18] must be young by the gateway's clock too: $type",
    (request) => {
      const harness = leader();
      harness.step({ type: "client", handle: 2, request, sentAt: harness.now + 600 });
      harness.step({ type: "client", handle: 3, request, sentAt: harness.now + 601 });
      expect(harness.answer(2)).not.toBeNull();
      expect(harness.answer(3)).toBeNull();
      answerAll(harness, "inquire", standing);
      expect(harness.answer(3)).not.toBeNull();
    },
  );
});

describe("the rows of a replica", () => {
  const afterBarrier = (request: ReadRequest | BatchRequest): StepEffects | undefined => {
    const harness = new ReplicaHarness(seededRandom(1), members);
    harness.learn(batchText({ stamp: logTime(1), commands: [] }));
    harness.ask(1, request);
    return answerAll(harness, "inquire", standing).find(({ reply }) => reply.length > 0);
  };

  it("[D1] need not be written for a linearizable read of a key, but for any other read", () => {
    expect(afterBarrier(read)?.restsOnRows).toBe(false);
    expect(afterBarrier({ ...read, query: { type: "position" } })?.restsOnRows).toBe(true);
    expect(afterBarrier(batch(read, read))?.restsOnRows).toBe(false);
    expect(afterBarrier(batch(read, { ...read, query: { type: "position" } }))?.restsOnRows).toBe(true);
    expect(afterBarrier({ ...read, consistency: { type: "local", maxAgeMs: 0 } })?.restsOnRows).toBe(true);
  });
});

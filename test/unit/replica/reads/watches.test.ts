/**
 * Watches at a replica: which watcher gets which response, and when. `test/unit/store/engine/history/events.test.ts` tests the events.
 */
import { beforeEach, describe, expect, it } from "vitest";
import { encodeBatch } from "../../../../src/store/commands/batch-codec.ts";
import type { Operation } from "../../../../src/store/shared/command.ts";
import type { EventPosition } from "../../../../src/store/engine/history/events.ts";
import type { ClientReply, WatchRequest } from "../../../../src/replica/messages.ts";
import { Step } from "../../../../src/replica/step.ts";
import { Watches } from "../../../../src/replica/reads/watches.ts";
import { instant, revision, slot } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import { seededRandom } from "../../../../src/support/random.ts";
import { compact, Driver, loadFrom, put, remove, smallLimits, txn } from "../../../support/store/driver.ts";
import { putStep, rangeFrom, transaction } from "../../../support/store/transactions.ts";
import { ReplicaHarness, members, read } from "../harness.ts";

const place = (at: number, index = 0): EventPosition => ({ revision: revision(at), index });

/** A watch of one key from a position. */
const watch = (name: string, from: EventPosition, parts: Partial<WatchRequest> = {}): WatchRequest => ({
  type: "watch",
  query: { range: rangeFrom(name), from, puts: true, deletes: true, previous: false },
  maxBytes: limits.watches.watchBytes,
  waitMs: 1_000,
  ...parts,
});

/**
 * Formats a reply: `a@2` is a put of `a` at revision 2, `-a@3` a deletion. Other replies give their type or failure.
 */
function told(reply: ClientReply | null): readonly [string, EventPosition] | string | null {
  if (reply === null) return null;
  if (reply.type === "failed") return reply.failure;
  if (reply.type !== "result") return reply.type;
  const { result } = reply;
  if (result.type === "compacted") return `compacted ${result.compactedRevision}`;
  if (result.type !== "events") return result.type;
  const shown = result.events.map(
    ({ type, entry }) => `${type === "put" ? "" : "-"}${entry.key.slice(1)}@${entry.modRevision}`,
  );
  return [shown.join(" "), result.next];
}

let harness: ReplicaHarness;
/** Builds the batches that the replica learns, on a store with the same contents. */
let source: Driver;

/** Lets the replica learn one batch with these operations. */
function chosen(...operations: readonly Operation[]): void {
  source.now = harness.now;
  const text = source.batch(operations.map((operation) => source.command(operation)));
  source.applyText(text);
  harness.learn(text);
}
const answered = (handle: number) => told(harness.answer(handle));
const passes = (ms: number) => {
  harness.now += ms;
  return harness.step({ type: "wake" });
};

beforeEach(() => {
  harness = new ReplicaHarness(seededRandom(1), members);
  source = new Driver();
});

describe("a watch at a replica", () => {
  it("[N1] gets the events since its position at once", () => {
    chosen(put("a", "1"));
    chosen(put("b", "1"), put("a", "2"), remove("a"));
    harness.ask(1, watch("a", place(1)));
    expect(answered(1)).toEqual(["a@2 a@4 -a@5", place(6)]);
    harness.ask(2, watch("a", place(5)));
    expect(answered(2)).toEqual(["-a@5", place(6)]);
  });

  it("[N1] [N4] waits for the first batch that changes its range, and gets all its matching events", () => {
    harness.ask(1, watch("a", place(2)));
    harness.ask(2, watch("a", place(2), { query: { ...watch("a", place(2)).query, range: rangeFrom("b", "d") } }));
    chosen(put("x", "1"));
    chosen(put("y", "1"));
    expect([answered(1), answered(2)]).toEqual([null, null]);
    chosen(put("a", "1"), put("a", "2"));
    expect([answered(1), answered(2)]).toEqual([["a@4 a@5", place(6)], null]);
    chosen(put("c", "1"));
    expect(answered(2)).toEqual(["c@6", place(7)]);
  });

  it("[N1] of several ranges is woken by each, and gets a key in overlapping ranges once", () => {
    const also = [rangeFrom("c", "d"), rangeFrom("a"), rangeFrom("c1")];
    const query = { range: rangeFrom("a"), also, from: place(2), puts: true, deletes: true, previous: false };
    harness.ask(1, watch("a", place(2), { query }));
    chosen(put("b", "1"), put("d", "1"));
    expect(answered(1)).toBeNull();
    chosen(put("b", "2"), put("c1", "1"), put("a", "1"));
    expect(answered(1)).toEqual(["c1@5 a@6", place(7)]);
  });

  it("[N4] returns no events and its new position after a timeout", () => {
    const { wakeAt } = harness.ask(1, watch("a", place(2), { waitMs: 500 }));
    expect(wakeAt).toBeLessThanOrEqual(harness.now + 500);
    chosen(put("b", "1"));
    passes(499);
    expect(answered(1)).toBeNull();
    passes(1);
    expect(answered(1)).toEqual(["", place(3)]);
  });

  it("[N4] that does not want to wait is answered at once", () => {
    chosen(put("b", "1"));
    harness.ask(1, watch("a", place(1), { waitMs: 0 }));
    expect(answered(1)).toEqual(["", place(3)]);
    harness.ask(2, watch("a", place(9), { waitMs: 0 }));
    expect(answered(2)).toEqual(["", place(9)]);
  });

  it("[N2] is not woken by a kind of event that it excludes", () => {
    const onlyDeletes = watch("a", place(2));
    harness.ask(1, { ...onlyDeletes, query: { ...onlyDeletes.query, puts: false } });
    chosen(put("a", "1"));
    expect(answered(1)).toBeNull();
    chosen(remove("a"));
    expect(answered(1)).toEqual(["-a@3", place(4)]);
  });

  it("[N2] gets a large revision in parts, each with the position of the next", () => {
    const names = Array.from({ length: 7 }, (_, n) => `k${n}`);
    const request = watch("k", place(2));
    const wide = { ...request, query: { ...request.query, range: rangeFrom("k", "l") }, maxBytes: 200 };
    harness.ask(1, wide);
    chosen(
      txn(
        transaction(
          [],
          names.map((name) => putStep(name, "1")),
        ),
      ),
    );
    const parts: string[] = [];
    for (let handle = 1; handle < 9; handle += 1) {
      const answer = answered(handle);
      if (answer === null || typeof answer === "string") throw new Error(String(answer));
      parts.push(answer[0]);
      if (answer[1].revision > 2) break;
      expect(answer[1].index).toBeGreaterThan(0);
      harness.ask(handle + 1, { ...wide, query: { ...wide.query, from: answer[1] } });
    }
    expect(parts.length).toBeGreaterThan(2);
    expect(parts.join(" ")).toBe(names.map((name) => `${name}@2`).join(" "));
  });

  it("[N3] resumes at another replica without duplicates", () => {
    chosen(put("a", "1"));
    harness.ask(1, watch("a", place(1)));
    const [, next] = answered(1) ?? [];
    const other = new ReplicaHarness(seededRandom(2), members);
    // This replica is behind and has not applied the events that the first one returned.
    other.ask(1, watch("a", next as EventPosition));
    const first = source.store.batchesFrom(slot(1), 1_000_000, 10);
    if (first === "gone") throw new Error("gone");
    other.learn(...first.map(({ value }) => value));
    expect(told(other.answer(1))).toBeNull();
    const text = source.batch([source.command(put("a", "2"))]);
    source.applyText(text);
    other.learn(text);
    expect(told(other.answer(1))).toEqual(["a@3", place(4)]);
  });

  it("[N3] from a compacted position gets the first retained revision", () => {
    for (let n = 0; n < 5; n += 1) chosen(put("a", String(n)));
    chosen(compact(4));
    harness.ask(1, watch("a", place(3)));
    expect(answered(1)).toBe("compacted 4");
    harness.ask(2, watch("a", place(4)));
    expect(answered(2)).toEqual(["a@4 a@5 a@6", place(7)]);
  });

  it("[N3] [N7] that waits misses nothing when history is compacted meanwhile, and gets its new position", () => {
    chosen(put("a", "1"));
    harness.ask(1, watch("a", place(3)));
    for (let n = 0; n < 5; n += 1) chosen(put("b", String(n)));
    chosen(compact(3));
    expect(answered(1)).toBeNull();
    chosen(compact(7));
    expect(answered(1)).toEqual(["", place(8)]);
    harness.ask(2, watch("a", place(8)));
    chosen(put("a", "2"));
    expect(answered(2)).toEqual(["a@8", place(9)]);
  });

  it("[N6] that returns just after a compaction continues if it has missed nothing", () => {
    chosen(put("a", "1"));
    chosen(put("b", "1"));
    chosen(put("c", "1"));
    chosen(put("d", "1"));
    chosen(compact(5));
    for (const [handle, name] of ["a", "b", "c", "d"].entries()) harness.ask(handle + 1, watch(name, place(3)));
    harness.ask(5, watch("a", place(3), { waitMs: 0 }));
    expect([1, 2, 3, 4, 5].map(answered)).toEqual([
      null,
      "compacted 5",
      "compacted 5",
      ["d@5", place(6)],
      "compacted 5",
    ]);
    chosen(put("a", "2"));
    expect(answered(1)).toEqual(["a@6", place(7)]);
  });

  it("[N3] [N6] gets `compacted` if the replica no longer knows the keys that have changed", () => {
    chosen(put("a", "1"));
    harness.now += limits.watches.recentKeyMs + 1;
    chosen(put("b", "1"));
    chosen(put("b", "2"), compact(4));
    harness.ask(1, watch("a", place(2)));
    harness.ask(2, watch("a", place(3)));
    expect([1, 2].map(answered)).toEqual(["compacted 4", null]);
  });

  it("[N4] ends on time beside one that waits longer", () => {
    chosen(put("a", "1"));
    harness.ask(1, watch("a", place(3), { waitMs: 5_000 }));
    harness.ask(2, watch("a", place(3)));
    passes(1_000);
    expect([1, 2].map(answered)).toEqual([null, ["", place(3)]]);
  });

  it("scans a bounded amount and then yields", () => {
    for (let n = 0; n < 11; n += 1) chosen(...Array.from({ length: 1000 }, (_, i) => put(`b${i}`, String(n))));
    harness.ask(1, watch("a", place(1)));
    expect(answered(1)).toEqual(["", place(10_002)]);
    harness.ask(2, watch("a", place(10_002), { waitMs: 0 }));
    expect(answered(2)).toEqual(["", place(11_002)]);
  });

  it("is rejected if the replica has the maximum of waiting watches", () => {
    const watches = new Watches(harness.store, { history: undefined });
    const step = new Step(instant(1));
    for (let handle = 1; handle <= limits.watches.waitingWatches; handle += 1)
      watches.ask(step, handle, watch("a", place(2)), 0);
    expect([watches.size, step.replies]).toEqual([limits.watches.waitingWatches, []]);
    watches.ask(step, 0, watch("a", place(2)), 0);
    expect(step.replies).toMatchObject([{ handle: 0, body: { type: "failed", failure: "too-many-watches" } }]);
    // A watch that can be answered at once does not count towards the limit.
    source.one(put("a", "1"));
    const other = new Watches(source.store, { history: undefined });
    other.ask(step, 7, watch("a", place(1)), 0);
    expect([other.size, step.replies.length]).toEqual([0, 2]);
  });
});

describe("whether a replica with watches is behind", () => {
  const inquiries = (): number =>
    harness.sent.splice(0).filter(({ message }) => message.type === "protocol" && message.body.type === "inquire")
      .length;

  it("is checked with the acceptors after some time without news", () => {
    harness.ask(1, watch("a", place(2)));
    expect(inquiries()).toBe(3);
    harness.ask(2, read);
    harness.acceptorsHaveNothing();
    inquiries();
    harness.now += limits.watches.watchConfirmMs + 1;
    harness.ask(3, watch("a", place(2)));
    expect(inquiries()).toBe(3);
  });

  it("is not checked after a recent confirmation, or for watches that return at once", () => {
    harness.ask(1, read);
    harness.acceptorsHaveNothing();
    expect(harness.answered).toEqual([1]);
    harness.sent.splice(0);
    harness.ask(2, watch("a", place(2)));
    expect(inquiries()).toBe(0);
    harness.now += limits.watches.watchConfirmMs + 1;
    harness.ask(3, watch("a", place(2), { waitMs: 0 }));
    expect(inquiries()).toBe(0);
  });

  it("[N3] waiting watches get changes learned from the acceptors' votes, even if no peer sends them", () => {
    harness.ask(1, watch("a", place(2)));
    const text = source.batch([source.command(put("a", "1"))]);
    const ballot = { round: 1, proposer: "enam", incarnation: "x" };
    const votes = [{ slot: slot(1), ballot, value: text }];
    for (const { call } of harness.sent.splice(0)) {
      const extent = { floor: slot(0), highest: slot(1), next: null };
      const body = { type: "standing", promised: ballot, votes, ...extent } as const;
      harness.step({ type: "acceptor-answer", call, reply: { type: "protocol", counter: 1, body } });
    }
    expect(answered(1)).toEqual(["a@2", place(3)]);
  });

  it("without a majority, watches keep waiting and get the changes that peers send", () => {
    harness.ask(1, watch("a", place(2)));
    for (const { call } of harness.sent.splice(0)) harness.step({ type: "acceptor-answer", call, reply: null });
    expect(answered(1)).toBeNull();
    chosen(put("a", "1"));
    expect(answered(1)).toEqual(["a@2", place(3)]);
  });
});

describe("a watch at a replica that cannot answer", () => {
  it("[L7] is sent elsewhere while a snapshot is loaded, whether it comes or waits", () => {
    harness.ask(1, watch("a", place(2)));
    harness.step({ type: "peer", handle: 0, from: "enam", request: { type: "digest", applied: slot(9), knows: 1 } });
    harness.peerAnswers({ type: "gone", applied: slot(9) });
    harness.peerAnswers({ type: "snapshot-page", id: "s", slot: slot(9), rows: '[["b",9,1,0,1,null]]', next: "more" });
    expect(harness.store.loading).toBe(true);
    expect(answered(1)).toBe("catching-up");
    harness.ask(2, watch("a", place(2)));
    expect(answered(2)).toBe("catching-up");
  });

  it("[N3] after a snapshot gets the events that it contains, and older ones count as compacted", () => {
    const long = new Driver({ limits: smallLimits });
    for (let n = 0; n < 30; n += 1) {
      long.now += 50;
      long.one(put("a", String(n)));
    }
    const { store } = loadFrom(long);
    const watches = new Watches(store, { history: undefined });
    const step = new Step(instant(1));
    watches.ask(step, 1, watch("a", place(3)), 0);
    watches.ask(step, 2, watch("a", place(store.revision)), 0);
    const replies = step.replies.map(({ body }) => told(body as ClientReply));
    expect(replies).toEqual([`compacted ${store.compactedRevision}`, ["a@31", place(32)]]);
  });

  it("[L4] fails when the replica stops before a batch that it does not understand", () => {
    harness.ask(1, watch("a", place(2)));
    harness.learn(encodeBatch(source.store.logTime, [], 99));
    expect(answered(1)).toBe("unknown-semantics");
    expect(passes(5_000).wakeAt).toBeNull();
  });
});

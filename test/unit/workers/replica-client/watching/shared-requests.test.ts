/** Watchers that share a request. Each gets the events after its own position, and none depends on the sender. */
import { describe, expect, it } from "vitest";
import type { QueryResult, WatchRequest } from "../../../../../src/replica/messages.ts";
import type { StoreEvent } from "../../../../../src/store/engine/history/events.ts";
import { userKey } from "../../../../../src/store/shared/key-space.ts";
import { revision } from "../../../../../src/support/brand.ts";
import { utf8 } from "../../../../../src/support/bytes.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { readEvents } from "../../../../../workers/replica-client/watching/watching.ts";
import type { WatchFilter, EventPage } from "../../../../../workers/replica-client/watching/event-page.ts";
import { settled, Fixture } from "../../fixture.ts";

const place = (at: number, index = 0) => ({ revision: revision(at), index });
const follow = (name: string): WatchFilter => ({
  range: { key: userKey(utf8(name)), end: null },
  puts: true,
  deletes: true,
  previous: false,
});
const entryAt = (at: number) => ({
  key: userKey(utf8("k")),
  value: utf8(`v${at}`),
  createRevision: revision(1),
  modRevision: revision(at),
  version: 1,
  lease: null,
});
const events = (from: number, to: number): readonly StoreEvent[] =>
  Array.from({ length: to - from + 1 }, (_, i) => ({ type: "put", entry: entryAt(from + i), previous: null }));
const told = (from: number, to: number, next = place(to + 1)): QueryResult => ({
  type: "events",
  events: events(from, to),
  next,
});
const nothing = (next: number): QueryResult => ({ type: "events", events: [], next: place(next) });
const compacted = (at: number): QueryResult => ({ type: "compacted", compactedRevision: revision(at) });
const received = ({ events: all }: EventPage): readonly number[] => all.map(({ entry }) => entry.modRevision);

class WatchFixture extends Fixture {
  /** Starts a watch with its own request context. */
  async watch(from: ReturnType<typeof place>, name = "k", waitMs: number = limits.watches.watchProgressMs) {
    const asked = readEvents({ ...this.context }, follow(name), from, waitMs);
    asked.catch(() => undefined);
    await settled();
    return { asked };
  }

  /** Starts a watch whose request is then cancelled, so that none of its timers fires. */
  async watchAndCancel(from: ReturnType<typeof place>): Promise<void> {
    void readEvents({ ...this.context, after: () => () => undefined }, follow("k"), from);
    await settled();
  }

  get sharedRequests(): readonly WatchRequest[] {
    return this.calls.map(({ request }) => {
      if (request.type !== "watch") throw new Error(`a ${request.type}`);
      return request;
    });
  }

  async answer(at: number, result: QueryResult, present = 30): Promise<void> {
    await this.reply(at, { type: "result", result, revision: revision(present), ageMs: 0 });
  }

  /** Every replica answers `catching-up`. */
  async refuse(from: number): Promise<void> {
    for (let at = from; at < this.calls.length; at += 1) {
      await this.reply(at, { type: "failed", failure: "catching-up", outcome: "not-applied", detail: "later" });
    }
  }
}

describe("watchers that follow the same keys", () => {
  it("share one request and get the same result object", async () => {
    const fixture = new WatchFixture();
    const all = [];
    for (let i = 0; i < 5; i += 1) all.push((await fixture.watch(place(10))).asked);
    expect(fixture.sharedRequests).toMatchObject([
      { waitMs: limits.watches.sharedWatchMs, query: { from: place(10) } },
    ]);
    await fixture.answer(0, told(12, 13));
    const [first, ...others] = await Promise.all(all);
    expect(first === undefined ? [] : received(first)).toEqual([12, 13]);
    for (const other of others) expect(other).toBe(first);
  });

  it("[N9] go on at the next replica if the sender has left, and another client has not", async () => {
    const fixture = new WatchFixture();
    let hasLeft = false;
    void readEvents({ ...fixture.context, isAbandoned: () => hasLeft }, follow("k"), place(10));
    void readEvents({ ...fixture.context, isAbandoned: () => hasLeft }, follow("k"), place(10));
    const { asked } = await fixture.watch(place(10));
    hasLeft = true;
    await fixture.pass(1_000);
    await fixture.reply(0, { type: "failed", failure: "catching-up", outcome: "not-applied", detail: "later" });
    // A copy waits only for the rest of the time, unlike a new request.
    expect(fixture.sharedRequests[1]?.waitMs).toBe(limits.watches.sharedWatchMs - 1_000);
    await fixture.answer(1, told(12, 12));
    expect([received(await asked), fixture.calls.length]).toEqual([[12], 2]);
  });

  it("[N9] do not join a request whose replica is late, and whose clients have left", async () => {
    const fixture = new WatchFixture();
    let hasLeft = false;
    const { transport } = fixture.context;
    // This call gets no sign of life.
    const call: typeof transport.call = async (port, to, message, ms) => transport.call(port, to, message, ms);
    void readEvents({ ...fixture.context, transport: { call }, isAbandoned: () => hasLeft }, follow("k"), place(10));
    await settled();
    hasLeft = true;
    for (let step = 0; step < 20; step += 1) await fixture.pass(100);
    expect(fixture.calls).toHaveLength(1);

    const { asked } = await fixture.watch(place(10));
    await fixture.answer(1, told(12, 12));
    expect(received(await asked)).toEqual([12]);
  });

  it("[N9] do no further work when their request fails after a crowd has left", async () => {
    const fixture = new WatchFixture();
    const crowd = { hasLeft: false, waits: 0 };
    const context = { ...fixture.context, isAbandoned: () => crowd.hasLeft, afterwards: () => void (crowd.waits += 1) };
    const all = Array.from({ length: 50 }, async () => readEvents(context, follow("k"), place(10)));
    await settled();
    Object.assign(crowd, { hasLeft: true, waits: 0 });
    await fixture.refuse(0);
    expect([crowd.waits, fixture.calls.length]).toEqual([0, 1]);
    expect((await Promise.all(all)).flatMap(received)).toEqual([]);
  });

  it("do not share it with other filters or namespaces", async () => {
    const fixture = new WatchFixture();
    await fixture.watch(place(10));
    await fixture.watch(place(10), "other");
    void readEvents(
      { ...fixture.context, namespace: "elsewhere" },
      follow("k"),
      place(10),
      limits.watches.watchProgressMs,
    );
    void readEvents(fixture.context, { ...follow("k"), previous: true }, place(10), limits.watches.watchProgressMs);
    void readEvents(fixture.context, { ...follow("k"), also: [{ key: userKey(utf8("m")), end: null }] }, place(10));
    await settled();
    expect(fixture.calls.length).toBe(5);
  });

  it("[N1] get no events before their own position", async () => {
    const fixture = new WatchFixture();
    const early = await fixture.watch(place(10));
    const late = await fixture.watch(place(13));
    const ahead = await fixture.watch(place(15));
    expect(fixture.calls.length).toBe(1);
    await fixture.answer(0, told(12, 14));
    expect(received(await early.asked)).toEqual([12, 13, 14]);
    expect(received(await late.asked)).toEqual([13, 14]);
    // The watcher keeps waiting at its own position.
    expect(fixture.sharedRequests[1]).toMatchObject({ query: { from: place(15) } });
    await fixture.answer(1, told(15, 15));
    expect(received(await ahead.asked)).toEqual([15]);
  });

  it("[N2] read earlier events alone, and then join the shared request", async () => {
    const fixture = new WatchFixture();
    await fixture.watch(place(10));
    const behind = await fixture.watch(place(5));
    expect(fixture.sharedRequests[1]).toMatchObject({ waitMs: 0, query: { from: place(5) } });
    await fixture.answer(1, told(6, 7, place(11)));
    expect(received(await behind.asked)).toEqual([6, 7]);
    const quiet = await fixture.watch(place(8));
    await fixture.answer(2, nothing(11));
    await fixture.answer(0, told(12, 12));
    expect(received(await quiet.asked)).toEqual([12]);
    expect(fixture.calls.length).toBe(3);
  });

  it("ask the question that others join, when nothing lies before one that begins in the future", async () => {
    const fixture = new WatchFixture();
    await fixture.watch(place(1_000));
    const first = await fixture.watch(place(10));
    await fixture.answer(1, nothing(10));
    expect(fixture.sharedRequests[2]).toMatchObject({
      waitMs: limits.watches.sharedWatchMs,
      query: { from: place(10) },
    });
    const second = await fixture.watch(place(10));
    await fixture.answer(2, told(10, 10));
    expect([received(await first.asked), received(await second.asked)]).toEqual([[10], [10]]);
    expect(fixture.calls.length).toBe(3);
  });

  it("[N2] get part of a revision only if they started at that position", async () => {
    const fixture = new WatchFixture();
    const first = await fixture.watch(place(10));
    const second = await fixture.watch(place(12));
    await fixture.answer(0, told(11, 12, place(12, 1)));
    expect((await first.asked).next).toEqual(place(12, 1));
    expect(fixture.sharedRequests[1]).toMatchObject({ query: { from: place(12) } });
    await fixture.answer(1, told(12, 12));
    expect(received(await second.asked)).toEqual([12]);
    const within = await fixture.watch(place(12, 1));
    expect(fixture.sharedRequests[2]).toMatchObject({ query: { from: place(12, 1) } });
    await fixture.answer(2, told(12, 12));
    expect(received(await within.asked)).toEqual([12]);
  });

  it("reuse a recent result for the same position", async () => {
    const fixture = new WatchFixture();
    await fixture.watch(place(10));
    await fixture.answer(0, told(12, 12));
    expect(received(await (await fixture.watch(place(10))).asked)).toEqual([12]);
    expect(fixture.calls.length).toBe(1);
  });

  it("[N4] all get the new position if nothing changed", async () => {
    const fixture = new WatchFixture();
    const all = [await fixture.watch(place(10)), await fixture.watch(place(12))];
    await fixture.answer(0, nothing(20));
    for (const { asked } of all) expect(await asked).toMatchObject({ events: [], next: place(20) });
  });

  it("[N4] receive the newest reported revision, even if a lagging replica sends the rest", async () => {
    const fixture = new WatchFixture();
    await fixture.watch(place(1_000));
    const { asked } = await fixture.watch(place(10));
    await fixture.answer(1, nothing(21), 20);
    await fixture.answer(2, nothing(21), 16);
    await fixture.answer(3, nothing(21), 16);
    expect(await asked).toMatchObject({ events: [], next: place(21), revision: 20 });
  });

  it("retry a failed request, each at most once on its own", async () => {
    const fixture = new WatchFixture();
    const all = [await fixture.watch(place(10)), await fixture.watch(place(10)), await fixture.watch(place(10))];
    await fixture.refuse(0);
    // Three replicas were asked three times.
    expect(fixture.calls.length).toBe(9);
    for (const { asked } of all) await expect(asked).rejects.toMatchObject({ code: "catching-up" });
  });

  it("[N3] get a compaction error only if their own position is compacted", async () => {
    const fixture = new WatchFixture();
    const gone = [await fixture.watch(place(10)), await fixture.watch(place(11))];
    const kept = await fixture.watch(place(20));
    await fixture.answer(0, compacted(20));
    for (const { asked } of gone) await expect(asked).rejects.toMatchObject({ code: "revision-compacted" });
    expect(fixture.calls.length).toBe(2);
    await fixture.answer(1, told(20, 20));
    expect(received(await kept.asked)).toEqual([20]);
  });

  it("poll individually at their timeout, and replace a shared request that is long overdue", async () => {
    const fixture = new WatchFixture();
    await fixture.watch(place(10));
    await fixture.pass(5_000);
    const brief = await fixture.watch(place(10), "k", 300);
    await fixture.pass(300);
    expect(fixture.sharedRequests[1]).toMatchObject({ waitMs: 0, query: { from: place(10) } });
    await fixture.answer(1, nothing(11));
    expect(await brief.asked).toMatchObject({ events: [], next: place(11) });
    const patient = await fixture.watch(place(10), "k", limits.watches.watchWaitMs);
    expect(fixture.calls.length).toBe(2);
    await fixture.pass(limits.watches.sharedWatchMs + limits.gateway.gatewayMs - 5_300);
    const before = fixture.sharedRequests.length;
    expect(fixture.sharedRequests[before - 1]).toMatchObject({
      waitMs: limits.watches.sharedWatchMs,
      query: { from: place(10) },
    });
    await fixture.answer(before - 1, told(12, 12));
    expect(received(await patient.asked)).toEqual([12]);
  });

  it.each([
    ["join a request until its reply is due", limits.watches.watchProgressMs, []],
    [
      "replace an expired request without polling first",
      limits.watches.sharedWatchMs + limits.gateway.gatewayMs,
      [limits.watches.sharedWatchMs],
    ],
  ])("%s", async (_, ageMs, waits) => {
    const fixture = new WatchFixture();
    await fixture.watchAndCancel(place(10));
    await fixture.pass(ageMs);
    await fixture.watch(place(10));
    expect(fixture.sharedRequests.slice(1).map(({ waitMs }) => waitMs)).toEqual(waits);
  });

  it("stop waiting for a cancelled sender when its request expires", async () => {
    const fixture = new WatchFixture();
    await fixture.watchAndCancel(place(10));
    await fixture.watch(place(10), "k", limits.watches.watchWaitMs);
    await fixture.pass(limits.watches.sharedWatchMs + limits.gateway.gatewayMs - 1);
    expect(fixture.calls).toHaveLength(1);
    await fixture.pass(1);
    expect(fixture.calls).toHaveLength(2);
  });

  it("count the time for catching up as part of their wait", async () => {
    const fixture = new WatchFixture();
    await fixture.watch(place(1_000));
    await fixture.watch(place(10), "k", 300);
    await fixture.pass(20);
    await fixture.answer(1, nothing(10));
    expect(fixture.sharedRequests[2]).toMatchObject({ waitMs: 280, query: { from: place(10) } });
  });

  it("ask for what follows together, when telling all of them takes a while", async () => {
    const fixture = new WatchFixture();
    const all = [];
    for (let i = 0; i < 50; i += 1) all.push(await fixture.watch(place(10)));
    await fixture.answer(0, told(12, 12));
    await Promise.all(all.map(async ({ asked }) => asked));
    const next = await fixture.watch(place(13));
    await fixture.pass(50 / limits.watches.sharedWatchRepliesPerMs - 1);
    expect(fixture.calls.length).toBe(1);
    await fixture.pass(1);
    expect(fixture.sharedRequests[1]).toMatchObject({ query: { from: place(13) } });
    await fixture.answer(1, told(13, 15));
    expect(received(await next.asked)).toEqual([13, 14, 15]);
    // A single watcher is not delayed.
    await fixture.watch(place(16));
    expect(fixture.calls.length).toBe(3);
  });

  it("leave the thread to the writers after an answer with several revisions", async () => {
    const fixture = new WatchFixture();
    for (let i = 0; i < 50; i += 1) await fixture.watch(place(10));
    await fixture.answer(0, told(11, 12));
    await fixture.watch(place(13));
    for (const ms of [8, 31]) await fixture.pass(ms);
    expect(fixture.calls.length).toBe(1);
    await fixture.pass(1);
    expect(fixture.calls.length).toBe(2);
  });

  it("[N4] poll individually when the response is overdue, and then repeat the shared request", async () => {
    const fixture = new WatchFixture();
    await fixture.watch(place(10));
    await fixture.pass(limits.watches.watchProgressMs + 1);
    const before = fixture.sharedRequests.length;
    const asked = await fixture.watch(place(10));
    expect(fixture.sharedRequests[before]).toMatchObject({ waitMs: 0, query: { from: place(10) } });
    await fixture.answer(before, told(12, 12));
    expect(received(await asked.asked)).toEqual([12]);
    const waits = await fixture.watch(place(13));
    await fixture.answer(before + 1, nothing(13));
    expect(fixture.sharedRequests[before + 2]).toMatchObject({
      waitMs: limits.watches.sharedWatchMs,
      query: { from: place(13) },
    });
    const joins = await fixture.watch(place(13));
    expect(fixture.calls.length).toBe(before + 3);
    await fixture.answer(before + 2, told(13, 14));
    expect([received(await waits.asked), received(await joins.asked)]).toEqual([
      [13, 14],
      [13, 14],
    ]);
  });

  it("do not share a request with a short wait", async () => {
    const fixture = new WatchFixture();
    await fixture.watch(place(10), "k", 300);
    await fixture.watch(place(10), "k", 300);
    expect(fixture.sharedRequests.map(({ waitMs }) => waitMs)).toEqual([300, 300]);
  });

  it("do not share requests if the runtime cannot settle promises across requests", async () => {
    const fixture = new WatchFixture();
    const context = { ...fixture.context, coalesces: false };
    void readEvents(context, follow("k"), place(10));
    void readEvents(context, follow("k"), place(10));
    await settled();
    expect(fixture.sharedRequests.map(({ waitMs }) => waitMs)).toEqual([
      limits.watches.watchWaitMs,
      limits.watches.watchWaitMs,
    ]);
  });
});

/** `/watch` as an event stream, through the real objects: etcd's guarantees, and every way to ask for it wrongly. */
import { abortAllDurableObjects } from "cloudflare:test";
import { afterEach, describe, expect, it } from "vitest";
import { userRange } from "../../../../src/store/shared/key-space.ts";
import { eventStream } from "../../../../workers/http/streams/event-stream.ts";
import { watchEvents } from "../../../../workers/features/watch/routes/watch-events.ts";
import { expectProblem, freshNamespace, get, jsonIn, put, send } from "../../../runtime/api.ts";
import { compact, remove, removeRange, Stream, transact, type ServerEvent } from "../../../runtime/watching.ts";
import { contextWith } from "../../../runtime/contexts.ts";

const eventsIn = ({ data }: ServerEvent) => data["events"] as readonly Readonly<Record<string, unknown>>[];
const keysIn = (told: ServerEvent): readonly string[] => eventsIn(told).map(({ key }) => String(key));

afterEach(async () => {
  // This also ends the requests that still wait at replicas.
  await abortAllDurableObjects();
});

describe("GET /watch", () => {
  it("starts after all acknowledged writes, and reports that position", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/a`, "before");
    const stream = await Stream.open(ns);
    expect(Object.fromEntries(stream.response.headers)).toMatchObject({
      "content-type": "text/event-stream",
      "cache-control": "no-store, no-transform",
      "x-accel-buffering": "no",
    });
    const history: unknown = expect.stringMatching(/^[0-9a-f]{12}$/);
    expect(await stream.next()).toEqual({ event: "ready", id: "3", data: { revision: 2, next: "3", history } });
    await put(`${ns}/kv/a`, "after");
    expect(await stream.next()).toEqual({
      event: "changes",
      id: "4",
      data: {
        revision: 3,
        events: [{ type: "put", key: "a", value: "after", createRevision: 2, modRevision: 3, version: 2 }],
        more: false,
        next: "4",
        history,
      },
    });
    await remove(ns, "a");
    expect((await stream.changes()).data).toEqual({
      revision: 4,
      events: [{ type: "delete", key: "a", modRevision: 4 }],
      more: false,
      history,
      next: "5",
    });
    await stream.close();
  });

  it("has the same members as listings", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/%ff`, Uint8Array.of(0xfe));
    await put(`${ns}/kv/%ff`, Uint8Array.of(0xfd));
    const stream = await Stream.open(ns, "?revision=1");
    await stream.changes();
    const [event] = eventsIn(await stream.changes());
    const { keys } = await jsonIn(await get(`${ns}/kv`));
    expect(event).toEqual({ type: "put", ...(keys as readonly object[])[0] });
    await stream.close();
  });

  it("waits for the first write of an uninitialized namespace", async () => {
    const ns = freshNamespace();
    const stream = await Stream.open(ns);
    expect(await stream.next()).toMatchObject({ event: "ready", id: "2" });
    await put(`${ns}/kv/a`, "first");
    expect(keysIn(await stream.changes())).toEqual(["a"]);
    await stream.close();
  });

  it("goes back to a revision, and waits for one that is still to come", async () => {
    const ns = freshNamespace();
    for (const key of ["a", "b", "c"]) await put(`${ns}/kv/${key}`, "x");
    const past = await Stream.open(ns, "?revision=3");
    expect(await past.next()).toMatchObject({ event: "ready", id: "3" });
    expect([await past.changes(), await past.changes()].map(keysIn)).toEqual([["b"], ["c"]]);
    const future = await Stream.open(ns, "?revision=6");
    await put(`${ns}/kv/d`, "x");
    await put(`${ns}/kv/e`, "x");
    expect(await future.changes()).toMatchObject({ id: "7", data: { revision: 6 } });
    await Promise.all([past.close(), future.close()]);
  });

  it.each([
    ["", ["a", "b", "b/1", "b/2", "c"]],
    ["key=b", ["b"]],
    ["prefix=", ["a", "b", "b/1", "b/2", "c"]],
    ["prefix=b", ["b", "b/1", "b/2"]],
    ["prefix=b%2F", ["b/1", "b/2"]],
    ["from=b/1", ["b/1", "b/2", "c"]],
    ["from=b&to=b/2", ["b", "b/1"]],
    ["from=&to=b", ["a"]],
  ])("%j receives %j", async (query, keys) => {
    const ns = freshNamespace();
    for (const key of ["c", "b/2", "b", "b/1", "a"]) await put(`${ns}/kv/${key}`, "x");
    const stream = await Stream.open(ns, `?revision=1&${query}`);
    const received: string[] = [];
    while (received.length < keys.length) received.push(...keysIn(await stream.changes()));
    expect(received.toSorted()).toEqual(keys);
    // No other event may arrive before this one.
    await put(`${ns}/kv/${keys[0]}`, "last");
    expect(eventsIn(await stream.changes())).toMatchObject([{ key: keys[0], value: "last" }]);
    await stream.close();
  });

  it("delivers only the requested kinds", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/a`, "1");
    await remove(ns, "a");
    await put(`${ns}/kv/a`, "2");
    await remove(ns, "a");
    for (const [kind, revisions] of [
      ["put", [2, 4]],
      ["delete", [3, 5]],
    ] as const) {
      const stream = await Stream.open(ns, `?revision=1&events=${kind}`);
      const told = [await stream.changes(), await stream.changes()];
      expect(told.flatMap(eventsIn).map(({ type, modRevision }) => [type, modRevision])).toEqual(
        revisions.map((at) => [kind, at]),
      );
      await stream.close();
    }
  });

  it("includes previous values on request", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/a`, "1");
    await put(`${ns}/kv/a`, "2");
    await remove(ns, "a");
    const stream = await Stream.open(ns, "?revision=1&previous=true&events=put,delete");
    const told = [await stream.changes(), await stream.changes(), await stream.changes()].flatMap(eventsIn);
    const first = { key: "a", value: "1", createRevision: 2, modRevision: 2, version: 1 };
    expect(told.map(({ previous }) => previous)).toEqual([
      null,
      first,
      { ...first, value: "2", modRevision: 3, version: 2 },
    ]);
    await stream.close();
  });

  it("[N2] delivers the changes of one revision in one event", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/gone`, "x");
    const stream = await Stream.open(ns);
    const puts = Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`k${i}`, "v"]));
    const at = await transact(ns, puts, ["gone"]);
    const told = await stream.changes();
    expect(told).toMatchObject({ id: String(at + 1), data: { revision: at, more: false } });
    expect(new Set(keysIn(told))).toEqual(new Set([...Object.keys(puts), "gone"]));
    await stream.close();
  });

  it("[N2] splits a large revision into marked parts, and can resume between them", async () => {
    const ns = freshNamespace();
    const keys: string[] = [];
    for (let batch = 0; batch < 12; batch += 1) {
      const some = Array.from({ length: 100 }, (_, i) => `k${batch}-${i}`);
      await transact(ns, Object.fromEntries(some.map((key) => [key, "v"])));
      keys.push(...some);
    }
    const stream = await Stream.open(ns);
    const at = await removeRange(ns, "k", "l");
    const first = await stream.changes();
    expect(first.data).toMatchObject({ revision: at, more: true });
    expect(first.id).toMatch(new RegExp(`^${at}\\.\\d+$`));
    await stream.close();
    const again = await Stream.open(ns, "", first.id);
    const second = await again.changes();
    expect(second).toMatchObject({ id: String(at + 1), data: { revision: at, more: false } });
    expect([...keysIn(first), ...keysIn(second)].toSorted()).toEqual(keys.toSorted());
    await again.close();
  });

  it("goes on from a place in the query, too", async () => {
    const ns = freshNamespace();
    await transact(ns, { a: "1", b: "2", c: "3" });
    const stream = await Stream.open(ns, "?place=2.1");
    expect(keysIn(await stream.changes())).toHaveLength(2);
    await stream.close();
  });

  it("[N1] a place that the replica has not come to divides its revision still", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/x`, "x");
    const stream = await Stream.open(ns, "?place=3.1");
    const at = await transact(ns, { a: "1", b: "2", c: "3" });
    expect(at).toBe(3);
    const told = await stream.changes();
    expect(keysIn(told)).toHaveLength(2);
    await stream.close();
  });

  it("[N3] says that history is gone, and from where on it is not", async () => {
    const ns = freshNamespace();
    for (let i = 0; i < 5; i += 1) await put(`${ns}/kv/a`, String(i));
    await compact(ns, 5);
    const gone = await get(`${ns}/watch?revision=2`);
    expect(await gone.clone().json()).toMatchObject({ compactedRevision: 5 });
    await expectProblem(gone, 410, "revision-compacted");
    const stream = await Stream.open(ns, "?revision=5");
    expect((await stream.changes()).data).toMatchObject({ revision: 5, events: [{ value: "3" }] });
    await stream.close();
  });

  it("[N3] also reports another client's compaction when it resumes", async () => {
    const ns = freshNamespace();
    const followed = { range: userRange, puts: true, deletes: true, previous: false };
    const steps = watchEvents(
      contextWith((real) => real, ns),
      followed,
      null,
    );
    expect((await steps.next()).value).toMatchObject([{ event: "ready", id: "2" }]);
    for (let i = 0; i < 2; i += 1) await put(`${ns}/kv/a`, String(i));
    expect((await steps.next()).value).toMatchObject([{ data: { revision: 2 } }, { data: { revision: 3 } }]);
    for (let i = 0; i < 3; i += 1) await put(`${ns}/kv/a`, String(i));
    await compact(ns, 6);
    const { value } = await steps.next();
    expect(value).toEqual([
      { event: "compacted", data: { detail: expect.any(String) as unknown, compactedRevision: 6 } },
    ]);
    expect(await steps.next()).toMatchObject({ done: true });
    await expectProblem(await get(`${ns}/watch`, { "last-event-id": "4" }), 410, "revision-compacted");
  });

  it("asks a replica nothing more once the client is gone", async () => {
    const ns = freshNamespace();
    let asked = 0;
    const context = contextWith(
      (real) => ({
        async call(port, address, payload, timeoutMs) {
          asked += 1;
          return real.call(port, address, payload, timeoutMs);
        },
      }),
      ns,
    );
    const followed = { range: userRange, puts: true, deletes: true, previous: false };
    const stream = new Stream(
      await eventStream(context, new AbortController().signal, () => watchEvents(context, followed, null)),
    );
    await stream.next();
    await put(`${ns}/kv/a`, "1");
    await stream.changes();
    await stream.close();
    const before = asked;
    for (let i = 0; i < 3; i += 1) await put(`${ns}/kv/a`, "2");
    expect(asked).toBe(before);
  });

  it("answers HEAD like GET, without a stream", async () => {
    const head = await send("HEAD", `${freshNamespace()}/watch`);
    expect([head.status, head.headers.get("content-type"), await head.text()]).toEqual([200, "text/event-stream", ""]);
  });
});

describe("what cannot be watched", () => {
  it.each([
    ["unknown=1", "invalid-query"],
    ["key=a&key=b", "invalid-query"],
    ["key=a&prefix=b", "invalid-query"],
    ["key=a&from=b", "invalid-query"],
    ["prefix=a&from=b", "invalid-query"],
    ["key=", "invalid-key"],
    [`key=${"a".repeat(1025)}`, "invalid-key"],
    [`prefix=${"a".repeat(1025)}`, "invalid-key"],
    [`from=a&to=${"a".repeat(1025)}`, "invalid-key"],
    ["to=a", "invalid-query"],
    ["prefix=a&to=b", "invalid-query"],
    ["from=b&to=b", "invalid-query"],
    ["from=b&to=a", "invalid-query"],
    ["key=%zz", "invalid-query"],
    ["revision=0", "invalid-query"],
    ["revision=-1", "invalid-query"],
    ["revision=1.5", "invalid-query"],
    ["revision=01", "invalid-query"],
    ["revision=", "invalid-query"],
    ["revision=9007199254740992", "invalid-query"],
    ["place=0", "invalid-query"],
    ["place=1.0", "invalid-query"],
    ["place=x", "invalid-query"],
    ["place=1&revision=1", "invalid-query"],
    ["events=", "invalid-query"],
    ["events=puts", "invalid-query"],
    ["events=put,put", "invalid-query"],
    ["events=put,", "invalid-query"],
    ["previous=1", "invalid-query"],
    ["previous=", "invalid-query"],
  ])("%s", async (query, code) => {
    const ns = freshNamespace();
    await expectProblem(await get(`${ns}/watch?${query}`), 400, code);
    await expectProblem(await get(`${ns}/watch?${query}`, { upgrade: "websocket" }), 400, code);
  });

  it.each(["0", "x", "1.0", "1 2", "9007199254740992"])("Last-Event-ID: %s", async (id) => {
    await expectProblem(await get(`${freshNamespace()}/watch`, { "last-event-id": id }), 400, "invalid-header");
  });

  it.each(["PUT", "POST", "DELETE", "PATCH"])("by %s", async (method) => {
    const response = await send(method, `${freshNamespace()}/watch`);
    expect(response.headers.get("allow")).toBe("GET, HEAD");
    await expectProblem(response, 405, "method-not-allowed", "not-applied");
  });
});

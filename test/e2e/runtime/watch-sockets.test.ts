/**
 * Tests `/watch` over WebSockets through the real objects. The guarantees of streams also hold across hibernation.
 * Includes clients that do not acknowledge, send invalid messages, or have a forbidden origin.
 */
import {
  createExecutionContext,
  evictDurableObject,
  runDurableObjectAlarm,
  runInDurableObject,
  waitOnExecutionContext,
} from "cloudflare:test";
import { env } from "cloudflare:workers";
import { afterEach, describe, expect, it, vi } from "vitest";
import { limits } from "../../../src/support/limits.ts";
import type { Bindings } from "../../../workers/bindings.ts";
import gateway from "../../../workers/gateway.ts";
import { expectProblem, freshNamespace, jsonIn, problemIn, put } from "../../runtime/api.ts";
import { upgrade } from "../../runtime/sockets.ts";
import { compact, remove, removeRange, replicaOf, Socket, transact, type Message } from "../../runtime/watching.ts";

const revisionsIn = ({ events }: Message): readonly unknown[] =>
  (events as readonly Message[]).map(({ modRevision }) => modRevision);
const keysIn = ({ events }: Message): readonly string[] => (events as readonly Message[]).map(({ key }) => String(key));
/** Evicts the replica with the sockets. Without a client location, that is the first region's. */
const sleep = async (ns: string): Promise<void> => evictDurableObject(replicaOf(ns));

afterEach(() => void vi.useRealTimers());

describe("a WebSocket at /watch", () => {
  it("starts after all acknowledged writes, and delivers later ones", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/a`, "before");
    const socket = new Socket(await upgrade(`${ns}/watch`));
    expect(await socket.next()).toEqual({
      type: "ready",
      revision: 2,
      next: "3",
      history: expect.any(String) as unknown,
    });
    await put(`${ns}/kv/a`, "after");
    expect(await socket.events()).toEqual({
      type: "events",
      events: [{ type: "put", key: "a", value: "after", createRevision: 2, modRevision: 3, version: 2 }],
      next: "4",
    });
    await remove(ns, "a");
    expect(await socket.events()).toMatchObject({ events: [{ type: "delete", key: "a", modRevision: 4 }], next: "5" });
    socket.socket.close(1000, "done");
    expect(await socket.closed).toEqual([1000, "done"]);
  });

  it("starts at a past revision, with filters and previous values", async () => {
    const ns = freshNamespace();
    for (const key of ["a/1", "b", "a/2"]) await put(`${ns}/kv/${key}`, key);
    await remove(ns, "a/1");
    const all = await Socket.open(ns, "?prefix=a/&revision=1");
    const told = await all.events();
    expect([revisionsIn(told), told.next]).toEqual([[2, 4, 5], "6"]);
    const gone = await Socket.open(ns, "?prefix=a/&revision=1&events=delete&previous=true");
    expect(await gone.events()).toMatchObject({ events: [{ type: "delete", previous: { value: "a/1" } }] });
    const one = await Socket.open(ns, "?key=b&place=3");
    expect(await one.events()).toMatchObject({ events: [{ key: "b" }], next: "6" });
  });

  it("hibernates until the first write of an uninitialized namespace", async () => {
    const ns = freshNamespace();
    const socket = await Socket.open(ns);
    await sleep(ns);
    await put(`${ns}/kv/a`, "first");
    expect(keysIn(await socket.events())).toEqual(["a"]);
  });

  it("[N2] delivers one revision in one message, or in parts if it is too large", async () => {
    const ns = freshNamespace();
    const keys: string[] = [];
    for (let batch = 0; batch < 3; batch += 1) {
      const some = Array.from({ length: 100 }, (_, i) => `k${batch}-${i}`);
      await transact(ns, Object.fromEntries(some.map((key) => [key, "v"])));
      keys.push(...some);
    }
    const socket = await Socket.open(ns, "?revision=1");
    // Two revisions fit: the third begins the next message.
    const first = await socket.events();
    expect([keysIn(first).length, first.next]).toEqual([200, "4"]);
    expect(await socket.events()).toMatchObject({ next: "5" });
    const at = await removeRange(ns, "k", "l");
    const [one, two] = [await socket.events(), await socket.events()];
    expect([one.next, two.next]).toEqual([`${at}.${limits.watches.watchSocketEvents}`, String(at + 1)]);
    expect([...keysIn(one), ...keysIn(two)].toSorted()).toEqual(keys.toSorted());
  });

  it("[N1] [N3] neither loses nor repeats anything, left and taken up, asleep and awake", async () => {
    const ns = freshNamespace();
    await put(`${ns}/kv/other`, "x");
    const acknowledged: number[] = [];
    // An eviction waits until the object is idle. On a busy machine that happens only if the writers pause.
    let evicted = Promise.resolve();
    const writer = async (name: string): Promise<void> => {
      for (let i = 0; i < 40; i += 1) {
        await evicted;
        const response = i % 5 === 4 ? await remove(ns, `w/${name}`) : await put(`${ns}/kv/w/${name}`, String(i));
        acknowledged.push(Number((await jsonIn(response))["revision"]));
        if (i % 7 === 0) await put(`${ns}/kv/other`, String(i));
      }
    };
    let socket = await Socket.open(ns, "?prefix=w/");
    const writers = Promise.all(["a", "b", "c"].map(writer));
    const told: unknown[] = [];
    for (let count = 1; told.length < 120; count += 1) {
      const message = await socket.events();
      told.push(...revisionsIn(message));
      if (told.length >= 120) break;
      if (count % 9 === 0) {
        socket.socket.close();
        socket = await Socket.open(ns, `?prefix=w/&place=${message.next}`);
      } else if (count % 9 === 5) {
        evicted = sleep(ns);
        await evicted;
      }
    }
    await writers;
    expect(told).toEqual(acknowledged.toSorted((a, b) => a - b));
  });

  it("reports its progress, which includes all acknowledged writes", async () => {
    const ns = freshNamespace();
    const socket = await Socket.open(ns, "?key=a");
    for (let i = 0; i < 3; i += 1) await put(`${ns}/kv/b`, String(i));
    expect(await socket.progress()).toEqual({ type: "progress", revision: 4, next: "5", confirmed: true });
    await sleep(ns);
    expect(await socket.progress()).toMatchObject({ next: "5", confirmed: true });
  });

  it("tells many sockets, each all of it, and before it says that it has", async () => {
    const ns = freshNamespace();
    const sockets: Socket[] = [];
    for (let n = 0; n <= limits.watches.watchSocketsNotifiedAtOnce; n += 1)
      sockets.push(await Socket.open(ns, "?key=a"));
    for (const value of ["1", "2", "3"]) await put(`${ns}/kv/a`, value);
    const last = sockets.at(-1) as Socket;
    last.send({ type: "progress" });
    for (const socket of sockets) {
      const values: unknown[] = [];
      while (values.length < 3) {
        const { events } = await socket.events();
        values.push(...(events as readonly Message[]).map(({ value }) => value));
      }
      expect(values).toEqual(["1", "2", "3"]);
    }
    expect(await last.next()).toEqual({ type: "progress", revision: 4, next: "5", confirmed: true });
  });

  it("[N4] keeps its position when unrelated changes are compacted during hibernation", async () => {
    const ns = freshNamespace();
    const socket = await Socket.open(ns, "?key=a");
    await put(`${ns}/kv/a`, "1");
    await socket.events();
    for (let i = 0; i < 5; i += 1) await put(`${ns}/kv/b`, String(i));
    await sleep(ns);
    await compact(ns, 7);
    await sleep(ns);
    await put(`${ns}/kv/a`, "2");
    expect(await socket.events()).toMatchObject({ events: [{ key: "a", value: "2" }] });
  });

  it("[N3] gets a compaction error with the oldest available revision, and is closed", async () => {
    const ns = freshNamespace();
    for (let i = 0; i < 5; i += 1) await put(`${ns}/kv/a`, String(i));
    await compact(ns, 5);
    const socket = await Socket.open(ns, "?revision=2");
    expect(await socket.next()).toEqual({ type: "compacted", compactedRevision: 5 });
    expect(await socket.closed).toEqual([4410, "compacted; next=5"]);
    const again = await Socket.open(ns, "?revision=5");
    expect(revisionsIn(await again.events())).toEqual([5, 6]);
  });
});

describe("a replica with sockets", () => {
  it("hibernates while they stay open, and pings do not wake it", async () => {
    const ns = freshNamespace();
    const sockets = await Promise.all(Array.from({ length: 20 }, async (_, i) => Socket.open(ns, `?prefix=${i % 2}`)));
    await put(`${ns}/kv/0`, "x");
    await Promise.all(sockets.filter((_, i) => i % 2 === 0).map(async (socket) => socket.events()));
    const mark = async (value?: string): Promise<unknown> =>
      runInDurableObject(replicaOf(ns), (instance) => {
        const marked = instance as unknown as { mark?: string };
        if (value !== undefined) marked.mark = value;
        return marked.mark;
      });
    await mark("before");
    await sleep(ns);
    for (const { socket } of sockets) socket.send("ping");
    for (const socket of sockets) expect(await socket.nextText()).toBe("pong");
    // The object's memory is gone, but its sockets remain.
    expect(await mark()).toBeUndefined();
    await sleep(ns);
    await put(`${ns}/kv/1`, "x");
    const told = await Promise.all(sockets.filter((_, i) => i % 2 === 1).map(async (socket) => socket.events()));
    expect(new Set(told.map(keysIn).flat())).toEqual(new Set(["1"]));
    for (const socket of sockets) expect(socket.pending).toBe(0);
  });

  it("asks whether it missed something when its alarm rings, and sets it again", async () => {
    const ns = freshNamespace();
    const socket = await Socket.open(ns);
    await put(`${ns}/kv/a`, "1");
    await socket.events();
    const alarm = async (): Promise<number | null> =>
      runInDurableObject(replicaOf(ns), async (_, state) => state.storage.getAlarm());
    const inTime = (at: number | null): boolean => at !== null && at <= Date.now() + limits.watches.watchAlarmMs;
    expect(inTime(await alarm())).toBe(true);
    await sleep(ns);
    expect(await runDurableObjectAlarm(replicaOf(ns))).toBe(true);
    expect(inTime(await alarm())).toBe(true);
    socket.socket.close();
    await socket.closed;
    await runDurableObjectAlarm(replicaOf(ns));
    // A restarted replica may look for leases once more, after the pause between two barriers.
    expect((await alarm()) ?? 0).toBeLessThanOrEqual(Date.now() + limits.log.readMs);
    await expect.poll(alarm).toBeNull();
  });

  it("counts the time to its next alarm from the alarm that has rung", async () => {
    const ns = freshNamespace();
    const socket = await Socket.open(ns);
    await socket.progress();
    await scheduler.wait(20);
    const rungAt = Date.now();
    expect(await runDurableObjectAlarm(replicaOf(ns))).toBe(true);
    const alarm = async (): Promise<number | null> =>
      runInDurableObject(replicaOf(ns), async (_, state) => state.storage.getAlarm());
    await expect.poll(alarm, { timeout: 10_000 }).toBeGreaterThanOrEqual(rungAt + limits.watches.watchAlarmMs);
  });

  it("takes no more of them than it may: the client that was silent longest gives way", async () => {
    const ns = freshNamespace();
    const most = vi.spyOn(limits.watches, "watchSockets" as never, "get" as never);
    most.mockReturnValue(2 as never);
    const [first, second] = [await Socket.open(ns), await Socket.open(ns)];
    await new Promise((resolve) => setTimeout(resolve, 2));
    await first.progress();
    const third = await Socket.open(ns);
    expect(await second.closed).toEqual([1013, expect.stringMatching(/silent longest; next=\d+$/)]);
    most.mockRestore();
    await put(`${ns}/kv/a`, "1");
    for (const socket of [first, third]) expect(await socket.next()).toMatchObject({ type: "events" });
  });

  it("rather gives the place away of a client that never took its socket", async () => {
    const ns = freshNamespace();
    const most = vi.spyOn(limits.watches, "watchSockets" as never, "get" as never);
    const taken = vi.spyOn(limits.watches, "watchTakenMs" as never, "get" as never);
    most.mockReturnValue(2 as never);
    taken.mockReturnValue(0 as never);
    const first = await Socket.open(ns);
    await new Promise((resolve) => setTimeout(resolve, 2));
    const { webSocket: abandoned } = await upgrade(`${ns}/watch`);
    await new Promise((resolve) => setTimeout(resolve, 2));
    const third = await Socket.open(ns);
    for (const mocked of [most, taken]) mocked.mockRestore();
    await put(`${ns}/kv/a`, "1");
    for (const socket of [first, third]) expect(await socket.next()).toMatchObject({ type: "events" });
    abandoned?.accept();
    abandoned?.close();
  });
});

describe("a client that does not acknowledge", () => {
  const fill = async (ns: string, from: number, to: number): Promise<void> => {
    for (let i = from; i < to; i += 1) await put(`${ns}/kv/a`, String(i));
  };

  it("is sent so many messages, and the rest once it does, asleep or not", async () => {
    const ns = freshNamespace();
    const socket = await Socket.open(ns);
    const most = limits.watches.watchUnackedMessages;
    await fill(ns, 0, most + 5);
    const told: Message[] = [];
    for (let i = 0; i < most; i += 1) told.push(await socket.next());
    expect(await socket.progress()).toMatchObject({ type: "progress", revision: most + 6, next: String(most + 2) });
    await sleep(ns);
    expect(await socket.progress()).toMatchObject({ type: "progress", next: String(most + 2) });
    // The remaining events come in one message, so they were never queued.
    socket.send({ type: "ack", next: told[0]?.["next"] });
    expect(revisionsIn(await socket.events())).toEqual([18, 19, 20, 21, 22]);
  });

  it("is sent so many bytes", async () => {
    const ns = freshNamespace();
    const value = "x".repeat(limits.watches.watchUnackedBytes);
    const socket = await Socket.open(ns);
    for (let i = 0; i < 3; i += 1) await put(`${ns}/kv/a`, value);
    const first = await socket.next();
    expect(await socket.progress()).toMatchObject({ type: "progress", next: first["next"] });
    socket.send({ type: "ack", next: first["next"] });
    expect(revisionsIn(await socket.events())).toEqual([3]);
    expect(revisionsIn(await socket.events())).toEqual([4]);
  });

  it("is eventually disconnected, with the position to resume from", async () => {
    const ns = freshNamespace();
    const socket = await Socket.open(ns);
    const quick = await Socket.open(ns);
    const most = limits.watches.watchUnackedMessages;
    await fill(ns, 0, 2);
    const first = await socket.next();
    socket.send({ type: "ack", next: first["next"] });
    expect(await socket.next()).toMatchObject({ type: "events" });
    await fill(ns, 2, most + 3);
    for (let told = 0; told < most + 3;) told += revisionsIn(await quick.events()).length;
    for (let i = 0; i < most - 1; i += 1) await socket.next();
    vi.useFakeTimers({ now: Date.now() + limits.watches.watchBehindMs + 1_000, toFake: ["Date"] });
    await fill(ns, 0, 1);
    expect(await socket.next()).toEqual({ type: "error", detail: `no acknowledgement; next=${String(first["next"])}` });
    expect(await socket.closed).toEqual([4408, `no acknowledgement; next=${String(first["next"])}`]);
    expect(revisionsIn(await quick.events())).toEqual([most + 5]);
    const again = await Socket.open(ns, `?place=${String(first["next"])}`);
    expect(revisionsIn(await again.events())[0]).toBe(3);
  });
});

describe("invalid client messages", () => {
  it.each<[string, string | Uint8Array, number]>([
    ["nothing", "", 1008],
    ["no JSON", "hello", 1008],
    ["no message", "{}", 1008],
    ["an invalid position", '{"type":"ack","next":"x"}', 1008],
    ["a place it was never sent", '{"type":"ack","next":"99"}', 1008],
    ["more than was asked", '{"type":"progress","x":1}', 1008],
    ["bytes", Uint8Array.of(1, 2, 3), 1003],
    ["too much", `{"type":"progress","x":"${"x".repeat(limits.watches.watchMessageCharacters)}"}`, 1009],
  ])("%s", async (_, message, code) => {
    const ns = freshNamespace();
    const [socket, other] = [await Socket.open(ns), await Socket.open(ns)];
    socket.socket.send(message);
    expect(await socket.next()).toEqual({ type: "error", detail: expect.stringMatching(/\w+/) as unknown });
    const [closed, reason] = await socket.closed;
    expect([closed, reason]).toEqual([code, expect.stringMatching(/\w+/)]);
    // Other sockets are not affected.
    expect(await other.progress()).toMatchObject({ type: "progress" });
  });
});

describe("permission to open one", () => {
  async function at(bindings: Partial<Bindings>, headers: Readonly<Record<string, string>>): Promise<Response> {
    const context = createExecutionContext();
    const request = new Request(`http://synod.test${freshNamespace()}/watch`, {
      headers: { upgrade: "websocket", ...headers },
    });
    const response = await gateway.fetch(request, { ...env, ...bindings }, context);
    await waitOnExecutionContext(context);
    return response;
  }
  const closed = { SYNOD_OPEN: "", SYNOD_TOKEN: "the-right-root-token" };

  it.each([
    [{ authorization: "Bearer the-right-root-token" }, null],
    [{ "sec-websocket-protocol": "synod, bearer.the-right-root-token" }, "synod"],
    [{ "sec-websocket-protocol": "synod,bearer.the-right-root-token", origin: "https://elsewhere.test" }, "synod"],
  ])("%j may", async (headers, protocol) => {
    const response = await at(closed, headers as Record<string, string>);
    expect([response.status, response.headers.get("sec-websocket-protocol")]).toEqual([101, protocol]);
    response.webSocket?.accept();
    response.webSocket?.close();
  });

  it.each([
    {},
    { authorization: "Bearer wrong" },
    { "sec-websocket-protocol": "synod" },
    { "sec-websocket-protocol": "synod, bearer.wrong" },
    { "sec-websocket-protocol": "bearer.the-right-root-token" },
    { "sec-websocket-protocol": "bearer.the-right-root-token, synod" },
    { "sec-websocket-protocol": "synod, bearer.the-right-root-token, more" },
    { "sec-websocket-protocol": "synod, bearer.the-right-root-token", upgrade: "" },
  ])("%j may not", async (headers) => {
    await expectProblem(await at(closed, headers as Record<string, string>), 401, "unauthorized");
  });

  it("a page of another origin may not, where no token is asked for", async () => {
    const foreign = await at({}, { origin: "https://elsewhere.test" });
    expect((await problemIn(foreign))["code"]).toBe("unauthorized");
    for (const origin of ["http://synod.test", "http://localhost:3000"]) {
      const response = await at({}, { origin });
      expect(response.status).toBe(101);
      response.webSocket?.accept();
      response.webSocket?.close();
    }
  });
});

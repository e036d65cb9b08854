/** A replica in an isolate whose memory another namespace has taken. */
import { expect, it, onTestFinished } from "vitest";
import { ServiceCache, type ServiceSnapshot } from "../../../src/services/cache.ts";
import type { ServiceName } from "../../../src/services/model.ts";
import { userKey } from "../../../src/store/shared/key-space.ts";
import { utf8 } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import { isolateBudget } from "../../../src/support/memory/memory-budget.ts";
import { freshIdentity } from "../../../workers/http/identity.ts";
import { ConnectionLimit } from "../../../workers/http/streams/connection-limit.ts";
import { answerSocket } from "../../../workers/http/streams/server-socket.ts";
import { askBatch } from "../../../workers/replica-client/batches.ts";
import { isolateMemory } from "../../../workers/isolate/memory.ts";
import { writeRequest } from "../../../workers/replica-client/writes.ts";
import { lower } from "../../support/lower-limits.ts";
import { freshNamespace, get, put } from "../api.ts";
import { contextWith } from "../contexts.ts";
import { Socket } from "../watching.ts";
import { decisionCacheOf } from "../../../workers/features/decisions/reading/decision-cache.ts";

/** @returns a function that frees the memory. */
function takeAllMemory(): () => void {
  const share = isolateBudget.share("another", Date.now());
  share.hold("commands", limits.memory.isolateBufferBytes);
  const free = (): void => share.hold("commands", 0);
  onTestFinished(free);
  return free;
}

/** A slow machine must not let a large write run out of time. */
function allowSlowWrites(): void {
  onTestFinished(lower({ callMs: 20_000, writeMs: 40_000, gatewayMs: 48_000 }));
}

it("accepts the largest value", async () => {
  allowSlowWrites();
  takeAllMemory();
  expect((await put(`${freshNamespace()}/kv/a`, "x".repeat(limits.requests.valueBytes))).ok).toBe(true);
});

it("refuses a write that would wait behind a large one", async () => {
  allowSlowWrites();
  takeAllMemory();
  // After a late reply, a second replica would get a copy, whose outcome the gateway does not know.
  const context = { ...contextWith((real) => real), replicas: ["wnam"] } as const;
  const value = new Uint8Array(limits.memory.reservedCommandBytes);
  const writes = ["a", "b"].map((name) => {
    const operation = { type: "put", key: userKey(utf8(name)), value, condition: { type: "always" } } as const;
    return writeRequest(context, { identity: freshIdentity(context.random), guard: null, operation });
  });

  expect(await askBatch(context, writes)).toMatchObject([
    { reply: { outcome: { version: 1 } } },
    { problem: { code: "overloaded", options: { outcome: "not-applied" } } },
  ]);
});

it("drops a large service from the cache", () => {
  const [cache, web] = [new ServiceCache(null), "web" as ServiceName];
  const large = { bytes: limits.memory.reservedCacheBytes, nodeBytes: 0, stored: { length: 1 } } as ServiceSnapshot;
  cache.set(web, large);
  expect(cache.get(web)).toBe(large);
  takeAllMemory();
  expect(cache.get(web)).toBeNull();
});

it("[L45] drops a gateway's large caches", async () => {
  const ns = freshNamespace();
  const value = "x".repeat(limits.requests.decisionValueBytes);
  const count = Math.ceil((1.5 * limits.memory.reservedCacheBytes) / value.length);
  for (let id = 0; id < count; id += 1) await put(`${ns}/decisions/${id}`, value);
  expect(decisionCacheOf({ memory: isolateMemory }).size).toBeGreaterThanOrEqual(count);
  takeAllMemory();
  expect(decisionCacheOf({ memory: isolateMemory }).size).toBeLessThan(count);
});

it("[L45] the gateway's requests free what a cancelled request holds", async () => {
  onTestFinished(lower({ sweepGapMs: 0 }));
  const { waitingRequests } = isolateMemory;
  // The timers of a cancelled request never ring.
  const cancelled = waitingRequests.track(
    { bufferedAmount: limits.memory.isolateBufferBytes },
    { after: () => () => undefined },
  );
  onTestFinished(() => cancelled.end());
  cancelled.count();
  expect(waitingRequests.isFull).toBe(true);

  // A replica in this isolate would also start a sweep, so these requests reach none. The second sweep frees the data.
  for (let sweep = 0; sweep < 2; sweep += 1) await (await get("/v1/catalog/datacenters")).text();
  expect(waitingRequests.isFull).toBe(false);
});

it("[L45] counts a socket's messages until its client reads them", async () => {
  const context = contextWith((real) => real);
  const message = "x".repeat(limits.requests.valueBytes);
  let send = (): void => undefined;
  const { webSocket } = answerSocket(context, new Headers(), new ConnectionLimit(), 1, (sink) => {
    send = () => sink.send(message);
    return { take: () => undefined, end: () => undefined };
  });
  const { budget } = context.memory;
  send();
  send();
  expect(budget.bytes).toBeGreaterThanOrEqual(2 * message.length);
  webSocket?.accept();
  await expect.poll(() => budget.bytes).toBe(0);
  webSocket?.close(1000);
});

it("[L45] one wide character does not halve what a watch may leave unacknowledged", async () => {
  const ns = freshNamespace();
  const value = "–".padEnd(limits.watches.watchUnackedBytes * 0.75, "x");
  const watch = await Socket.open(ns, "?key=wide");
  for (const version of [1, 2]) {
    await put(`${ns}/kv/wide`, value);
    expect(await watch.next()).toMatchObject({ events: [{ version }] });
  }
  watch.socket.close(1000);
});

it("[N1] delays events, and sends them when the memory is free", async () => {
  onTestFinished(lower({ watchReserveBytes: 0, watchPromptMs: 600_000 }));
  const ns = freshNamespace();
  await put(`${ns}/kv/large`, "x".repeat(limits.requests.valueBytes));
  const sockets: Socket[] = [];
  for (let held = 0; held < limits.memory.reservedEventBytes; held += limits.requests.valueBytes) {
    sockets.push(await Socket.open(ns, "?key=large&revision=1"));
  }
  const waiting = await Socket.open(ns, "?key=later");
  const free = takeAllMemory();
  await put(`${ns}/kv/later`, "x".repeat(limits.watches.watchSmallPageBytes));
  expect(await waiting.events()).toMatchObject({ events: [] });
  expect(await waiting.progress()).toMatchObject({ type: "progress", revision: 3, next: "3", confirmed: false });
  free();
  expect(await waiting.events()).toMatchObject({ events: [{ key: "later" }] });
  for (const { socket } of [...sockets, waiting]) socket.close(1000);
});

/** The memory of large responses, with the real routes in front of one store, in virtual time. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { limits } from "../../../../src/support/limits.ts";
import { MemoryBudget } from "../../../../src/support/memory/memory-budget.ts";
import { LargeResponses, largeResponsesOf } from "../../../../workers/http/responses/large-responses.ts";
import { lower } from "../../../support/lower-limits.ts";
import { base64, Gateway } from "../../../support/gateway/permissions.ts";

/** All sizes are divided by this, which saves processor time. */
const scale = 64;
const scaled = [
  "pageBytes",
  "transactionResultBytes",
  "largeBodyBytes",
  "largeResponsesBytes",
  "responsePartBytes",
  "reservedGatewayBytes",
] as const;
let restoreLimits = (): void => undefined;
const MiB = (1024 * 1024) / scale;
const keys = 15;

/** It has 15 MiB below `big/`, and 3 MiB below `medium/`. Each request is another client's. */
const gateway = new Gateway();
/** Disconnects the clients that send requests from now on. */
let connection = new AbortController();
let budget: MemoryBudget;

beforeAll(async () => {
  for (let at = 0; at < keys; at += 1) await gateway.root.must(`PUT /kv/big/${at}`, "x".repeat(MiB));
  for (let at = 0; at < 3; at += 1) await gateway.root.must(`PUT /kv/medium/${at}`, "x".repeat(MiB));
  for (const Name of "abcdefghij")
    await gateway.root.must("PUT /v1/agent/service/register", {
      Name,
      Tags: Array.from("0123456789", (digit) => digit.repeat(100)),
    });
  const real = { ...limits.memory, ...limits.requests, ...limits.store };
  restoreLimits = lower(Object.fromEntries(scaled.map((name) => [name, real[name] / scale])));
  const client = () => {
    const request = { method: "GET", url: "", signal: connection.signal };
    return { request, isAudited: false, address: () => null };
  };
  const { context } = gateway;
  Object.defineProperty(gateway, "context", { get: () => ({ ...context, client: client() }) });
});

afterAll(() => restoreLimits());

beforeEach(() => {
  connection = new AbortController();
  budget = new MemoryBudget(limits.memory.isolateBufferBytes);
  // Each test gets a new part of the gateway's memory, which alone counts in this budget.
  const { parts } = gateway.context.memory;
  const earlier = largeResponsesOf(gateway.context);
  for (const [create, part] of parts) if (part === earlier) parts.set(create, new LargeResponses(budget.gateway));
  gateway.store.asked.length = 0;
});

const pagesRead = ({ store }: Gateway): number =>
  store.asked.filter(
    (request) =>
      request.type === "read" && request.query.type === "range" && request.query.range.range.key.includes("big/"),
  ).length;

const lists = {
  Consul: async ({ root }: Gateway) => root.open("GET /v1/kv/big/?recurse"),
  etcd: async ({ root }: Gateway) =>
    root.open("POST /v3/kv/range", { body: { key: base64("big/"), range_end: base64("big0") } }),
};

describe("[L17] large responses", () => {
  it.each(Object.entries(lists))(
    "of %s wait for those that their clients have not taken, and all arrive",
    async (_, listOf) => {
      const whole = await (await listOf(gateway)).text();
      const pagesOfOne = pagesRead(gateway);
      let begun = 0;
      const takes = Promise.withResolvers<void>();
      const texts = Array.from({ length: 4 }, async () => {
        const response = await listOf(gateway);
        begun += 1;
        await takes.promise;
        return (await response.text()) === whole;
      });
      await gateway.store.pass(limits.memory.readerStallMs / 2);
      expect(begun).toBe(2);
      expect(pagesRead(gateway)).toBeLessThan(4 * pagesOfOne);
      expect((await gateway.root.send("GET /v1/kv/big/1")).status).toBe(200);
      takes.resolve();
      expect([whole.length > 20 * MiB, ...(await Promise.all(texts))]).toEqual(Array(5).fill(true));
    },
  );

  const list = lists.Consul;

  it("whose clients read nothing are cut off only when others need the memory", async () => {
    const slow = await list(gateway);
    await gateway.store.pass(2 * limits.memory.readerStallMs);
    const stalled = await list(gateway);
    const { length } = await slow.text();
    await list(gateway);
    expect(await (await list(gateway)).text()).toHaveLength(length);
    await expect(stalled.text()).rejects.toThrow("does not read");
  });

  it("[L45] count in the isolate's budget until they are taken", async () => {
    const response = await list(gateway);
    const held = budget.bytes;
    expect(held).toBe((await response.text()).length);
    expect(budget.bytes).toBe(0);
  });

  it("[L45] whose clients pause are not cut off for other buffers", async () => {
    const whole = await (await list(gateway)).text();
    const paused = await list(gateway);
    budget.share("replica", gateway.store.now).hold("snapshot", limits.memory.isolateBufferBytes);
    for (const sweep of [1, 2, 3]) budget.sweep(gateway.store.now + sweep * limits.memory.sweepGapMs);
    expect(await paused.text()).toBe(whole);
  });

  it("[L45] leave the budget if their requests are cancelled while they read", () => {
    const { context } = gateway;
    largeResponsesOf(context).count(context, 8 * MiB);
    budget.sweep(context.now());
    expect(budget.bytes).toBe(16 * MiB);
    budget.sweep(context.now() + limits.memory.readerStallMs);
    expect(budget.bytes).toBe(0);
  });

  it("[L45] go one at a time while replicas fill the isolate's budget", async () => {
    budget.share("replica", 0).hold("snapshot", limits.memory.isolateBufferBytes);
    const first = await list(gateway);
    const waiting = list(gateway);
    expect(await Promise.race([waiting, gateway.store.pass(1_000)])).toBeUndefined();
    const whole = await first.text();
    expect(await (await waiting).text()).toBe(whole);
  });

  it("leave their memory to others when their clients disconnect", async () => {
    const began = gateway.store.now;
    for (let count = 0; count < 3; count += 1) await (await list(gateway)).body?.cancel();
    expect(gateway.store.now).toBe(began);
  });

  it.each(["/v1/kv/medium/?recurse", "/v1/catalog/services?filter=ServiceName!=x"])(
    "make %s wait too",
    async (path) => {
      const whole = (await gateway.root.send(`GET ${path}`)).text;
      const untaken = [await list(gateway), await list(gateway)];
      const waiting = gateway.root.send(`GET ${path}`);
      expect(await Promise.race([waiting, gateway.store.pass(1_000)])).toBeUndefined();
      for (const response of untaken) await response.text();
      expect((await waiting).text).toBe(whole);
    },
  );

  it("keep no page while they wait, so they show a later write", async () => {
    const untaken = [await list(gateway), await list(gateway)];
    const waiting = lists.etcd(gateway);
    await gateway.store.pass(1_000);
    await gateway.root.must("PUT /kv/big/0", "y".repeat(MiB));
    for (const response of untaken) await response.text();
    expect(await (await waiting).text()).toContain(base64("yyyyyy"));
  });

  it("are not built for clients that have left the queue", async () => {
    const untaken = [await list(gateway), await list(gateway)];
    const waiting = [lists.Consul(gateway), lists.etcd(gateway)];
    await gateway.store.pass(1_000);
    connection.abort();
    connection = new AbortController();
    const pagesBefore = pagesRead(gateway);
    for (const response of untaken) await response.text();
    for (const response of waiting) expect((await response).ok).toBe(false);
    expect(pagesRead(gateway)).toBe(pagesBefore);
  });

  it("that have failed hold no memory, although their clients read nothing", async () => {
    gateway.store.before = () => {
      if (pagesRead(gateway) === keys - 1) connection.abort();
      return "answered";
    };
    expect((await list(gateway)).ok).toBe(false);
    [connection, gateway.store.before] = [new AbortController(), () => "answered"];
    const largeResponses = largeResponsesOf(gateway.context);
    expect(largeResponses.count(gateway.context, MiB)).toBe(false);
  });

  it("whose clients read slowly are not cut off, and others get overloaded after their wait", async () => {
    const readers = [await list(gateway), await list(gateway)].map(({ body }) => body?.getReader());
    const waiting = list(gateway);
    for (let ms = 0; ms <= limits.memory.largeResponseWaitMs; ms += limits.memory.readerStallMs / 2) {
      for (const reader of readers) expect((await reader?.read())?.done).toBe(false);
      await gateway.store.pass(limits.memory.readerStallMs / 2);
    }
    expect((await waiting).status).toBe(429);
  });
});

it.each([
  ["its wait", false, keys],
  ["a change", true, keys + 1],
])("[L17] a large blocking query holds no memory, and has all keys after %s", async (_, changes, count) => {
  const index = (await gateway.root.send("GET /v1/kv/big/?keys")).headers.get("x-consul-index");
  const blocked = gateway.root.send(`GET /v1/kv/big/?recurse&wait=8s&index=${index}`);
  await gateway.store.pass(1_000);
  const began = gateway.store.now;
  await (await lists.Consul(gateway)).text();
  expect(gateway.store.now).toBe(began);
  if (changes) await gateway.root.must("PUT /kv/big/new", "v");
  const { status, text } = await blocked;
  expect([status, (JSON.parse(text) as object[]).length]).toEqual([200, count]);
});

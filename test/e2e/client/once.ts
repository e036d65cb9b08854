/** `synod.once`. The simulator checks it under faults. */
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Synod, SynodError } from "../../../src/client/index.ts";
import { createFixture } from "./fixture.ts";

const options = { ttl: 600 };
const never = (_signal: AbortSignal): never => expect.fail("the work has run again");
const until = async (isSo: () => Promise<boolean>): Promise<unknown> => vi.waitUntil(isSo, { timeout: 60_000 });
const waiting = async (synod: Synod): Promise<number> => (await synod.lockInfo("k:once")).waiting.length;

/** Starts a call, and resolves when its work runs. The test ends that work through `end`. */
async function begin(synod: Synod, signal?: AbortSignal) {
  const [started, end] = [Promise.withResolvers<AbortSignal>(), Promise.withResolvers<string>()];
  const work = async (own: AbortSignal): Promise<string> => (own.throwIfAborted(), started.resolve(own), end.promise);
  const result = synod.once("k", { ...options, lockTtl: 600, signal }, work).catch((error: unknown) => error);
  return { signal: await started.promise, end, result };
}

describe("once", () => {
  it("[G20] gives the waiters the result without a turn at the lock, and leaves no entry behind", async () => {
    const { other, proxy, namespace } = await createFixture();
    const first = await begin(other);
    // This client is next in the wait list, and never releases the lock.
    const blocker = other.lock("k:once", { wait: Infinity, ttl: 600 });
    await until(async () => (await waiting(other)) === 1);
    const clients = [1, 2, 3].map(() => new Synod(proxy.url, { namespace }));
    onTestFinished(() => clients.forEach((one) => one.close()));
    const calls = clients.flatMap((one) => Array.from({ length: 50 }, async () => one.once("k", options, never)));
    await until(async () => (await waiting(other)) === 4);
    first.end.resolve("token");
    expect(new Set(await Promise.all([first.result, ...calls]))).toEqual(new Set(["token"]));
    await blocker;
    await until(async () => (await waiting(other)) === 0);
  });

  it("[G20] reads a fresh result with one request, and runs again after a deletion or the ttl", async () => {
    const { other, proxy, namespace } = await createFixture();
    await other.once("k", options, () => 1);
    const send = vi.fn(fetch);
    expect(await new Synod(proxy.url, { namespace, fetch: send }).once("k", options, never)).toBe(1);
    expect(send).toHaveBeenCalledOnce();
    await other.delete("k");
    expect(await other.once("k", { ttl: 1 }, () => 2)).toBe(2);
    await until(async () => (await other.once("k", options, () => 3)) === 3);
  });

  it("[G20] does not return a result whose key has outlived its ttl", async () => {
    const { client, other } = await createFixture();
    await other.once("k", { ttl: 1 }, () => "old");
    const entry = await other.get("k");
    // Without its lease the key stays, as it does after an outage. The lease may have ended already.
    await other.put("k", entry?.text() ?? '{"freshUntil":0,"result":"old"}');
    await until(async () => (await client.once("k", options, () => "new")) === "new");
    expect(await other.once("k", options, never)).toBe("new");
  });

  it("[G20] lets a waiter pass over the stale result that another caller is replacing", async () => {
    const { client, other } = await createFixture();
    await other.put("k", '{"freshUntil":0,"result":"old"}');
    const first = await begin(other);
    const second = client.once("k", options, never);
    await Promise.race([second, until(async () => (await waiting(other)) === 1)]);
    first.end.resolve("new");
    expect([await first.result, await second]).toEqual(["new", "new"]);
  });

  it.each([-3_600_000, 3_600_000])("[G20] shares results with a caller whose clock is %i ms off", async (offMs) => {
    const { client, other } = await createFixture();
    const realNow = Date.now;
    await other.once("a", options, () => "right");
    const clock = vi.spyOn(Date, "now").mockImplementation(() => realNow() + offMs);
    onTestFinished(() => clock.mockRestore());
    expect(await client.once("a", options, never)).toBe("right");
    await client.once("b", options, () => "wrong");
    clock.mockRestore();
    expect(await other.once("b", options, never)).toBe("wrong");
  });

  it("stores freshUntil in whole milliseconds", async () => {
    const { client, other } = await createFixture();
    await client.once("k", options, () => 1);
    expect((await other.get("k"))?.text()).toMatch(/^\{"freshUntil":\d+,/);
  });

  it("takes the lock for lockTtl seconds", async () => {
    const { client, ask } = await createFixture();
    const first = await begin(client);
    expect(await ask("GET", "/locks/k:once")).toMatchObject({ holder: { ttl: 600 } });
    first.end.resolve("first");
    await first.result;
  });

  it("leaves no watch open after its work has failed", async () => {
    const watching = Promise.withResolvers<void>();
    const send = vi.fn(async (url: string, init: RequestInit) => {
      if (url.includes("/watch?")) watching.resolve();
      // A call that gets the lock while its watch still lists the key opens no stream.
      if (url.includes("/locks/")) await watching.promise;
      return fetch(url, init);
    });
    const { client } = await createFixture({ fetch: send });
    await expect(client.once("k", options, async () => Promise.reject(new Error("no token")))).rejects.toThrow(
      "no token",
    );
    const watches = send.mock.calls.filter(([url]) => url.includes("/watch?"));
    expect(new Set(watches.map(([, init]) => init.signal?.aborted))).toEqual(new Set([true]));
  });

  it("[G20] gives a waiter without a watch the result when it gets the lock", async () => {
    const { other, proxy, namespace } = await createFixture();
    const send = async (url: string, init: RequestInit) =>
      url.includes("/watch") ? new Response(null, { status: 403 }) : fetch(url, init);
    const client = new Synod(proxy.url, { namespace, fetch: send });
    onTestFinished(() => client.close());
    const first = await begin(other);
    const second = client.once("k", options, () => "second");
    await until(async () => (await waiting(other)) === 1);
    first.end.resolve("first");
    expect([await first.result, await second]).toEqual(["first", "first"]);
  });

  it("leaves a value that it has not stored", async () => {
    const { client } = await createFixture();
    for (const value of ["", "text", "null", '{"token":"a"}']) {
      await client.put("k", value);
      await expect(client.once("k", options, never)).rejects.toThrow("Delete it, or use another key");
    }
  });

  it("throws the very error of a call in its work", async () => {
    const { client } = await createFixture();
    const error = new SynodError("lock-held", "the lock is held");
    await expect(client.once("k", options, async () => Promise.reject(error))).rejects.toBe(error);
  });

  it.each(["the same", "another"])("[G21] gives an error only to its caller, and %s client takes over", async (who) => {
    const { client, other } = await createFixture();
    const first = await begin(client);
    const second = (who === "another" ? other : client).once("k", options, () => "second");
    const error = new Error("no token");
    first.end.reject(error);
    expect([await first.result, await second]).toEqual([error, "second"]);
  });

  it("[G21] stores nothing for a caller that has lost the lock", async () => {
    const { client, other } = await createFixture();
    const first = await begin(client);
    await other.breakLock("k:once");
    await other.once("k", options, () => "second");
    first.end.resolve("first");
    expect(await first.result).toMatchObject({ code: "lock-lost" });
    expect(await client.once("k", options, never)).toBe("second");
  });

  it("ends waiting and working calls with their signals", async () => {
    const send = vi.fn(async (url: string, init: RequestInit) => fetch(url, init));
    const { client: other, other: client } = await createFixture({ fetch: send });
    const [working, waiters] = [new AbortController(), new AbortController()];
    const first = await begin(client, working.signal);
    const calls = [client, other].map(async (one) =>
      one.once("k", { ...options, signal: waiters.signal }, never).catch((error: unknown) => error),
    );
    await until(async () => send.mock.calls.some(([url]) => url.includes("/locks/")));
    waiters.abort("waited");
    expect(await Promise.all(calls)).toEqual(["waited", "waited"]);
    working.abort("worked");
    expect([await first.result, first.signal.aborted]).toEqual(["worked", true]);
    expect(await other.once("k", options, () => "next")).toBe("next");
  });

  it("gives every caller the same JSON, and refuses other results", async () => {
    const { client } = await createFixture();
    for (const [at, [result, expected]] of [
      [undefined],
      [null, null],
      ["", ""],
      [new Date(0), "1970-01-01T00:00:00.000Z"],
    ].entries())
      for (const work of [() => result, never]) expect(await client.once(`k${at}`, options, work)).toBe(expected);
    for (const result of [1n, never, "x".repeat(2 ** 21)])
      await expect(client.once(typeof result, options, () => result)).rejects.toMatchObject({ code: "invalid-value" });
    await expect(client.once("k".repeat(508), options, never)).rejects.toMatchObject({ code: "invalid-argument" });
    expect(await client.once("k".repeat(507), options, () => 1)).toBe(1);
  });
});

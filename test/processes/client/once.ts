/** `synod.once`. The simulator checks it under faults. */
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { Synod, SynodError } from "../../../src/client/index.ts";
import { createFixture } from "./fixture.ts";

const options = { ttl: 600 };
const never = (): never => expect.fail("the work has run again");
const until = async (isSo: () => Promise<boolean>): Promise<unknown> => vi.waitUntil(isSo, { timeout: 60_000 });
const waiting = async (synod: Synod): Promise<number> => (await synod.lockInfo("k:once")).waiting.length;

/** Starts a call, and resolves when its work runs. The test ends that work through `end`. */
async function begin(synod: Synod, signal?: AbortSignal) {
  const [started, end] = [Promise.withResolvers<AbortSignal>(), Promise.withResolvers<string>()];
  const work = async (own: AbortSignal): Promise<string> => (started.resolve(own), end.promise);
  const result = synod.once("k", { ...options, lockTtl: 600, signal }, work).catch((error: unknown) => error);
  return { signal: await started.promise, end, result };
}

/** A client whose clocks stand still until the test moves them. `time` responds to `/time` in the place of Synod. */
async function createClockFixture() {
  const clock = { trueMs: Date.now(), offMs: 0, sleptMs: 0 };
  const time = vi.fn((t1: string | null): Response | Promise<Response> =>
    Response.json({ t1, t2: clock.trueMs, t3: clock.trueMs, tick_ms: 0, radius_ms: 0 }),
  );
  const send = async (url: string, init: RequestInit) =>
    url.includes("/time?") ? time(new URL(url).searchParams.get("t1")) : fetch(url, init);
  const { client, other } = await createFixture({ fetch: send });
  const steadyOffMs = Math.ceil(performance.now()) - clock.trueMs;
  const steady = vi.spyOn(performance, "now").mockImplementation(() => clock.trueMs + steadyOffMs - clock.sleptMs);
  const wall = vi.spyOn(Date, "now").mockImplementation(() => clock.trueMs + clock.offMs);
  onTestFinished(() => [steady, wall].forEach((one) => one.mockRestore()));
  /** For how many ms the stored result is fresh by the true time. */
  const freshMs = async (): Promise<number> =>
    Number((await other.get("k"))?.json<{ freshUntil: number }>().freshUntil) - clock.trueMs;
  return { client, clock, time, freshMs };
}

const unsynchronised = (): Response =>
  Response.json({ code: "clock-unsynchronised", status: 503, detail: "no time", retryable: true }, { status: 503 });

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

  it("does without Synod's time, and does not ask for it at each refresh", async () => {
    const { proxy, namespace } = await createFixture();
    const refusal = { code: "rate-limited", status: 429, detail: "too many time requests", retryable: true };
    const refuse = vi.fn(() => Response.json(refusal, { status: 429 }));
    const send = async (url: string, init: RequestInit) => (url.includes("/time?") ? refuse() : fetch(url, init));
    const client = new Synod(proxy.url, { namespace, fetch: send });
    onTestFinished(() => client.close());
    const now = vi.spyOn(performance, "now").mockReturnValue(performance.now());
    const wall = vi.spyOn(Date, "now").mockReturnValue(Date.now());
    onTestFinished(() => [now, wall].forEach((one) => one.mockRestore()));
    for (const key of ["a", "b"]) expect(await client.once(key, options, () => key)).toBe(key);
    expect(refuse).toHaveBeenCalledOnce();
  });

  it.each([-60_000, 60_000])("[G20] corrects a clock that is set by %i ms during the work", async (offMs) => {
    const { client, clock, freshMs } = await createClockFixture();
    const first = await begin(client);
    clock.offMs = offMs;
    first.end.resolve("first");
    expect([await first.result, await freshMs()]).toEqual(["first", 600_000]);
  });

  it("[G20] asks for the time again after a minute, and keeps its correction if it gets none", async () => {
    const { client, clock, time, freshMs } = await createClockFixture();
    clock.offMs = 3_600_000;
    await client.once("a", options, () => 1);
    clock.trueMs += 60_000;
    time.mockImplementationOnce(unsynchronised);
    await client.once("k", options, () => 2);
    expect(await freshMs()).toBe(600_000);
    expect(time).toHaveBeenCalledTimes(2);
  });

  it.each([-3_600_000, 3_600_000])("[G20] drops its correction by %i ms when the clock is set", async (offMs) => {
    const { client, clock, time, freshMs } = await createClockFixture();
    clock.offMs = offMs;
    await client.once("a", options, () => 1);
    clock.offMs = 0;
    time.mockImplementation(unsynchronised);
    expect(await client.once("a", options, never)).toBe(1);
    await client.once("k", options, () => 2);
    expect(await freshMs()).toBe(600_000);
  });

  it.each([
    { offMs: 3_600_000, stepMs: 2_000, expectedMs: 602_000 },
    { offMs: 3_600_000, stepMs: -2_000, expectedMs: 600_000 },
    { offMs: 3_600_000, stepMs: -3_602_000, expectedMs: 598_000 },
    { offMs: -3_600_000, stepMs: 2_000, expectedMs: 600_000 },
    { offMs: -3_600_000, stepMs: -2_000, expectedMs: 598_000 },
    { offMs: -3_600_000, stepMs: 3_602_000, expectedMs: 602_000 },
  ])("[G20] without a time, only shrinks its correction of $offMs ms after a jump of $stepMs ms", async (row) => {
    const { client, clock, time, freshMs } = await createClockFixture();
    clock.offMs = row.offMs;
    await client.once("a", options, () => 1);
    clock.offMs += row.stepMs;
    time.mockImplementation(unsynchronised);
    await client.once("k", options, () => 2);
    expect(await freshMs()).toBe(row.expectedMs);
  });

  it("[G20] keeps its correction while another call asks for the time", async () => {
    const { client, clock, time } = await createClockFixture();
    clock.offMs = -3_600_000;
    await client.once("a", options, () => 1);
    await client.put("k", `{"freshUntil":${clock.trueMs - 1},"result":"old"}`);
    clock.offMs += 2_000;
    const [asked, response] = [Promise.withResolvers<void>(), Promise.withResolvers<Response>()];
    time.mockImplementationOnce(async () => (asked.resolve(), response.promise));
    const slow = client.once("b", options, () => 2);
    await asked.promise;
    const result = await client.once("k", options, () => "new");
    response.resolve(unsynchronised());
    expect([result, await slow]).toEqual(["new", 2]);
  });

  it("[G20] does not return a stale result after its clock was set right", async () => {
    const { client, clock } = await createClockFixture();
    clock.offMs = 3_600_000;
    await client.once("a", options, () => 1);
    await client.put("k", `{"freshUntil":${clock.trueMs - 1},"result":"old"}`);
    clock.offMs = 0;
    expect(await client.once("k", options, () => "new")).toBe("new");
  });

  it("[G20] stores the right end if its clock is set right while it asks for the time after the work", async () => {
    const { client, clock, time, freshMs } = await createClockFixture();
    clock.offMs = 3_600_000;
    const first = await begin(client);
    clock.trueMs += 60_000;
    time.mockImplementationOnce((t1) => ((clock.offMs = 0), time(t1)));
    first.end.resolve("first");
    expect([await first.result, await freshMs()]).toEqual(["first", 600_000]);
  });

  it("[G20] counts the ttl from the end of the work, also if the request for the time is slow", async () => {
    const { client, clock, time, freshMs } = await createClockFixture();
    const first = await begin(client);
    clock.trueMs += 60_000;
    time.mockImplementationOnce(() => ((clock.trueMs += 4_000), unsynchronised()));
    first.end.resolve("first");
    expect([await first.result, await freshMs()]).toEqual(["first", 596_000]);
  });

  it.each([
    [999, 1],
    [1000, 2],
  ])("[G20] after a step of its clock by %i ms, has asked for the time %i times", async (stepMs, requests) => {
    const { client, clock, time } = await createClockFixture();
    await client.once("a", options, () => 1);
    clock.offMs = stepMs;
    await client.once("k", options, () => 2);
    expect(time).toHaveBeenCalledTimes(requests);
  });

  it("[G20] corrects a clock that is set while it asks for the time before the work", async () => {
    const { client, clock, time, freshMs } = await createClockFixture();
    time.mockImplementationOnce((t1) => ((clock.offMs = 60_000), time(t1)));
    await client.once("k", { ...options, lockTtl: 600 }, () => 1);
    expect(await freshMs()).toBe(600_000);
  });

  it("[G20] does not lengthen the ttl if its clock is set back while it asks for the time after the work", async () => {
    const { client, clock, time, freshMs } = await createClockFixture();
    const first = await begin(client);
    clock.trueMs += 60_000;
    time.mockImplementationOnce((t1) => ((clock.offMs = -60_000), time(t1)));
    first.end.resolve("first");
    expect([await first.result, await freshMs()]).toEqual(["first", 600_000]);
  });

  it.each([
    { offMs: -3_600_000, stepMs: 1_800_000 },
    { offMs: 3_600_000, stepMs: -7_200_000 },
  ])("[G20] stores the right end if a clock $offMs ms off jumps by $stepMs ms during the last request", async (row) => {
    const { client, clock, time, freshMs } = await createClockFixture();
    clock.offMs = row.offMs;
    const first = await begin(client);
    clock.trueMs += 60_000;
    time.mockImplementationOnce((t1) => ((clock.offMs += row.stepMs), time(t1)));
    first.end.resolve("first");
    expect([await first.result, await freshMs()]).toEqual(["first", 600_000]);
  });

  it.each([
    { offMs: -3_600_000, stepMs: 0 },
    { offMs: 3_600_000, stepMs: -3_600_000 },
  ])("[G20] returns no stale result after a sleep, if a clock $offMs ms off was set by $stepMs ms", async (row) => {
    const { client, clock } = await createClockFixture();
    clock.offMs = row.offMs;
    await client.once("a", options, () => 1);
    clock.offMs += row.stepMs;
    clock.trueMs += 7_200_000;
    clock.sleptMs += 7_200_000;
    await client.put("k", `{"freshUntil":${clock.trueMs - 1},"result":"old"}`);
    expect(await client.once("k", options, () => "new")).toBe("new");
  });

  it("[G20] a corrected clock that is ahead reads a fresh result without taking the lock", async () => {
    const { client, clock } = await createClockFixture();
    clock.offMs = 3_600_000;
    await client.once("k", options, () => 1);
    await client.lock("k:once", { ttl: 600 });
    expect(await client.once("k", { ...options, signal: AbortSignal.timeout(20_000) }, never)).toBe(1);
  });

  it("[G20] stores its result although the request for the time after the work hangs", async () => {
    const { client, clock, time, freshMs } = await createClockFixture();
    const work = (): number => {
      clock.trueMs += 60_000;
      time.mockImplementation(async () => new Promise(() => undefined));
      return 1;
    };
    const timer = vi.spyOn(globalThis, "setTimeout");
    onTestFinished(() => timer.mockRestore());
    expect(await client.once("k", { ttl: 7, lockTtl: 600 }, work)).toBe(1);
    expect(timer.mock.calls.map(([, ms]) => ms)).toContain(3_500);
    expect(await freshMs()).toBe(7_000);
  });

  it("stops at once if it is aborted while it asks for the time after the work", async () => {
    const { client, clock, time } = await createClockFixture();
    const [caller, asked] = [new AbortController(), Promise.withResolvers<void>()];
    const first = await begin(client, caller.signal);
    clock.trueMs += 60_000;
    time.mockImplementation(async () => (asked.resolve(), new Promise(() => undefined)));
    first.end.resolve("first");
    await asked.promise;
    caller.abort("gone");
    // Without the abort, the request would run until the client's timeout of 15 s.
    expect(await Promise.race([first.result, sleep(10_000, "still waiting", { ref: false })])).toBe("gone");
  });

  it("rounds a correction that has shrunk by a fraction of a millisecond", async () => {
    const { client, clock, freshMs } = await createClockFixture();
    clock.offMs = 3_600_000;
    await client.once("k", options, () => (clock.sleptMs -= 0.25));
    expect(await freshMs()).toBe(600_000);
  });

  it("stores freshUntil in whole milliseconds", async () => {
    const { client, other } = await createFixture();
    await client.once("k", options, () => 1);
    expect((await other.get("k"))?.text()).toMatch(/^\{"freshUntil":\d+,/);
  });

  it("does not hold the lock until Synod's clock is synchronised", async () => {
    const { client, time } = await createClockFixture();
    time.mockImplementationOnce(unsynchronised);
    expect(await client.once("k", options, () => 1)).toBe(1);
    expect(time).toHaveBeenCalledOnce();
  });

  it("[G20] corrects its clock after a call that was aborted while it asked for the time", async () => {
    const { client, clock, time, freshMs } = await createClockFixture();
    const caller = new AbortController();
    clock.offMs = 3_600_000;
    time.mockImplementationOnce(() => (caller.abort("gone"), unsynchronised()));
    await expect(client.once("k", { ...options, signal: caller.signal }, never)).rejects.toBe("gone");
    await client.once("k", options, () => 1);
    expect(await freshMs()).toBe(600_000);
  });

  it("takes the lock for lockTtl seconds", async () => {
    const { client, ask } = await createFixture();
    const first = await begin(client);
    expect(await ask("GET", "/locks/k:once")).toMatchObject({ holder: { ttl: 600 } });
    first.end.resolve("first");
    await first.result;
  });

  it("leaves no watch open after its work has failed", async () => {
    const send = vi.fn(async (url: string, init: RequestInit) => fetch(url, init));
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
    const { client, other } = await createFixture();
    const [working, waiters] = [new AbortController(), new AbortController()];
    const first = await begin(client, working.signal);
    const calls = [client, other].map(async (one) =>
      one.once("k", { ...options, signal: waiters.signal }, never).catch((error: unknown) => error),
    );
    await until(async () => (await waiting(other)) === 1);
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
      await expect(client.once("k", options, () => result)).rejects.toMatchObject({ code: "invalid-value" });
    await expect(client.once("k".repeat(508), options, never)).rejects.toMatchObject({ code: "invalid-argument" });
    expect(await client.once("k".repeat(507), options, () => 1)).toBe(1);
  });
});

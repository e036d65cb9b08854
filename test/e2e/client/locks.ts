/** Locks and elections: a client stops using a lock as soon as another client may hold it. */
import { describe, expect, it, vi } from "vitest";
import { op } from "../../../src/client/index.ts";
import { createFixture, holdTime, passTimeUntil, seen } from "./fixture.ts";

describe("a lock", () => {
  it("aborts before its ttl is over, counted from the last renewal that succeeded", async () => {
    const { client, proxy } = await createFixture();
    holdTime();
    const lock = await client.lock("deploy", { ttl: 30 });
    const aborted = vi.fn<() => void>();
    lock.signal.addEventListener("abort", aborted);
    await vi.advanceTimersByTimeAsync(10_000);
    await seen(() => proxy.to("/locks/deploy/")[0]?.status === 200);
    proxy.faultOf = () => "refuse";
    await vi.advanceTimersByTimeAsync(23_900);
    expect(lock.signal.aborted).toBe(false);
    await vi.advanceTimersByTimeAsync(200);
    expect(aborted).toHaveBeenCalledOnce();
    expect(lock.signal.reason).toMatchObject({ code: "lock-lost" });
  });

  it("is kept if the connection of a renewal is reset", async () => {
    const { client, proxy } = await createFixture();
    holdTime();
    const lock = await client.lock("deploy", { ttl: 45 });
    const renewals = (): readonly unknown[] => proxy.to("/locks/deploy/").map(({ status }) => status);
    proxy.faultOf = () => (renewals().length === 1 ? "refuse" : undefined);
    await passTimeUntil(
      proxy,
      seen(() => renewals().includes(200) || lock.signal.aborted),
    );
    expect([renewals().slice(0, 2), lock.signal.aborted]).toEqual([[undefined, 200], false]);
  });

  it("shows its end in the first line after a blocked event loop", async () => {
    const { client } = await createFixture();
    holdTime();
    const lock = await client.lock("deploy", { ttl: 30 });
    const aborted = vi.fn<() => void>();
    lock.signal.addEventListener("abort", aborted);
    // Moves the clock and fires no timer. test/package/platforms blocks a real event loop.
    vi.setSystemTime(Date.now() + 30_000);
    expect(lock.signal.reason).toMatchObject({ code: "lock-lost" });
    expect(lock.signal.aborted).toBe(true);
    expect(() => lock.signal.throwIfAborted()).toThrow("could not be renewed in time");
    expect(aborted).toHaveBeenCalledOnce();
  });

  it("has guarded writes refused once another client may have it", async () => {
    const { client, other, ask } = await createFixture();
    const lock = await client.lock("deploy", { ttl: 30 });
    await lock.put("schema", "1");
    expect(await ask("DELETE", `/locks/deploy/${lock.token}`)).toMatchObject({ released: true });
    await expect(lock.put("schema", "2")).rejects.toMatchObject({ code: "lock-lost", outcome: "not-applied" });
    await expect(lock.transact((transaction) => transaction.put("schema", "2"))).rejects.toMatchObject({ status: 412 });
    expect((await other.get("schema"))?.text()).toBe("1");
  });

  it("is left at once when it is lost, and the error of the work is the one that is thrown", async () => {
    const { client, proxy } = await createFixture();
    holdTime();
    const failure = new Error("the work failed");
    const work = async (): Promise<void> => {
      await using lock = await client.lock("deploy", { ttl: 10 });
      proxy.faultOf = () => "hang";
      await vi.advanceTimersByTimeAsync(10_000);
      expect(lock.signal.aborted).toBe(true);
      proxy.requests.length = 0;
      throw failure;
    };
    // Time stands still, so leaving waits for nothing.
    await expect(work()).rejects.toBe(failure);
    expect(proxy.requests).toEqual([]);
  });

  it("is found again if the answer that granted it is lost", async () => {
    const { client, proxy, other } = await createFixture();
    proxy.faultOf = () => (proxy.requests.length === 1 ? "lose" : undefined);
    const lock = await client.lock("deploy");
    expect(proxy.to("/locks/")).toHaveLength(2);
    await expect(other.lock("deploy")).rejects.toMatchObject({ code: "lock-held", details: { token: lock.token } });
    expect(await lock.release()).toBe(true);
    await (await other.lock("deploy")).release();
  });

  it("counts its ttl from the first attempt if the answer was lost", async () => {
    const { client, proxy } = await createFixture({ timeout: 900 });
    holdTime();
    const began = Date.now();
    proxy.faultOf = () => (proxy.requests.length === 1 ? "lose" : undefined);
    const taking = client.lock("deploy", { ttl: 3000 });
    const lock = await passTimeUntil(proxy, taking);
    proxy.faultOf = () => "refuse";
    vi.setSystemTime(began + 2_400_000);
    expect(lock.signal.aborted).toBe(true);
    expect(lock.deadline).toBe(began + 2_400_000);
  });

  it("leaves no place behind when its waiter gives up", async () => {
    const { client, other, ask } = await createFixture();
    const places = async (): Promise<unknown> => ((await ask("GET", "/locks/deploy"))["waiting"] as unknown[]).length;
    const held = await other.lock("deploy");
    const gone = new AbortController();
    const waiting = client.lock("deploy", { wait: 30, signal: gone.signal });
    await expect.poll(places).toBe(1);
    gone.abort(new Error("enough"));
    await expect(waiting).rejects.toThrow("enough");
    await expect.poll(places).toBe(0);
    await held.release();
  });
});

describe("an election", () => {
  it("reports its leader, and each change", async () => {
    const { client, other } = await createFixture();
    const leaders = other.leader("primary");
    const next = async (): Promise<string | undefined> => (await leaders.next()).value?.text();
    expect(await next()).toBeUndefined();
    await using seat = await client.stand("primary", { value: "10.0.0.1" });
    expect(await next()).toBe("10.0.0.1");
    await seat.proclaim("10.0.0.2");
    expect(await next()).toBe("10.0.0.2");
    await seat.put("config", "1");
    await seat.release();
    expect(await next()).toBeUndefined();
    expect(seat.signal.aborted).toBe(true);
    await expect(seat.put("config", "2")).rejects.toMatchObject({ code: "lock-lost" });
  });

  it("[G4] ends the wait of a candidate whose entry was removed", async () => {
    const { client, other } = await createFixture();
    expect(await other.electionInfo("primary")).toEqual({ leader: null, waiting: [] });
    const seat = await other.stand("primary", { value: "first" });
    const standing = client.stand("primary", { value: "second" }).catch((error: unknown) => error);
    const waiting = async (): Promise<readonly number[]> =>
      ((await other.electionInfo("primary")).waiting ?? []).map(({ token }) => token);
    await expect.poll(waiting).toHaveLength(1);
    const [token] = await waiting();
    expect(await other.breakElection("primary", { token })).toBe(token);
    expect(await standing).toMatchObject({ code: "lock-lost" });
    const { leader, waiting: candidates } = await other.electionInfo("primary");
    expect([leader?.text(), leader?.token, candidates]).toEqual(["first", seat.token, []]);
    expect(await other.breakElection("primary")).toBe(seat.token);
    await expect(seat.proclaim("again")).rejects.toMatchObject({ code: "lock-not-found" });
    expect(seat.signal.reason).toMatchObject({ code: "lock-lost" });
  });

  it("[K4] has no candidate that has given up, also if its client is closed", async () => {
    const { client, other } = await createFixture();
    await other.stand("primary", { value: "first" });
    const standing = client.stand("primary", { value: "second", ttl: 600 });
    const failed = standing.catch((error: unknown) => error);
    const waiting = async (): Promise<unknown> => (await other.electionInfo("primary")).waiting;
    await expect.poll(waiting).toHaveLength(1);
    await client[Symbol.asyncDispose]();
    expect(await failed).toMatchObject({ code: "closed" });
    await expect.poll(waiting).toEqual([]);
  });
});

describe("a lock of another client", () => {
  it("shows its holder, and can be broken", async () => {
    const { client, other } = await createFixture();
    expect(await other.breakLock("a/b")).toBeNull();
    const lock = await client.lock("a/b", { ttl: 600, owner: "ci" });
    expect(await other.lockInfo("a/b")).toMatchObject({ holder: { token: lock.token, ttl: 600 }, waiting: [] });
    expect(await other.breakLock("a/b", { token: lock.token + 1 })).toBeNull();
    expect(await other.breakLock("a/b")).toBe(lock.token);
    expect(await lock.release()).toBe(false);
  });

  it("fences jobs and runs", async () => {
    const { client, other } = await createFixture();
    await other.workflow("flow").put({ one: { queue: "steps" } });
    const lock = await client.lock("deploy", { ttl: 600 });
    await lock.enqueue("mail", 1);
    await lock.workflow("flow").start(1);
    await other.breakLock("deploy");
    const lost = { code: "lock-lost", outcome: "not-applied" };
    await expect(lock.enqueue("mail", 2)).rejects.toMatchObject(lost);
    expect(lock.signal.aborted).toBe(true);
    await expect(lock.queue("mail").add([{ data: 3 }])).rejects.toMatchObject(lost);
    await expect(lock.workflow("flow").start(2)).rejects.toMatchObject(lost);
    await expect(lock.deletePrefix("a")).rejects.toMatchObject(lost);
    await expect(lock.batch([op.put("a", "1"), op.put("b", "1")])).rejects.toMatchObject(lost);
    await expect(lock.put("a", "1", { ttl: 5 })).rejects.toMatchObject(lost);
    expect((await lock.queue("mail").get()).jobs.waiting).toBe(1);
  });
});

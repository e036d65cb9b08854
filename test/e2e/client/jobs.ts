/** Workers: every job ends once, whatever happens to the answers and to the worker. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { describe, expect, it, vi } from "vitest";
import { op, type Store, type SynodError } from "../../../src/client/index.ts";
import { createFixture, holdTime, seen } from "./fixture.ts";

describe("a worker", () => {
  it("works on several jobs at once, and reports their results", async () => {
    const { client, other } = await createFixture();
    const names = ["a", "b", "c", "none", "late"];
    const ids = await Promise.all(names.map(async (name) => (await client.enqueue("q", name)).id));
    let [now, most] = [0, 0];
    const work = client.work("q", { concurrency: 2 }, async ({ data }) => {
      most = Math.max(most, (now += 1));
      await new Promise((resolve) => setTimeout(resolve, 20));
      now -= 1;
      if (data === "none") throw Object.assign(new Error("there is none"), { retry: false });
      return { done: data };
    });
    const ended = await Promise.all(ids.map(async (id) => other.job(id, { wait: 30 })));
    expect(ended.map(({ state, result }) => [state, result])).toEqual(
      names.map((name) => (name === "none" ? ["dead", undefined] : ["done", { done: name }])),
    );
    expect(ended[3]?.errors).toMatchObject([{ message: "there is none" }]);
    expect(most).toBe(2);
    await work.stop();
  });

  it("renews the lease, passes progress on, and stops when another worker may have the job", async () => {
    const { client, proxy, ask } = await createFixture();
    const { id } = await client.enqueue("q", 1);
    holdTime();
    const reasons: unknown[] = [];
    let isStarted = false;
    const work = client.work("q", {}, async (job) => {
      const { signal } = job;
      isStarted = true;
      job.progress(0.5, { frame: 9 });
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      reasons.push(signal.reason);
    });
    await seen(() => isStarted);
    await vi.advanceTimersByTimeAsync(10_000);
    await seen(() => proxy.to("/attempts")[0]?.status === 200);
    expect(await ask("GET", `/jobs/${id}`)).toMatchObject({
      state: "running",
      progress: 0.5,
      checkpoint: { frame: 9 },
    });
    proxy.faultOf = () => "refuse";
    await vi.advanceTimersByTimeAsync(23_000);
    expect(reasons).toEqual([]);
    await vi.advanceTimersByTimeAsync(2_000);
    expect(reasons).toMatchObject([{ code: "attempt-lost" }]);
    vi.useRealTimers();
    await work.stop();
  });

  it("releases its jobs on an immediate stop, and is notified of cancelled ones", async () => {
    const { client, other } = await createFixture();
    await other.queue("q").put({ lease: 5 });
    const [one, two] = [await client.enqueue("q", 1), await client.enqueue("q", 2)];
    const owner = new AbortController();
    const started: unknown[] = [];
    const work = client.work("q", { concurrency: 2, signal: owner.signal }, async ({ data, signal }) => {
      started.push(data);
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
      // Returning after the abort does not make the job done.
    });
    await seen(() => started.length === 2);
    await other.cancelJob(one.id);
    expect(await other.job(one.id, { wait: 30 })).toMatchObject({ state: "cancelled" });
    owner.abort();
    await work.finished;
    expect(await other.job(two.id)).toMatchObject({ state: "waiting", attempts: 0 });
    expect(await other.retryJob(one.id)).toMatchObject({ state: "waiting" });
  });

  it("[J41] leaves no job claimed after a stop, although Synod does not see its connection close", async () => {
    const claims: Promise<Response>[] = [];
    const { client, other } = await createFixture({
      fetch: async (url, init) => {
        if (!url.endsWith("/claims")) return fetch(url, init);
        const response = fetch(url, { ...init, signal: null });
        claims.push(response);
        return response;
      },
    });
    await other.queue("q").put({ lease: 3600 });
    const { id } = await other.enqueue("q", 1);
    const owner = new AbortController();
    const work = client.work("q", { concurrency: 2, signal: owner.signal }, async ({ signal }) => {
      await new Promise((resolve) => signal.addEventListener("abort", resolve));
    });
    await seen(() => claims.length === 2);
    owner.abort();
    await work.finished;
    // The released job ends the wait of the second claim.
    await Promise.all(claims);
    expect(await other.job(id)).toMatchObject({ state: "waiting", attempts: 0 });
  });

  it("fails only the jobs whose result or checkpoint cannot be stored", async () => {
    const { client, other } = await createFixture();
    const large = "x".repeat(70_000);
    const results = [1, large, 2n, () => 3, 4];
    const ids: string[] = [];
    for (const at of [0, 1, 2, 3, 4, 5]) ids.push((await client.enqueue("q", at, { attempts: 1 })).id);
    const work = client.work("q", { concurrency: 6 }, ({ data, progress }) => {
      if (data !== 5) return results[Number(data)];
      progress(0.5, large);
      throw new Error("another error");
    });
    const ended = await Promise.all(ids.map(async (id) => other.job(id, { wait: 30 })));
    const [size, notJson] = ["65536", "has returned a function"].map((text): unknown => expect.stringContaining(text));
    expect(ended.map(({ result, errors }) => result ?? errors?.[0]?.message)).toEqual([1, size, "2", notJson, 4, size]);
    await work.stop();
  });

  it("renews 100 jobs with one request, and ends them with another", async () => {
    const { client, proxy, ask } = await createFixture();
    await client.queue("q").add(Array.from({ length: 100 }, () => ({})));
    holdTime();
    const { promise, resolve } = Promise.withResolvers<void>();
    let started = 0;
    const work = client.work("q", { concurrency: 100 }, async () => {
      started += 1;
      await promise;
    });
    await seen(() => started === 100);
    await vi.advanceTimersByTimeAsync(10_000);
    resolve();
    await work.stop();
    expect(proxy.to("/attempts")).toHaveLength(2);
    expect(await ask("GET", "/queues/q")).toMatchObject({ jobs: { done: 100 } });
  });

  it("[J1] passes the last checkpoint to the next attempt, and fences the writes of the earlier one", async () => {
    const { client, other } = await createFixture();
    const { id } = await client.enqueue("q", 1);
    const stores: Store[] = [];
    const work = client.work("q", {}, async ({ attempt, checkpoint, progress, store }) => {
      stores.push(store);
      await store.put("out", String(attempt));
      if (attempt === 2) return [checkpoint, await stores[0]?.put("out", "late").catch(({ code }: SynodError) => code)];
      progress(0.25, { frame: 9 });
      progress(0.5);
      throw Object.assign(new Error("again"), { after: 0 });
    });
    expect((await other.job(id, { wait: 30 })).result).toEqual([{ frame: 9 }, "attempt-lost"]);
    expect((await other.get("out"))?.text()).toBe("2");
    await work.stop();
  });

  it("[J2] applies writes and follow-up jobs once, although the response to its result is lost", async () => {
    const { client, other, proxy, ask } = await createFixture();
    const { id } = await client.enqueue("q", 1);
    proxy.faultOf = ({ path }) =>
      path.endsWith("/attempts") && proxy.to("/attempts").length <= 1 ? "lose" : undefined;
    const work = client.work("q", {}, ({ withResult }) => {
      withResult({ writes: [op.put("out", "1")], jobs: [{ queue: "next", data: 2 }] });
      return "made";
    });
    await seen(() => proxy.to("/attempts").length > 1);
    await work.stop();
    expect(await other.job(id)).toMatchObject({ result: "made", attempts: 1 });
    expect(await other.get("out")).toMatchObject({ version: 1 });
    expect(await ask("GET", "/queues/next")).toMatchObject({ jobs: { waiting: 1 } });
  });

  it("that has stopped does not keep a job from the next one", async () => {
    const { client, other, proxy } = await createFixture();
    await other.queue("q").put({ lease: 3600 });
    const gone = client.work("q", {}, () => "gone");
    await seen(() => proxy.unanswered === 1);
    // The gateway notices a closed connection only once the claim waits. Its one read ends before ten others do.
    for (let read = 0; read < 10; read += 1) await other.queue("q").get();
    await gone.stop();
    await proxy.to("/claims")[0]?.ended;
    const { id } = await other.enqueue("q", 1);
    const next = other.work("q", {}, () => "next");
    expect(await other.job(id, { wait: 30 })).toMatchObject({ result: "next", attempts: 1 });
    await next.stop();
  });

  it("ends with the reason if Synod refuses its claims", async () => {
    const { client } = await createFixture();
    await expect(client.work("no name", {}, () => 1).finished).rejects.toMatchObject({ code: "invalid-name" });
  });

  it("finishes its job after SIGTERM, starts no other one, and lets the process end", async () => {
    const { other, proxy, namespace, ask } = await createFixture();
    for (const data of [1, 2]) await other.enqueue("q", data);
    const program = `
      import { Synod } from ${JSON.stringify(new URL("../../../src/client/index.ts", import.meta.url))};
      new Synod("${proxy.url}", { namespace: "${namespace}" }).work("q", {}, () => new Promise((resolve) => {
        process.once("SIGTERM", resolve);
        process.kill(process.pid, "SIGTERM");
      }));`;
    await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", program], { env: {} });
    expect(await ask("GET", "/queues/q")).toMatchObject({ jobs: { done: 1, waiting: 1, running: 0 } });
  });
});

/** `jobs()` of `synod/worker` in the real runtime: with Synod inside the Worker, and behind service bindings. */
import { fileURLToPath } from "node:url";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { Synod } from "../../src/client/index.ts";
import { gatewayEntry } from "../../src/launcher/bundle.ts";
import { durableObjects, token, workerOf } from "../support/processes/app-worker.ts";

const app = fileURLToPath(new URL("../support/strict/worker/with-jobs.ts", import.meta.url));

const arrangements = {
  Jobs: async () => [
    {
      ...(await workerOf("app", app, false)),
      durableObjects,
      serviceBindings: { OTHER: { name: "app", entrypoint: "Other" } },
    },
  ],
  SYNOD_JOBS_SHOP: async () => [
    {
      ...(await workerOf("synod", gatewayEntry, true)),
      durableObjects,
      serviceBindings: {
        SYNOD_JOBS_SHOP: { name: "app", entrypoint: "Jobs" },
        OTHER: { name: "app", entrypoint: "Other" },
      },
    },
    { ...(await workerOf("app", app, true)), serviceBindings: { SYNOD: "synod" } },
  ],
};

const eventually = async (check: () => Promise<unknown>): Promise<unknown> =>
  vi.waitFor(check, { timeout: 3_600_000, interval: 100 });

describe.each(Object.entries(arrangements))("handlers behind %s", (handler, workers) => {
  let miniflare: Miniflare;
  let url: string;
  const logged: string[] = [];
  const clientOf = (namespace: string): Synod => new Synod(url, { token, namespace, timeout: 120 });

  const ended = async (synod: Synod, id: string): Promise<unknown> => synod.job(id, { wait: 60 });

  beforeAll(async () => {
    miniflare = new Miniflare({
      ...convertV4MiniflareOptions({ workers: await workers(), host: "127.0.0.1", port: 0, cf: false }),
      verbose: true,
      handleStructuredLogs: ({ message }) => void logged.push(message),
      telemetry: { enabled: false },
    });
    url = (await miniflare.ready).origin;
  });
  afterAll(async () => miniflare.dispose());

  it("[J44] a job fails once, and then writes and adds a follow-up job", async () => {
    const synod = clientOf("default");
    expect(await synod.queue("flaky").get()).toMatchObject({ handler, attempts: 3, concurrency: 2 });
    const { id } = await synod.enqueue("flaky", null);
    expect(await ended(synod, id)).toMatchObject({
      state: "done",
      result: 2,
      errors: [{ message: "the first attempt fails" }],
      history: [
        { state: "failed", stack: expect.stringMatching(/^Error: the first attempt fails\n +at /) as unknown },
        { state: "done", worker: expect.stringMatching(/^push\//) as unknown },
      ],
    });
    expect((await synod.get("fenced"))?.text()).toBe("written");
    await eventually(async () =>
      expect(await synod.queue("echo").find("follow-up")).toMatchObject({ state: "done", result: "hello again" }),
    );
  });

  it("[J85] a job snoozes more often than it has attempts, and logs nothing", async () => {
    const synod = clientOf("shop-polls");
    const { id } = await synod.enqueue("polling", null);
    expect(await ended(synod, id)).toMatchObject({
      result: "ready",
      attempts: 1,
      history: [{ state: "done" }],
      uncounted: [{ reason: "snoozed" }, { reason: "snoozed" }],
    });
    expect(logged.filter((line) => line.includes(id))).toEqual([]);
  });

  it("[J64] a declared workflow starts in the first request, and the schedule is stored with it", async () => {
    const synod = clientOf("shop-plans");
    const run = await synod.workflow("once").start();
    expect(await run.ended()).toMatchObject({ steps: { only: { result: "as planned" } } });
    await eventually(async () => synod.schedule("rarely").get());
    await expect(clientOf("unserved").workflow("once").start()).rejects.toThrow("there is no workflow once");
  });

  it("jobs that succeed do not make the runtime log that the code has hung", async () => {
    const synod = clientOf("shop-5");
    await synod.enqueue("chain", 60);
    await eventually(async () => expect((await synod.queue("chain").get()).jobs.done).toBe(61));
    expect((await synod.get("counted"))?.text()).toBe("61");
    expect(logged.filter((line) => line.includes("had hung"))).toEqual([]);
  });

  it("a result beyond the limit of RPC makes the job dead at once", async () => {
    const synod = clientOf("shop-6");
    expect(await ended(synod, (await synod.enqueue("huge", null)).id)).toMatchObject({
      state: "dead",
      errors: [{ message: expect.stringContaining("the result has more than") as unknown }],
    });
  });

  it("[J44] runs the steps of a workflow and the jobs of a schedule", async () => {
    const synod = clientOf("shop-1");
    await synod.workflow("w").put({ first: { queue: "echo" }, second: { queue: "echo", after: ["first"] } });
    await synod.workflow("w").start(null);
    await eventually(async () => expect((await synod.queue("echo").get()).jobs.done).toBe(2));
    await synod.schedule("s").put({ every: 1, job: { queue: "echo" } });
    await eventually(async () => expect((await synod.queue("echo").get()).jobs.done).toBeGreaterThan(2));
    await synod.schedule("s").delete();
  });

  it("[J44] runs no job of another namespace, and calls no other export or binding", async () => {
    const [foreign, synod] = [clientOf("foreign"), clientOf("shop-2")];
    await foreign.enqueue("echo", "x");
    const put = synod.queue("other").put({ handler: "OTHER" } as object);
    expect(await put).not.toHaveProperty("handler");
    await synod.enqueue("other", "x");
    expect(await ended(synod, (await synod.enqueue("echo", "x")).id)).toMatchObject({ state: "done" });
    for (const queue of [await foreign.queue("echo").get(), await synod.queue("other").get()]) {
      expect(queue.jobs).toMatchObject({ waiting: 1, running: 0, done: 0 });
      expect(queue).not.toHaveProperty("handler");
    }
  });

  it("[J36] a cancelled job waits for its handler, and gets the result that the handler keeps", async () => {
    const synod = clientOf("shop-4");
    const { id } = await synod.enqueue("keeps", "it");
    await eventually(async () => expect(await synod.get("started/it")).not.toBeNull());
    await synod.cancelJob(id);
    expect(await ended(synod, id)).toMatchObject({ state: "done", result: "kept" });
  });

  it("[J9] a cancel and a timeout reach the handler's signal", async () => {
    const synod = clientOf("shop-3");
    const [cancelled, slow] = [await synod.enqueue("endless", "cancel"), await synod.enqueue("slow", "timeout")];
    await eventually(async () => expect(await synod.get("started/cancel")).not.toBeNull());
    await synod.cancelJob(cancelled.id);
    await eventually(async () => expect(await synod.get("stopped/cancel")).not.toBeNull());
    await eventually(async () => expect(await synod.get("stopped/timeout")).not.toBeNull());
    expect(await ended(synod, cancelled.id)).toMatchObject({ state: "cancelled" });
    expect(await ended(synod, slow.id)).toMatchObject({
      state: "dead",
      errors: [{ message: expect.stringMatching(/timeout|timed out/) as unknown }],
    });
  });
});

/** `serve` behind a URL on loopback, with a real Synod that signs and pushes the jobs. */
import { once } from "node:events";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { op, serve, Synod, type JobHandlers, type RunningJob, type StepData } from "../../src/client/index.ts";
import { servedFetch } from "../support/processes/fetch-server.ts";
import { servedSynod, type Served } from "../support/served.ts";

const secretOf = (letter: string): string => `whsec_${btoa(letter.repeat(32))}`;
const [secret, newer] = [secretOf("a"), secretOf("b")];
const patiently = { timeout: 60_000 };

let server: Served;
let count = 0;
beforeAll(async () => {
  vi.spyOn(console, "error").mockReturnValue();
  server = await servedSynod({ checkPrivate: true });
});
afterAll(async () => server.stop());

const split = (handlers: JobHandlers) =>
  Object.entries(handlers).map(([queue, entry]) => {
    const { handler, ...settings } = typeof entry === "function" ? { handler: entry } : entry;
    return { queue, handler, settings };
  });

const functionsOf = (handlers: JobHandlers): JobHandlers =>
  Object.fromEntries(split(handlers).map(({ queue, handler }) => [queue, handler]));

/** Serves the handlers, and gives their queues the URL and the settings. `deploy` replaces the handlers and the secret. */
async function app(handlers: JobHandlers) {
  count += 1;
  const clientFor = (namespace: string | undefined): Synod => new Synod(server.url, { namespace });
  const synod = clientFor(`pushed-${count}`);
  let handle = serve(functionsOf(handlers), { secret, synod: clientFor });
  const pages: Response[] = [];
  const http = await servedFetch(async (request) => pages.shift() ?? handle(request));
  onTestFinished(http.stop);
  for (const { queue, settings } of split(handlers)) {
    await synod.queue(queue).update({ ...settings, push: { url: http.url, secret } });
  }
  return {
    synod,
    url: http.url,
    /** What a proxy responds to the next requests. */
    pages,
    deploy: (next: JobHandlers, own = secret) =>
      void (handle = serve(functionsOf(next), { secret: own, synod: clientFor })),
    ended: async (queue: string, data: unknown) => synod.job((await synod.enqueue(queue, data)).id, { wait: 60 }),
    refusal: async (queue: string) => (await synod.queue(queue).get()).pushBackoff?.message,
  };
}

describe("a pushed job", { timeout: 120_000 }, () => {
  it("fails once, resumes from its checkpoint, and ends with its writes and one follow-up job", async () => {
    const { synod, ended } = await app({
      mail: async (job: RunningJob<string>) => {
        if (job.checkpoint === null) {
          job.progress(0.5, "half");
          throw Object.assign(new Error("no mailbox"), { after: 0 });
        }
        await job.store.put("fenced", job.data);
        job.withResult({ writes: [op.put("sent", job.data)], jobs: [{ queue: "next", data: 1 }] });
        return job.checkpoint;
      },
    });
    const errors = [{ message: "no mailbox" }];
    expect(await ended("mail", "a")).toMatchObject({ state: "done", result: "half", attempts: 2, errors });
    expect([(await synod.get("fenced"))?.text(), (await synod.get("sent"))?.text()]).toEqual(["a", "a"]);
    expect((await synod.queue("next").get()).jobs.waiting).toBe(1);
  });

  it("[J85] snoozes more often than it has attempts, and counts no failure", async () => {
    const handler = (job: RunningJob): unknown => {
      job.progress(0, Number(job.checkpoint) + 1);
      return job.checkpoint === 2 ? "ready" : job.snooze(1);
    };
    const { ended } = await app({ poll: { attempts: 1, handler } });
    expect(await ended("poll", null)).toMatchObject({
      result: "ready",
      attempts: 1,
      history: [{ state: "done" }],
      uncounted: [{ reason: "snoozed" }, { reason: "snoozed" }],
    });
  });

  it("[V7] applies an add with its result, and fails the attempt at the add's bound", async () => {
    const handler = (job: RunningJob): void => job.withResult({ writes: [op.add("seats", 1, { max: 1 })] });
    const { synod, ended } = await app({ book: { attempts: 1, handler } });
    expect(await ended("book", null)).toMatchObject({ state: "done" });
    const errors = [{ message: expect.stringContaining("the key seats: the sum would be above max") as unknown }];
    expect(await ended("book", null)).toMatchObject({ state: "dead", errors });
    expect((await synod.get("seats"))?.text()).toBe("1");
  });

  it("is dead after its queue's attempts, or at once with `retry: false`", async () => {
    const handler = ({ data }: RunningJob<object>): never => {
      throw Object.assign(new Error("no mailbox"), data);
    };
    const { ended } = await app({ mail: { attempts: 2, handler } });
    const errors = [{ message: "push: HTTP 422 no mailbox" }];
    const history = [{ stack: expect.stringMatching(/^Error: no mailbox\n +at .*pushed-jobs\.test\.ts/) as unknown }];
    expect(await ended("mail", { retry: false })).toMatchObject({ state: "dead", attempts: 1, errors, history });
    expect(await ended("mail", {})).toMatchObject({ state: "dead", attempts: 2 });
  });

  it.each([200, 404])("[J75] outlasts a proxy's page with the status %i", async (status) => {
    const { pages, ended } = await app({ mail: { attempts: 1, handler: () => "sent" } });
    pages.push(new Response("maintenance", { status }));
    expect(await ended("mail", null)).toMatchObject({ state: "done", result: "sent" });
  });

  it("[J75] makes its queue strict, if serve has not answered the probe", async () => {
    const { synod, url, pages, ended } = await app({ mail: () => "sent" });
    const queue = synod.queue("mail");
    pages.push(new Response(null, { status: 204 }));
    expect((await queue.put({ push: { url: `${url}/cors`, secret } })).push).not.toHaveProperty("strict");

    await ended("mail", null);
    await expect.poll(async () => queue.get(), patiently).toMatchObject({ push: { strict: true, secrets: 1 } });
    pages.push(new Response("maintenance"));
    expect(await ended("mail", null)).toMatchObject({ state: "done", result: "sent" });
  });

  it("[J75] of a strict queue waits for a missing handler, and gets 503 instead of 401", async () => {
    const { synod, deploy, refusal } = await app({ mail: { attempts: 1, handler: () => "sent" } });
    deploy({});
    const { id } = await synod.enqueue("mail", null);
    await expect.poll(async () => refusal("mail")).toContain("HTTP 503 this code has no handler");
    deploy({ mail: () => "sent" });
    expect(await synod.job(id, { wait: 60 })).toMatchObject({ state: "done" });
  });

  it("sees its signal abort when it is cancelled", async () => {
    const seen: string[] = [];
    const handler = async ({ signal, lease }: RunningJob): Promise<void> => {
      seen.push(`started with ${lease}`);
      await once(signal, "abort");
      seen.push("aborted");
    };
    const { synod } = await app({ mail: { lease: 9, handler } });
    const { id } = await synod.enqueue("mail", null);
    await expect.poll(() => seen, patiently).toContain("started with 9");
    await synod.cancelJob(id);
    await expect.poll(() => seen, patiently).toContain("aborted");
    expect(await synod.job(id, { wait: 60 })).toMatchObject({ state: "cancelled" });
  });

  it("is a step of a workflow", async () => {
    const { synod } = await app({
      add: ({ data }: RunningJob<StepData>) => Number(data.input) + 1,
      double: ({ data }: RunningJob<StepData>) => 2 * Number(data.results["first"]),
    });
    await synod.workflow("sum").put({ first: { queue: "add" }, last: { queue: "double", after: ["first"] } });
    const run = await synod.workflow("sum").start(20);
    expect(await run.get({ wait: 60 })).toMatchObject({ state: "done", steps: { last: { result: 42 } } });
  });

  it("waits without losing an attempt until a deployment brings its handler", async () => {
    const { ended, deploy, refusal } = await app({ mail: { attempts: 1, handler: () => 1 } });
    deploy({});
    const job = ended("mail", null);
    await expect.poll(async () => refusal("mail"), patiently).toContain("no handler for the queue mail");
    deploy({ mail: () => 2 });
    expect(await job).toMatchObject({ state: "done", result: 2, attempts: 1 });
  });

  it("waits without losing an attempt while the secrets differ, and runs during a rotation", async () => {
    const handlers = { mail: { attempts: 1, handler: () => 1 } };
    const { synod, url, ended, deploy, refusal } = await app(handlers);
    deploy(handlers, newer);
    const job = ended("mail", null);
    await expect.poll(async () => refusal("mail"), patiently).toContain("the signature is wrong");
    await synod.queue("mail").update({ push: { url, secret: [newer, secret] } });
    expect(await job).toMatchObject({ state: "done", attempts: 1 });
    deploy(handlers, secret);
    expect(await ended("mail", null)).toMatchObject({ state: "done" });
  });
});

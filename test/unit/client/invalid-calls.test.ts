/** A step whose call Synod refuses as invalid, against the real routes and a real store. */
import { describe, expect, it } from "vitest";
import { op, type JobHandler } from "../../../src/client/index.ts";
import type { AttentionJson } from "../../../src/client/json-types.ts";
import { logSemantics } from "../../../src/store/shared/semantics.ts";
import { StepSite } from "./step-site.ts";

const steps = { ship: { queue: "q", attempts: 2 }, refund: { queue: "refund", onFailure: true } };
const wrongPriority: JobHandler = async (_job, _env, synod) => synod.enqueue("mail", 1, { priority: 10 });
const wrongFollowUp: JobHandler = (job) => job.withResult({ jobs: [{ queue: "mail", data: 1, priority: 10 }] });

class Shop extends StepSite {
  async order(definition: object = steps): Promise<string> {
    await this.root.must("PUT /workflows/order", { steps: definition });
    return String((await this.root.must("POST /workflows/order/runs", { input: 2 }))["id"]);
  }

  async run(delivery: string, handler: JobHandler): Promise<void> {
    if (delivery === "work") await this.work(handler);
    else await this.serve(await this.claim(), handler);
  }

  async stalled(): Promise<readonly string[]> {
    const { items } = (await this.root.must("GET /attention")) as unknown as AttentionJson;
    return items.filter(({ kind, name }) => kind === "stalled-queue" && name === "q").map(({ message }) => message);
  }
}

describe.each(["work", "serve"])("[J105] with %s, a step", (delivery) => {
  it.each<[string, JobHandler]>([
    ["a wrong priority", wrongPriority],
    ["a wrong name of a queue", async (_job, _env, synod) => synod.enqueue("Mail Queue", 1)],
    ["a key that is too long", async (job) => job.store.put("k".repeat(5000), "")],
    ["a wrong priority in withResult", wrongFollowUp],
    ["a wrong name in withResult", (job) => job.withResult({ jobs: [{ queue: "Mail Queue", data: 1 }] })],
    ["two writes of one key in withResult", (job) => job.withResult({ writes: [op.put("a", "1"), op.put("a", "2")] })],
  ])("with %s waits an hour, and needs attention at once", async (_, handler) => {
    const shop = new Shop();
    const run = await shop.order();
    await shop.run(delivery, handler);

    const { waiting, steps: shown } = await shop.synod.run(run).get();
    expect([waiting?.stalled, shown["refund"]?.state]).toEqual([true, "pending"]);
    expect(Math.round(((waiting?.until ?? 0) - shop.store.now) / 60_000)).toBe(60);
    expect(shop.failures).toMatchObject([{ next: "retry", error: { status: 400 } }]);
    expect(await shop.stalled()).toEqual([expect.stringMatching(/needs a deployment.*invalid-call: /)]);
  });
});

it("[J105] a step without a clean-up waits too, so that `tolerate` loses no element", async () => {
  const shop = new Shop();
  const run = await shop.order({ mail: { queue: "q", each: "input", tolerate: 2 } });
  await shop.run("serve", wrongFollowUp);
  expect((await shop.synod.run(run).get()).steps["mail"]).toMatchObject({ state: "running", jobs: { failed: 0 } });
});

it("[J105] an ordinary job does not wait: its call is retried as usual, and its invalid result ends it", async () => {
  const shop = new Shop();
  await shop.synod.enqueue("q", 1);
  const push = await shop.claim();
  expect(await shop.serve(push, wrongPriority)).toMatchObject({ type: "failed", retry: true, after: undefined });
  expect(await shop.serve(push, wrongFollowUp)).toMatchObject({ type: "failed", retry: false });
});

it("[J105] a step is retried as usual if Synod refuses the pause of its error, such as a time that has passed", async () => {
  const shop = new Shop();
  await shop.order();
  await shop.run("work", async () => Promise.reject(Object.assign(new Error("rate limit"), { after: -2 })));
  const { waiting } = await shop.synod.queue("q").get();
  expect(((waiting?.until ?? Infinity) - shop.store.now) / 1000).toBeLessThan(60);
  expect(await shop.stalled()).toEqual([]);
});

it("[J105] a step does not wait after a refusal that depends on stored data", async () => {
  const shop = new Shop();
  await shop.order();
  const soldOut: JobHandler = (job) => job.withResult({ writes: [op.add("stock", -1, { min: 0 })] });
  expect(await shop.serve(await shop.claim(), soldOut)).toMatchObject({ retry: true, after: undefined });
});

describe("[J112] a step that waits for a deployment", () => {
  it.each([0, 60])("needs attention behind a backlog with the delay %i, until it is retried", async (delay) => {
    const shop = new Shop();
    await shop.order();
    const cancelled = await shop.order();
    const first = await shop.claim();
    await shop.serve(first, wrongPriority);
    await shop.run("serve", wrongPriority);
    await shop.synod.queue("q").add(Array.from({ length: 50 }, (_, data) => ({ data, delay })));

    await shop.synod.run(cancelled).cancel({ cleanUp: false });
    expect(await shop.stalled()).toEqual([expect.stringContaining(first.id)]);
    await shop.synod.retryJob(first.id);
    expect(await shop.stalled()).toEqual([]);
  });

  it("[L3] is not noted by its queue under semantics 12, so only its run shows it behind a backlog", async () => {
    const shop = new Shop();
    shop.store.driver.semantics = logSemantics.rulesOf0160;
    const run = await shop.order();
    await shop.run("serve", wrongPriority);
    await shop.synod.enqueue("q", 1);
    expect([(await shop.synod.run(run).get()).waiting?.stalled, await shop.stalled()]).toEqual([true, []]);
  });

  it.each([
    ["has chosen a pause of an hour", "rate limit", 3600],
    ["passes on a text that begins like the library's", "invalid-call: no such number", 60],
  ])("differs from one that %s", async (_, message, after) => {
    const shop = new Shop();
    await shop.order();
    await shop.run("serve", async () => Promise.reject(Object.assign(new Error(message), { after })));
    const { waiting } = await shop.synod.queue("q").get();
    expect([waiting?.reason, waiting?.stalled, await shop.stalled()]).toEqual(["backoff", undefined, []]);
  });
});

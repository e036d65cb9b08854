/** Requests whose key another job or run has, or had: through the routes, and with the default limits. */
import { describe, expect, it } from "vitest";
import { logSemantics, SEMANTICS } from "../../../../../src/store/shared/semantics.ts";
import { limits } from "../../../../../src/support/limits.ts";
import { Gateway, type Client } from "../../../../support/gateway/permissions.ts";

interface Claimed {
  readonly id: string;
  readonly token: number;
  readonly data: unknown;
}

function gatewayWith(semantics: number = SEMANTICS): Gateway {
  const gateway = new Gateway();
  gateway.store.driver.semantics = semantics;
  return gateway;
}

const claim = async (root: Client, queue: string): Promise<readonly Claimed[]> =>
  (await root.must(`POST /queues/${queue}/claims`, { max: 100 }))["jobs"] as readonly Claimed[];

async function finishAll(root: Client, queue: string): Promise<void> {
  for (let jobs = await claim(root, queue); jobs.length > 0; jobs = await claim(root, queue))
    await root.must("POST /attempts", { attempts: jobs.map(({ id, token }) => ({ id, token, done: null })) });
}

it("[J98] a payment does not run again after 10,500 other jobs, but after a day", { timeout: 120_000 }, async () => {
  const { root, store } = gatewayWith();
  const payment = { key: "order-7", data: { cents: 1200 } };
  const { id } = await root.must("POST /queues/pay/jobs", payment);
  for (let added = 0; added < 10_500; added += 500) {
    await root.must("POST /queues/pay/jobs", { jobs: Array<object>(500).fill({}) });
    await finishAll(root, "pay");
  }
  expect((await root.send(`GET /jobs/${String(id)}`)).status).toBe(404);
  expect(await root.must("GET /queues/pay/jobs?key=order-7")).toMatchObject({ jobs: [] });

  store.skip(limits.jobs.keptKeysMs - 60_000);
  expect(await root.send("POST /queues/pay/jobs", payment)).toMatchObject({ status: 200, json: { id, state: "done" } });
  const other = await root.send("POST /queues/pay/jobs", { ...payment, data: { cents: 1 } });
  expect(other).toMatchObject({ status: 422, json: { id, code: "job-key-reused" } });

  store.skip(60_000);
  expect((await root.send("POST /queues/pay/jobs", payment)).status).toBe(201);
});

it("[J98] a run does not start again after it was deleted", async () => {
  const { root, store } = gatewayWith();
  Object.assign(store.driver.options, { limits: { endedJobs: 1 } });
  store.driver.reopen();
  await root.must("PUT /workflows/order", { steps: { charge: { queue: "pay" } } });
  const order = { key: "order-7", input: { cents: 1200 } };
  const { id } = await root.must("POST /workflows/order/runs", order);
  await finishAll(root, "pay");
  await root.must("POST /workflows/order/runs", {});
  await finishAll(root, "pay");
  expect((await root.send(`GET /runs/${String(id)}`)).status).toBe(404);
  expect(await root.must("GET /workflows/order/runs?key=order-7")).toMatchObject({ runs: [] });

  const repeated = await root.send("POST /workflows/order/runs", order);
  expect(repeated).toMatchObject({ status: 200, json: { id, state: "done" } });
  const other = await root.send("POST /workflows/order/runs", { ...order, input: 1 });
  expect(other).toMatchObject({ status: 422, json: { id, code: "run-key-reused" } });
});

describe("a follow-up job whose key is taken", () => {
  /** Finishes a job of the queue `mail`, with a follow-up job for the key of a waiting job. */
  async function follow(data: unknown, semantics: number = SEMANTICS) {
    const { root } = gatewayWith(semantics);
    const holder = (await root.must("POST /queues/receipts/jobs", { key: "order-7", data: "first" }))["id"];
    await root.must("POST /queues/mail/jobs", {});
    const jobs = [{ queue: "receipts", key: "order-7", data, group: "shop", delay: 60 }];
    const attempts = (await claim(root, "mail")).map(({ id, token }) => ({ id, token, done: "sent", jobs }));
    const { results } = await root.must("POST /attempts", { attempts });
    const dead = async () => (await root.must("GET /queues/receipts/jobs?state=dead"))["jobs"] as readonly Claimed[];
    return { root, holder, attempts, results, dead };
  }

  it("[J100] is dead, has no key, names the other job, and can be retried", async () => {
    const data = "x".repeat(2000);
    const { root, holder, results, dead } = await follow(data);
    expect(results).toMatchObject([{ status: 200, jobs: [{ status: 422, id: holder }] }]);

    const [{ id } = { id: "" }] = await dead();
    const shown = await root.must(`GET /jobs/${id}`);
    const message = `job-key-reused: ${String(holder)} has the key "order-7", and other data, another group or another priority`;
    expect(shown).toMatchObject({ state: "dead", data, group: "shop", attempts: 0, errors: [{ message }] });
    expect([shown["key"], shown["history"]]).toEqual([undefined, undefined]);
    expect(await claim(root, "receipts")).toMatchObject([{ id: holder }]);

    await root.must(`POST /jobs/${id}/retry`);
    expect(await claim(root, "receipts")).toMatchObject([{ id, data }]);
  });

  it("[J100] [J2] leaves its own job done, so the mail is sent once, and a repeated report adds nothing", async () => {
    const { root, attempts, dead } = await follow("other");
    expect(await root.must("POST /attempts", { attempts })).toMatchObject({ results: [{ status: 200 }] });

    expect(await root.must(`GET /jobs/${attempts[0]?.id}`)).toMatchObject({ state: "done", attempts: 1 });
    expect(await dead()).toHaveLength(1);
  });

  it("[L3] is dropped below semantics 11", async () => {
    const { results, dead } = await follow("other", logSemantics.rulesOf080);

    expect(results).toMatchObject([{ status: 200, jobs: [{ status: 422 }] }]);
    expect(await dead()).toEqual([]);
  });
});

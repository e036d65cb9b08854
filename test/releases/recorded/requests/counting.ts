/** Counters and rate limits. */
import type { Client } from "../client.ts";
import { add, claim, longLease, report } from "./jobs.ts";

/** No permit returns during a test. */
export const threeDaily = { limit: 3, per: 86_400 } as const;

export async function count(client: Client, name: string, addition: object, headers = {}): Promise<void> {
  await client.send(name, "POST /batch", { operations: [{ add: addition }] }, headers);
}

export async function counters(client: Client): Promise<void> {
  await count(client, "add to a missing key", { key: "stock", by: 3 });
  await count(client, "subtract", { key: "stock", by: -1, min: 0 });
  await count(client, "below the minimum", { key: "stock", by: -3, min: 0 });
  await count(client, "above the maximum", { key: "stock", by: 9, max: 10 });
  await count(client, "overflow", { key: "stock", by: Number.MAX_SAFE_INTEGER });
  await count(client, "fraction", { key: "stock", by: 0.5 });
  for (const name of ["idempotent", "idempotent, repeated"]) {
    await count(client, name, { key: "stock", by: 10 }, { "idempotency-key": "delivery" });
  }
  await client.send("write text", "PUT /kv/text", "many");
  await count(client, "add to text", { key: "text", by: 1 });
  const sale = '{"then":[{"add":{"key":"stock","by":-7,"min":0}},{"add":{"key":"sold","by":7}}]}';
  for (const name of ["transaction", "transaction below the minimum"]) await client.send(name, "POST /txn", sale);
  await client.send("configure", "PUT /queues/sales", { lease: longLease });
  await add(client, "add a job", "sales", { data: 1 });
  const [attempt] = await claim(client, "claim", "sales");
  await report(client, "add with a result", { ...attempt, done: null, writes: [{ add: { key: "sold", by: 1 } }] });
  await client.send("read", "GET /kv");
}

export async function rateLimits(client: Client): Promise<void> {
  const peek = "GET /limits/login/ada?limit=3&per=86400";
  await client.send("peek at an unused name", peek);
  await client.send("take", "POST /limits/login/ada", threeDaily);
  for (const name of ["idempotent", "idempotent, repeated"]) {
    await client.send(name, "POST /limits/login/ada", { ...threeDaily, cost: 2 }, { "idempotency-key": "login" });
  }
  await client.send("refused", "POST /limits/login/ada", threeDaily);
  await client.send("peek", peek);
  const calls = ["login/ada", "login/bob"].map((name) => ({ name, ...threeDaily }));
  await client.send("several calls", "POST /limits", { calls });
  await client.send("reserve", "POST /limits/api", { ...threeDaily, limit: 100, reserve: 5 });
  await client.send("list", "GET /limits?prefix=login/");
  await client.send("reset", "DELETE /limits/login/ada");
  await client.send("take after the reset", "POST /limits/login/ada", threeDaily);
  await client.send("no period", "POST /limits/login/ada", { limit: 3 });
}

export async function refunds(client: Client): Promise<void> {
  await client.send("take", "POST /limits/login/ada", { ...threeDaily, cost: 3 });
  for (const name of ["idempotent", "idempotent, repeated"]) {
    await client.send(name, "PATCH /limits/login/ada", { refund: 2 }, { "idempotency-key": "refund" });
  }
  await client.send("take again", "POST /limits/login/ada", threeDaily);
  await client.send("unused name", "PATCH /limits/login/bob", { refund: 1 });
  await client.send("no cost", "POST /limits/login/ada", { ...threeDaily, cost: 0 });
  await client.send("no permits", "POST /limits/closed", { ...threeDaily, limit: 0 });
}

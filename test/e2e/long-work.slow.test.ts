/** Under `npm start`, all namespaces share one thread. Work that a replica does in steps must let their requests in. */
import { afterAll, beforeAll, expect, it } from "vitest";
import type { QueueJson } from "../../src/client/json-types.ts";
import { limits } from "../../src/support/limits.ts";
import { servedSynod, type Served } from "../support/served.ts";

let synod: Served;

beforeAll(async () => {
  synod = await servedSynod();
});
afterAll(async () => synod.stop());

async function send(method: string, path: string, body?: unknown): Promise<unknown> {
  const content = body === undefined ? {} : { body: JSON.stringify(body) };
  const response = await fetch(synod.url + path, {
    method,
    headers: { "content-type": "application/json" },
    ...content,
  });
  const text = await response.text();
  // On a busy machine, one step can take longer than a request may.
  if (response.status === 503) return send(method, path, body);
  expect(response.ok, text).toBe(true);
  return JSON.parse(text);
}

it("serves another namespace between the steps of a bulk deletion", async () => {
  const [steps, jobs] = [20, Array.from({ length: limits.jobs.bulkJobsPerStep }, () => ({ data: 1 }))];
  for (let step = 0; step < steps; step += 1) await send("POST", "/queues/large/jobs", { jobs });
  await send("PUT", "/ns/other/kv/a", 0);
  await send("DELETE", "/queues/large/jobs?state=waiting&wait=0");
  // A write of the other namespace lies between any two of these counts.
  const counts = new Set<number>();
  while (!counts.has(0)) {
    counts.add(((await send("GET", "/queues/large")) as QueueJson).jobs.waiting);
    await send("PUT", "/ns/other/kv/a", counts.size);
  }
  const midway = [...counts].filter((left) => left > 0 && left < (steps - 2) * jobs.length);
  expect(midway.length, [...counts].join()).toBeGreaterThanOrEqual(2);
});

/** Cloudflare bills an object while it has a timer. These tests watch the timers of all objects, in virtual time. */
import { beforeEach, expect, it } from "vitest";
import { digestAtOnce } from "../../support/gateway/http.ts";
import { MeteredDeployment } from "./deployment.ts";

beforeEach(digestAtOnce);

const instance = { address: "127.0.0.1", port: 8080, ttl: 3600 };

/** Later requests use what earlier ones have stored. */
const requests: readonly (readonly [line: string, body?: object | string])[] = [
  ["GET /time"],
  ["PUT /decisions/winner", "red"],
  ["GET /decisions/winner"],
  ["PUT /kv/colour", "blue"],
  ["PUT /kv/brief?ttl=5", "blue"],
  ["GET /kv/colour"],
  ["GET /kv/colour?consistency=local"],
  ["GET /kv?prefix=c"],
  ["POST /batch", { operations: [{ put: { key: "a", value: "1" } }, { add: { key: "n", by: 1 } }] }],
  ["POST /txn", JSON.parse('{"then":[{"put":{"key":"a","value":"2"}}]}') as object],
  ["DELETE /kv/colour"],
  ["POST /leases", { id: "7", ttl: 3600 }],
  ["PUT /leases/7"],
  ["POST /limits/api", { limit: 10, per: 60 }],
  ["PUT /services/web/a", instance],
  ["GET /services/web"],
  ["GET /services/web?consistency=local"],
  ["POST /queues/mail/jobs", { data: 1 }],
  ["GET /health"],
  ["GET /metrics"],
  ["GET /monitor"],
];

type Send = <Json>(line: string, body?: object | string) => Promise<Json>;

const usual: Readonly<Record<string, (send: Send) => Promise<unknown>>> = {
  ...Object.fromEntries(requests.map(([line, body]) => [line, async (send: Send) => send(line, body)])),
  "a lock and its release": async (send) => {
    const { token } = await send<{ token: number }>("POST /locks/door", { ttl: 15 });
    await send(`DELETE /locks/door/${token}`);
  },
  "a claim and its report": async (send) => {
    const { jobs } = await send<{ jobs: { id: string; token: number }[] }>("POST /queues/mail/claims", {});
    expect(jobs).toHaveLength(1);
    await send("POST /attempts", { attempts: jobs.map(({ id, token }) => ({ id, token, done: {} })) });
  },
};

it.for([
  { objects: "sleep", pauseMs: 20_000 },
  { objects: "are in memory", pauseMs: 6_000 },
])(
  "[L44] if the objects $objects, no usual request keeps one awake for over 1 s after its work",
  async ({ pauseMs }) => {
    const deployment = await MeteredDeployment.create();
    const { meter, world, apiToken } = deployment;
    const lingering: Record<string, number> = {};
    for (const [name, run] of Object.entries(usual)) {
      deployment.replaceGateways();
      meter.longestLingerMs = 0;
      const { awakeMs } = await meter.count(async () => {
        await run(async (line, body) => deployment.must(line, body, apiToken));
        await world.run(pauseMs);
      });
      expect(awakeMs, name).toBeGreaterThan(0);
      if (meter.longestLingerMs > 1_000) lingering[name] = meter.longestLingerMs;
    }
    expect(lingering).toEqual({});
  },
);

it("[L44] a replica that has just cancelled its timer sets a new one for a request that waits", async () => {
  const deployment = await MeteredDeployment.create();
  const { world } = deployment;
  await deployment.must("PUT /queues/mail", {});
  await world.run(20_000);
  await deployment.must("GET /kv/first");
  const began = world.now;
  expect(await deployment.must("POST /queues/mail/claims", { wait: 4 })).toMatchObject({ jobs: [] });
  expect(world.now - began).toBeGreaterThanOrEqual(4_000);
  expect(world.now - began).toBeLessThan(4_500);
});

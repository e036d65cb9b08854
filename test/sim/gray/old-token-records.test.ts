/** What a token may do while no replica of the system namespace answers, and the namespace with the data works. */
import { expect, it } from "vitest";
import { Deployment } from "../../unit/workers/features/regions/deployment.ts";

async function withToken() {
  const deployment = new Deployment();
  const [operator, gateway] = [deployment.gateway("enam"), deployment.gateway("wnam")];
  const rules = ["keys", "locks", "services"].map((on) => ({ ns: "n", on, may: ["read", "write"] }));
  const init = {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify({ name: "app", rules }),
  };
  const { secret } = (await (await operator.fetch(new Request("http://synod.test/tokens", init))).json()) as {
    secret: string;
  };
  await operator.must("PUT /kv/password", "old");
  const send = async (line: string, body?: object, headers: Record<string, string> = {}) =>
    deployment.until(gateway.start(line, body, { authorization: `Bearer ${secret}`, ...headers }));
  expect((await send("GET /kv/password")).text).toBe("old");
  const stall = (): void => void (deployment.fate = ({ to }) => (to.namespace === "_system" ? 60_000 : 0));
  return { deployment, operator, send, stall };
}

it("[Z12] a token that was revoked before the outage reads nothing", async () => {
  const { deployment, operator, send, stall } = await withToken();
  await operator.fetch(new Request("http://synod.test/tokens/app", { method: "DELETE" }));
  await deployment.pass(11_000);
  await operator.must("PUT /kv/password", "new secret");
  stall();
  const batch = { operations: [{ get: { key: "password" } }] };
  const reads = [
    "/kv/password",
    "/kv?prefix=",
    "/watch?key=password&revision=1",
    "/services/web",
    "/locks/l",
    "/leases",
  ];
  // The later requests come after the first timeout, and so do not wait for another.
  for (const path of reads) expect((await send(`GET ${path}`)).status, `[Z12] ${path} with an old record`).toBe(503);
  const { text } = await send("POST /batch", batch);
  expect([text.includes("new secret"), text.includes("only renew")], text).toEqual([false, true]);
});

it("[Z12] an earlier outage does not excuse an old record", async () => {
  const { deployment, operator, send, stall } = await withToken();
  stall();
  await deployment.pass(5_000);
  expect((await send("GET /kv/password")).text).toBe("old");
  await deployment.pass(5_000);
  deployment.fate = () => 0;
  await operator.fetch(new Request("http://synod.test/tokens/app", { method: "DELETE" }));
  await deployment.pass(120_000);
  stall();
  expect((await send("GET /kv/password")).status).toBe(503);
});

it("[Z12] a valid idle token reads the time and renews, and reads keys as soon as a replica answers", async () => {
  const { deployment, send, stall } = await withToken();
  const instance = { address: "127.0.0.1", port: 80, ttl: 600 };
  const { json: lease } = await send("POST /leases", { ttl: 600 });
  await send("PUT /services/web/a", instance);
  const { json: lock } = await send("POST /locks/l", { ttl: 600 });
  await deployment.pass(60_000);
  stall();
  const renewal = { "synod-renewal": "now" };
  expect([
    (await send("GET /time")).status,
    (await send(`PUT /leases/${String(lease["id"])}`, undefined, renewal)).status,
    (await send("PUT /services/web/a", instance, renewal)).status,
    (await send(`PUT /locks/l/${String(lock["token"])}`, undefined, renewal)).status,
  ]).toEqual([200, 200, 200, 200]);

  deployment.fate = ({ to, port }) => (to.namespace === "_system" && port !== "client" ? "lost" : 0);
  await deployment.pass(10_000);
  expect((await send("GET /kv/password")).text).toBe("old");
});

it("[Z12] a token that is in use when the outage begins goes on reading", async () => {
  const { deployment, send, stall } = await withToken();
  stall();
  for (let count = 0; count < 30; count += 1) {
    await deployment.pass(2_000);
    expect((await send("GET /kv/password")).text, `[Z12] read ${count} in the outage`).toBe("old");
  }
});

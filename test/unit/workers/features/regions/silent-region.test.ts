/** L10: a region hangs before its replica has told anybody its version, as in the README's example. */
import { expect, it } from "vitest";
import { hanging } from "../decisions/observing.ts";
import { Deployment, type Gateway } from "./deployment.ts";

/** Only a decision has used the namespace, which involves no replica. */
async function gatewayBesideHang(): Promise<Gateway> {
  const deployment = new Deployment();
  const gateway = deployment.gateway("enam");
  await gateway.must("PUT /decisions/winner", "ada");
  deployment.fate = hanging("wnam");
  return gateway;
}

it.each([
  ["POST /queues/mail/jobs", { data: 1 }],
  ["POST /batch", { operations: [{ add: { key: "visits", by: 1 } }] }],
  ["POST /limits/login/ada", { limit: 3, per: 60 }],
  ["PUT /kv/code?ttl=20", "1234"],
])("[L10] a majority serves %s", async (line, body) => {
  const gateway = await gatewayBesideHang();
  expect((await gateway.must(line, body)).text).not.toContain("problem");
});

it("[U2] a refused registration does not set its checks", async () => {
  const gateway = await gatewayBesideHang();
  const register = async (sequence: number, status: string): Promise<number> => {
    const headers = {
      "content-type": "application/json",
      "synod-session": "web-1",
      "synod-sequence": String(sequence),
    };
    const body = JSON.stringify({ address: "127.0.0.1", port: 80, checks: [{ kind: "plain", id: "up", status }] });
    const url = "http://synod.test/ns/n/services/web/web-1";
    return (await gateway.fetch(new Request(url, { method: "PUT", headers, body }))).status;
  };
  expect(await register(1, "critical")).toBe(201);
  expect(await register(2, "critical")).toBe(200);
  expect(await register(1, "passing")).toBe(409);
  const { json } = await gateway.must("GET /services/web?health=any");
  expect(json["instances"]).toMatchObject([{ status: "critical" }]);
});

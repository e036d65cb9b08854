/** Which instances a DNS response has. */
import { expect, it } from "vitest";
import { ConsulGateway } from "../../../support/gateway/consul.ts";

it("[S4] [S11] DNS keeps the suspect instances of a region, and returns them last", async () => {
  const gateway = new ConsulGateway();
  const register = async (id: string, fields: object) =>
    gateway.send(
      "PUT",
      `/services/web/${id}`,
      { port: 1, ttl: 600, ...fields },
      { "content-type": "application/json" },
    );
  const addresses = async (): Promise<readonly string[]> => {
    const { Answer } = await gateway.get<{ Answer: { data: string }[] }>("/dns-query?name=web.service.synod&type=A");
    return Answer.map(({ data }) => data);
  };
  for (let at = 0; at < 10; at += 1) await register(`dead-${at}`, { address: "127.0.0.1", region: "wnam", ttl: 10 });
  gateway.store.skip(12_000);
  const guard = { percent: 85, atLeast: 10, holdTtls: 3 };
  for (const { id, renewal } of gateway.store.driver.store.leases("", 100)) {
    expect(gateway.store.do({ type: "expire", lease: id, renewal, guard }).type).toBe("suspected");
  }
  await register("far", { address: "127.0.0.3", region: "weur" });
  expect(await addresses()).toEqual(["127.0.0.3", "127.0.0.1"]);
});

it("[S4] DNS leaves out critical instances", async () => {
  const gateway = new ConsulGateway();
  for (const [ID, Address, Status] of [
    ["well", "127.0.0.1", "passing"],
    ["ill", "127.0.0.2", "critical"],
  ]) {
    await gateway.put("/v1/agent/service/register", { Name: "web", ID, Address, Check: { TTL: "60s", Status } });
  }
  expect(await gateway.get("/dns-query?name=web.service.synod&type=A")).toMatchObject({
    Answer: [{ data: "127.0.0.1" }],
  });
});

/**
 * Names, tags and ids from Consul's clients are stored unchanged and found again. DNS omits those it cannot represent.
 */
import { describe, expect, it } from "vitest";
import { ConsulGateway } from "./consul-gateway.ts";
import type { ById, Json } from "./consul-gateway.ts";

const register = "/v1/agent/service/register";
const rule = `traefik.http.routers.web.rule=Host(\`a.example\`) && (${"PathPrefix(`/x`) || ".repeat(20)}Path(\`/\`))`;

describe("a service with the name", () => {
  it.each(["go.micro.srv.x", "Acme.Orders.Api", "orders/api", "my service", "Überblick", "web~1", "a".repeat(100)])(
    "%s is registered as it was sent, and found in any letter case",
    async (Name) => {
      const consul = new ConsulGateway();
      await consul.put(register, { Name, Address: "10.0.0.1", Port: 80, Check: { TTL: "1h", Status: "passing" } });
      expect(await consul.get("/v1/catalog/services")).toEqual({ [Name]: [] });
      for (const name of [Name, Name.toUpperCase(), Name.toLowerCase()].map(encodeURIComponent)) {
        const [found] = await consul.get<readonly { Service: Json; Checks: readonly Json[] }[]>(
          `/v1/health/service/${name}?passing`,
        );
        expect(found).toMatchObject({ Service: { Service: Name, ID: Name }, Checks: [{}, { ServiceName: Name }] });
      }
      expect(Object.keys(await consul.get<ById>("/v1/agent/services"))).toEqual([Name]);
      await consul.put(`/v1/agent/service/deregister/${encodeURIComponent(Name)}`);
      expect(await consul.get("/v1/catalog/services")).toEqual({});
    },
  );
});

describe("an instance", () => {
  it.each(["batman/pg0", "web 1", "a%2Fb", "_nomad-task-5d0f-group-web-http", "größe"])(
    "with the id %s is set, maintained and removed by it",
    async (ID) => {
      const consul = new ConsulGateway();
      await consul.put(register, { ID, Name: "web", Checks: [{ TTL: "1h" }, { TTL: "1h", CheckID: `_check/${ID}` }] });
      const path = encodeURIComponent(ID);
      await consul.put(`/v1/agent/check/pass/${encodeURIComponent(`service:${ID}:1`)}`);
      await consul.put(`/v1/agent/check/pass/${encodeURIComponent(`_check/${ID}`)}`);
      expect(await consul.get(`/v1/agent/health/service/id/${path}`)).toMatchObject({ AggregatedStatus: "passing" });
      expect((await consul.send("PUT", `/v1/agent/service/maintenance/${path}?enable=true`)).status).toBe(200);
      expect(await consul.get("/v1/health/service/web?passing")).toEqual([]);
      await consul.put(`/v1/agent/service/deregister/${path}`);
      expect([await consul.get("/v1/agent/services"), await consul.get("/v1/agent/checks")]).toEqual([{}, {}]);
    },
  );

  it("keeps long tags, drops an empty one, and may have the address of a container", async () => {
    const consul = new ConsulGateway();
    await consul.put(register, { Name: "web", Address: "shop_web_1", Tags: [rule, "", "b"] });
    const { web } = await consul.get<ById>("/v1/agent/services");
    expect(web).toMatchObject({ Address: "shop_web_1", Tags: [rule, "b"] });
    expect(rule.length).toBeGreaterThan(300);
    expect(await consul.get(`/v1/health/service/web?tag=${encodeURIComponent(rule)}`)).toHaveLength(1);
  });

  it("has no lease in common with another one, whatever slashes they have", async () => {
    const consul = new ConsulGateway();
    await consul.put(register, { ID: "a", Name: "web", Check: { CheckID: "b/c", TTL: "1h" } });
    await consul.put(register, { ID: "a/b", Name: "web", Check: { CheckID: "c", TTL: "1h" } });
    await consul.put("/v1/agent/check/pass/b%2Fc");
    await consul.put("/v1/agent/check/pass/c");
    await consul.put("/v1/agent/service/deregister/a%2Fb");
    const checks = await consul.get<ById>("/v1/agent/checks");
    expect(Object.values(checks).map(({ CheckID, Status }) => [CheckID, Status])).toEqual([["b/c", "passing"]]);
  });
});

describe("a check", () => {
  it("with a name and no id is known by its name", async () => {
    const consul = new ConsulGateway();
    await consul.put(register, { Name: "web" });
    await consul.put("/v1/agent/check/register", { Name: "web is up", ServiceID: "web", TTL: "30s" });
    await consul.put("/v1/agent/check/pass/web%20is%20up");
    expect(await consul.get("/v1/agent/checks")).toMatchObject({ "web is up": { Status: "passing" } });
  });

  it("may not take the name of a maintenance", async () => {
    const Check = { CheckID: "_node_maintenance", TTL: "30s" };
    expect(await new ConsulGateway().refused("PUT", register, { Name: "web", Check })).toEqual([
      400,
      'Invalid check ID "_node_maintenance": reserved for maintenance',
    ]);
  });
});

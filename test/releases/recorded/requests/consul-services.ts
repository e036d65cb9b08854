/** Consul's registry: the agent's services and checks, the catalog, health, and Prometheus' targets. */
import type { Client } from "../client.ts";

export async function consulRegistry(client: Client): Promise<void> {
  const web = { Name: "web", ID: "web-1", Address: "10.0.0.1", Port: 80, Tags: ["blue"], Meta: { zone: "a" } };
  await client.send("register", "PUT /v1/agent/service/register", { ...web, Check: { CheckID: "beat", TTL: "6000s" } });
  await client.send("register another", "PUT /v1/agent/service/register", {
    Name: "web",
    ID: "web-2",
    Address: "10.0.0.2",
    Port: 81,
  });
  await client.send("register without a name", "PUT /v1/agent/service/register", { ID: "x" });
  await client.send("register in a mesh", "PUT /v1/agent/service/register", { ...web, Connect: { Native: true } });
  await client.send("pass", "PUT /v1/agent/check/pass/beat?note=fine");
  await client.send("warn", "PUT /v1/agent/check/warn/beat?note=slow");
  await client.send("update", "PUT /v1/agent/check/update/beat", { Status: "passing", Output: "fine" });
  await client.send("pass an unknown check", "PUT /v1/agent/check/pass/none");
  await client.send("register a check", "PUT /v1/agent/check/register", {
    Name: "disk",
    ID: "disk",
    ServiceID: "web-2",
    TTL: "6000s",
  });
  await client.send("agent's services", "GET /v1/agent/services");
  await client.send("agent's service", "GET /v1/agent/service/web-1");
  await client.send("agent's unknown service", "GET /v1/agent/service/none");
  await client.send("agent's checks", "GET /v1/agent/checks");
  await client.send("health by id", "GET /v1/agent/health/service/id/web-1");
  await client.send("health by name", "GET /v1/agent/health/service/name/web");
  await client.send("health by id as text", "GET /v1/agent/health/service/id/web-2?format=text");
  await client.send("healthy instances", "GET /v1/health/service/web?passing");
  await client.send("all instances", "GET /v1/health/service/web");
  await client.send("instances by filter", "GET /v1/health/service/web?filter=Service.Meta.zone%20==%20%22a%22");
  await client.send("malformed filter", "GET /v1/health/service/web?filter=%28");
  await client.send("checks of a service", "GET /v1/health/checks/web");
  await client.send("checks of a node", "GET /v1/health/node/synod");
  await client.send("critical checks", "GET /v1/health/state/critical");
  await client.send("unknown state", "GET /v1/health/state/good");
  await client.send("maintenance", "PUT /v1/agent/service/maintenance/web-1?enable=true&reason=disk");
  await client.send("healthy instances during maintenance", "GET /v1/health/service/web?passing");
  await client.send("end of maintenance", "PUT /v1/agent/service/maintenance/web-1?enable=false");

  const node = { Node: "db1", Address: "10.0.0.9", NodeMeta: { rack: "r1" } };
  await client.send("register a node", "PUT /v1/catalog/register", {
    ...node,
    Service: { Service: "db", ID: "db-1", Port: 5432 },
    Check: { Name: "db alive", CheckID: "db-alive", Status: "passing", ServiceID: "db-1" },
  });
  await client.send("nodes", "GET /v1/catalog/nodes");
  await client.send("node", "GET /v1/catalog/node/db1");
  await client.send("node's services", "GET /v1/catalog/node-services/db1");
  await client.send("unknown node", "GET /v1/catalog/node/none");
  await client.send("services", "GET /v1/catalog/services");
  await client.send("service", "GET /v1/catalog/service/db");
  await client.send("service by tag", "GET /v1/catalog/service/web?tag=blue");
  await client.send("Prometheus' targets", "GET /v1/sd/prometheus?service=web");
  await client.send("Prometheus with an unknown parameter", "GET /v1/sd/prometheus?colour=red");
  await client.send("remove a node", "PUT /v1/catalog/deregister", { Node: "db1" });
  await client.send("remove the agent's node", "PUT /v1/catalog/deregister", { Node: "synod" });
  await client.send("remove a check", "PUT /v1/agent/check/deregister/disk");
  // Late, because all other answers are about the instance as it was.
  await client.send("register under another service", "PUT /v1/agent/service/register", { ...web, Name: "api" });
  await client.send("remove a service", "PUT /v1/agent/service/deregister/web-1");
  await client.send("remove it again", "PUT /v1/agent/service/deregister/web-1");
  await client.send("node's maintenance", "PUT /v1/agent/maintenance?enable=true");
  await client.send("register with a script", "PUT /v1/agent/service/register", {
    ...web,
    Check: { Args: ["x"], Interval: "10s" },
  });
}

/** An instance may name a location hint where the deployment has no region. */
export async function consulLocality(client: Client): Promise<void> {
  const register = "PUT /v1/agent/service/register";
  const web = { Name: "web", ID: "web-1", Address: "10.0.0.1", Port: 80 };
  await client.send("register far from all regions", register, { ...web, Locality: { Region: "oc" } });
  await client.send("register in an unknown region", register, { ...web, Locality: { Region: "moon" } });

  await client.send("agent's service", "GET /v1/agent/service/web-1");
  await client.send("instances", "GET /services/web");
}

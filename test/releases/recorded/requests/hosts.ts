/** One Consul agent for each machine, names as Consul's clients send them, and checks that run on the service's host. */
import type { Client } from "../client.ts";
import { listIn, textIn } from "../json.ts";

export async function consulAgents(client: Client): Promise<void> {
  const web = { Name: "web", Port: 80 };
  await client.send("register", "PUT /agent/host-1/v1/agent/service/register", { ...web, Address: "10.0.0.1" });
  await client.send("register the same id on another machine", "PUT /agent/host-2/v1/agent/service/register", {
    ...web,
    Address: "10.0.0.2",
  });
  await client.send("services of one machine", "GET /agent/host-1/v1/agent/services");
  await client.send("instances", "GET /v1/health/service/web");
  await client.send("maintenance of a machine", "PUT /agent/host-1/v1/agent/maintenance?enable=true&reason=disk");
  await client.send("instances during maintenance", "GET /v1/health/service/web?passing");
  await client.send("checks of the machine", "GET /agent/host-1/v1/agent/checks");
  await client.send("end of maintenance", "PUT /agent/host-1/v1/agent/maintenance?enable=false");
  await client.send("deregister", "PUT /agent/host-2/v1/agent/service/deregister/web");
  await client.send("nodes", "GET /v1/catalog/nodes");
  const orders = { Name: "Orders.API", ID: "orders/1", Address: "http://10.0.0.3/app", Tags: ["a=b c"], Port: 81 };
  await client.send("register unusual names", "PUT /v1/agent/service/register", orders);
  await client.send("read unusual names", "GET /v1/catalog/service/Orders.API");
  await client.send("byte order mark", "PUT /v1/agent/service/register", '\ufeff{"Name":"marked"}');
}

/** Synod never calls these targets, and no `synod check` runs. */
export const hostChecks = [
  { kind: "http", id: "page", url: "http://127.0.0.1:1/health", interval: 3600 },
  { kind: "grpc", id: "rpc", host: "127.0.0.1", port: 1, interval: 3600 },
  { kind: "command", id: "disk", args: ["true"], interval: 3600 },
];

export async function checksOnHosts(client: Client): Promise<void> {
  const instance = { address: "127.0.0.1", port: 1, region: "wnam", checks: hostChecks };
  await client.send("register", "PUT /services/web/web-1", instance);
  const { body } = await client.send("list", "GET /nodes/synod/checks?address=127.0.0.1");
  const results = listIn(body, "checks").map((check) => ({
    instance: "web-1",
    id: textIn(check, "id"),
    version: textIn(check, "version"),
    status: "passing",
    output: "fine",
  }));
  await client.send("report", "POST /nodes/synod/results", { results });
  await client.send("read the instance", "GET /services/web/web-1");
  await client.send("report for another version", "POST /nodes/synod/results", {
    results: [{ ...results[0], version: "other" }],
  });
  await client.send("list of an unknown node", "GET /nodes/none/checks");
}

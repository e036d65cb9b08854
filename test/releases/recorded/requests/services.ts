/** The native registry: registering, lookups, checks, maintenance, many at once, and its event stream. */
import type { Client } from "../client.ts";

const web = { address: "10.0.0.5", port: 8080, tags: ["blue"], meta: { zone: "a" }, region: "wnam" };

export async function services(client: Client): Promise<void> {
  await client.send("unknown service", "GET /services/web");
  await client.send("register", "PUT /services/web/web-1", { ...web, ttl: 6000 });
  await client.send("renew", "PUT /services/web/web-1", { ...web, ttl: 6000 });
  await client.send("change", "PUT /services/web/web-1", { ...web, ttl: 6000, tags: ["blue", "new"] });
  await client.send("register under another service", "PUT /services/api/web-1", { ...web, ttl: 6000 });
  await client.send("register with a check", "PUT /services/web/web-2", {
    ...web,
    region: "weur",
    address: "10.0.0.6",
    checks: [{ kind: "ttl", id: "beat", ttl: 6000, deregisterAfter: 60_000 }],
  });
  await client.send("register with other checks", "PUT /services/web/web-3", {
    address: "db.example.com",
    port: 0,
    protocol: "udp",
    weights: { passing: 3, warning: 1 },
    region: "enam",
    checks: [
      { kind: "plain", id: "operator", name: "by hand", notes: "note", status: "warning" },
      { kind: "alias", id: "same", instance: "web-1" },
    ],
  });
  await client.send("pass a check", "PUT /services/web/web-2/checks/beat", { status: "passing", output: "fine" });
  await client.send("pass a check again", "PUT /services/web/web-2/checks/beat", { status: "passing", output: "fine" });
  await client.send("set an alias", "PUT /services/web/web-3/checks/same", { status: "passing" });
  await client.send("set an unknown check", "PUT /services/web/web-2/checks/none", { status: "passing" });
  await client.send("set an unknown status", "PUT /services/web/web-2/checks/beat", { status: "good" });
  await client.send("read an instance", "GET /services/web/web-2");
  await client.send("read an unknown instance", "GET /services/web/web-9");
  const found = await client.send("look up", "GET /services/web?near=weur");
  await client.send("look up with the known tag", "GET /services/web?near=weur", undefined, {
    "if-none-match": found.headers["etag"] ?? "",
  });
  await client.send("one instance", "GET /services/web?near=weur&limit=1");
  await client.send("by tag and meta", "GET /services/web?tag=new&not-tag=old&meta=zone:a");
  await client.send("passing only", "GET /services/web?health=passing&order=name");
  await client.send("in one region", "GET /services/web?region=enam");
  await client.send("failover", "GET /services/web?near=weur&failover=enam,wnam");
  await client.send("weighted", "GET /services/web?order=weighted&tag=new");
  await client.send("unknown region", "GET /services/web?near=mars");
  await client.send("unknown order", "GET /services/web?order=size");
  await client.settle();
  await client.send("local", "GET /services/web?near=weur&consistency=local");
  await client.send("wait in vain", "GET /services/web?index=9999&wait=0&near=wnam");
  await client.send("maintenance", "PUT /services/web/web-1/maintenance", { reason: "new disk" });
  await client.send("read an instance in maintenance", "GET /services/web/web-1");
  await client.send("all, whatever their health", "GET /services/web?health=any&order=name");
  await client.send("end of maintenance", "DELETE /services/web/web-1/maintenance");
  await client.send("list services", "GET /services?prefix=w");
  await client.send("many at once", "POST /services", {
    register: [{ service: "db", instance: "db-1", address: "10.0.0.9", port: 5432, ttl: 6000, region: "wnam" }],
    renew: [
      { service: "web", instance: "web-1" },
      { service: "web", instance: "web-9" },
    ],
    deregister: [{ service: "web", instance: "web-2" }],
  });
  await client.send("one instance twice", "POST /services", {
    renew: [
      { service: "web", instance: "web-1" },
      { service: "web", instance: "web-1" },
    ],
  });
  await client.send("deregister", "DELETE /services/web/web-1");
  await client.send("deregister again", "DELETE /services/web/web-1");
  await client.send("register without ttl and checks", "PUT /services/web/web-4", web);
  await client.send("register without an address", "PUT /services/web/web-4", { port: 1, ttl: 30 });
  await client.send("name that DNS cannot have", "PUT /services/a.b/web-4", { ...web, ttl: 30 });
  await client.send("method that a service does not take", "POST /services/web", {});
}

export async function instancePatches(client: Client): Promise<void> {
  const path = "/services/web/web-1";
  await client.send("register", `PUT ${path}`, { ...web, ttl: 6000 });
  await client.send("set a name of meta and a weight", `PATCH ${path}`, {
    meta: { load: "3" },
    weights: { passing: 5 },
  });
  await client.send("remove a name of meta and the tags", `PATCH ${path}`, { meta: { zone: null }, tags: null });
  await client.send("read", `GET ${path}`);
  await client.send("unknown field", `PATCH ${path}`, { colour: "red" });
  await client.send("unknown instance", "PATCH /services/web/web-9", { port: 1 });
  await client.send("maintenance", `PUT ${path}/maintenance`, { reason: "new disk" });
  await client.send("counts without maintenance", "GET /services?counts=true&withoutMaintenance=true");
}

export async function serviceEvents(client: Client): Promise<void> {
  await client.send("register", "PUT /services/web/web-1", { ...web, checks: [{ kind: "plain", id: "operator" }] });
  const one = await client.open("events of a service", "GET /services/web/events");
  await one.until(2);
  await client.send("pass", "PUT /services/web/web-1/checks/operator", { status: "passing" });
  await one.until(3);
  await client.send("change", "PUT /services/web/web-1", {
    ...web,
    port: 81,
    checks: [{ kind: "plain", id: "operator" }],
  });
  await one.until(4);
  await client.send("deregister", "DELETE /services/web/web-1");
  await one.until(5);
  one.close();
  const all = await client.open("events of all services", "GET /services/-/events?prefix=w");
  await all.until(1);
  await client.send("register another", "PUT /services/worker/w-1", { ...web, ttl: 6000 });
  await all.until(2);
  all.close();
  await client.send("events of a wrong name", "GET /services/!a/events");
}

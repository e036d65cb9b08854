/** Writes and reads data of every kind. By the clock of `slow-clock.ts`, only seconds pass in between. */
import type { Client } from "./client.ts";
import { listIn, memberOf, numberIn, textIn } from "./json.ts";

/** Longer than any test takes, whatever the clock. */
const forEver = 9_000_000_000;

/** The port of stored push queues and health checks. A test must listen there before it opens the data. */
export const checkedPort = 19_787;

const web = { address: "10.0.0.5", port: 8080, tags: ["blue"], meta: { zone: "a" }, region: "weur" };
const sure = (name: string) => ({ "idempotency-key": `stored-${name}` });
const inOrder = (sequence: number) => ({ "synod-session": "writer", "synod-sequence": String(sequence) });
const b64 = (text: string): string => Buffer.from(text).toString("base64");

/** These requests are repeated after opening, and must get their first outcomes. */
async function sendOnce(client: Client): Promise<void> {
  await client.send("idempotent write", "PUT /kv/paid", "10", sure("kv"));
  await client.send(
    "idempotent batch",
    "POST /batch",
    { operations: [{ put: { key: "b", value: "1" } }] },
    sure("batch"),
  );
  await client.send("idempotent decision", "PUT /decisions/who", "alice", sure("decision"));
  await client.send("idempotent lock", "POST /locks/once", { ttl: forEver }, sure("lock"));
  await client.send("idempotent transaction", "POST /txn", '{"then":[{"put":{"key":"t","value":"1"}}]}', sure("txn"));
}

export async function writeKinds(client: Client): Promise<void> {
  const put = async (key: string, value: string | Uint8Array, headers = {}) =>
    client.send(`put ${client.answers.size}`, `PUT /kv/${key}`, value, headers);
  for (const value of ["1", "2", "3", "4"]) await put("counted", value);
  for (let at = 0; at < 12; at += 1) await put(`many/${at}`, String(at));
  await client.send("compact", "POST /compaction", { revision: 4 });
  await put("bytes%ff", new Uint8Array([0, 255]));
  await put("empty", "");
  await put("gone", "1");
  await client.send("delete", "DELETE /kv/gone");
  await client.send("grant", "POST /leases", { ttl: forEver, id: "7" });
  await put("tied?lease=7", "up");
  await put("log", "1", inOrder(1));
  await put("log", "2", inOrder(2));

  await client.send("take", "POST /locks/deploy", { ttl: forEver, owner: "ci-1" });
  await client.send("win", "POST /elections/primary", { value: "10.0.0.1:80", ttl: forEver });
  await client.send("decide", "PUT /decisions/colour", "blue");
  await sendOnce(client);

  await client.send("ttl", "PUT /services/web/web-1", { ...web, ttl: 86_400 });
  const checks = [
    { kind: "ttl", id: "beat", ttl: 86_400 },
    { kind: "plain", id: "operator", status: "warning", output: "slow" },
    { kind: "alias", id: "same", instance: "web-1" },
  ];
  await client.send("checks", "PUT /services/web/web-2", { ...web, checks });
  await client.send("pass", "PUT /services/web/web-2/checks/beat", { status: "passing", output: "fine" });
  await client.send("maintenance", "PUT /services/web/web-1/maintenance", { reason: "new disk" });
  const node = {
    Node: "db1",
    Address: "10.0.0.9",
    NodeMeta: { rack: "r1" },
    Service: { Service: "db", ID: "db-1", Port: 5432 },
  };
  await client.send("node", "PUT /v1/catalog/register", node);

  const made = await client.send("session", "PUT /v1/session/create", { Name: "worker", TTL: "86400s" });
  await client.send("hold", `PUT /v1/kv/held?flags=42&acquire=${textIn(made.body, "ID")}`, "me");
  await client.send("event", "PUT /v1/event/fire/deploy", "v2");
  await client.send("etcd's lease", "POST /v3/lease/grant", { TTL: String(forEver), ID: "8" });
  await client.send("etcd's lock", "POST /v3/lock/lock", { name: b64("lock"), lease: "8" });
}

/** Leaves a client waiting for the lock when the version stops. Resolves when it is in the queue. */
export async function waitInQueue(client: Client): Promise<void> {
  const wanted = { ttl: forEver, wait: 60, owner: "ci-2" };
  // The version stops before it answers.
  client.send("wait", "POST /locks/deploy", wanted, sure("wait")).catch(() => undefined);
  await client.until("GET /locks/deploy", (body) => listIn(body, "waiting").length === 1);
}

export async function readKinds(client: Client): Promise<void> {
  const get = async (path: string) => client.send(path, `GET ${path}`);
  // This comes first, because a waiting queue entry expires when its gateway stops renewing it.
  const lock = await get("/locks/deploy");
  const token = numberIn(memberOf(lock.body, "holder"), "token");
  for (const path of ["/elections/primary", "/leases", "/leases/7?keys=true", "/kv?limit=1000", "/kv?revision=9"])
    await get(path);
  for (const key of ["counted", "counted?revision=4", "counted?revision=3", "bytes%ff", "empty", "gone", "tied"]) {
    await get(`/kv/${key}`);
  }
  for (const path of ["/decisions/colour", "/decisions/who", "/decisions/none"]) await get(path);
  for (const path of ["/services", "/services/web?health=any&order=name", "/services/web/web-2", "/services/db"])
    await get(path);
  for (const path of [
    "kv/held",
    "session/list",
    "event/list",
    "catalog/nodes",
    "catalog/services",
    "health/state/any",
  ]) {
    await get(`/v1/${path}`);
  }
  await get("/dns-query?name=web.service.synod&type=SRV");
  await client.send("etcd's keys", "POST /v3/kv/range", { key: b64("a"), range_end: b64("z") });
  await client.send("etcd's leases", "POST /v3/lease/leases", {});
  const past = await client.open("history", "GET /watch?prefix=&revision=4&previous=true");
  await past.until(20);
  past.close();
  await sendOnce(client);
  await client.send("idempotency key of another write", "PUT /kv/paid", "11", sure("kv"));
  await client.send("sequence that is past", "PUT /kv/log", "2", inOrder(2));
  await client.send("next sequence", "PUT /kv/log", "3", inOrder(3));
  await client.send("guarded write", "PUT /kv/version", "v1", { "if-lock": `deploy;${token}` });
  await client.send("renewed service", "PUT /services/web/web-1", { ...web, ttl: 86_400 });
  // Only the data of releases up to 0.6.0 has this instance. Its live health check can fail on a slow machine.
  await client.until(
    "GET /services/web/web-3",
    (body) => textIn(body, "status") === "passing" || numberIn(body, "status") === 404,
  );
  await client.settle();
  await client.send("status", "GET /status?checkers=true");
}

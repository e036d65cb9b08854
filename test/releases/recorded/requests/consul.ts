/** Consul's API: keys, locks by sessions, transactions, events, the agent itself. */
import type { Client } from "../client.ts";
import { textIn } from "../json.ts";

export async function consulKeys(client: Client): Promise<void> {
  await client.send("read none", "GET /v1/kv/greeting");
  await client.send("put", "PUT /v1/kv/greeting?flags=42", "hello");
  await client.send("read", "GET /v1/kv/greeting");
  await client.send("read raw", "GET /v1/kv/greeting?raw");
  await client.send("put under cas", "PUT /v1/kv/greeting?cas=2", "v2");
  await client.send("put under a stale cas", "PUT /v1/kv/greeting?cas=2", "v3");
  await client.send("create only", "PUT /v1/kv/greeting?cas=0", "v3");
  await client.send("put below", "PUT /v1/kv/a/b", "1");
  await client.send("put a second below", "PUT /v1/kv/a/c", "1");
  await client.send("recurse", "GET /v1/kv/a/?recurse");
  await client.send("keys", "GET /v1/kv/?keys&separator=/");
  await client.send("block in vain", "GET /v1/kv/greeting?index=3&wait=1ms");
  await client.settle();
  await client.send("stale", "GET /v1/kv/greeting?stale");
  await client.send("pretty", "GET /v1/kv/greeting?pretty");
  await client.send("another datacenter", "GET /v1/kv/greeting?dc=mars");
  await client.send("another namespace of Consul's", "GET /v1/kv/greeting?ns=mars");
  await client.send("delete under a stale cas", "DELETE /v1/kv/greeting?cas=2");
  await client.send("delete", "DELETE /v1/kv/greeting");
  await client.send("delete a tree", "DELETE /v1/kv/a?recurse");
  const value = Buffer.from("1").toString("base64");
  await client.send("transaction", "PUT /v1/txn", [
    { KV: { Verb: "set", Key: "t", Value: value, Flags: 7 } },
    { KV: { Verb: "get", Key: "t" } },
  ]);
  await client.send("transaction that fails", "PUT /v1/txn", [
    { KV: { Verb: "cas", Key: "t", Value: value, Index: 1 } },
    { KV: { Verb: "check-not-exists", Key: "t" } },
  ]);
  await client.send("transaction that only reads", "PUT /v1/txn", [{ KV: { Verb: "get-tree", Key: "t" } }]);
  await client.send("transaction on nodes", "PUT /v1/txn", [{ Node: { Verb: "get", Node: { Node: "x" } } }]);
  await client.send("transaction that is no JSON", "PUT /v1/txn", "{");
  await client.send("Idempotency-Key", "PUT /v1/kv/a", "1", { "idempotency-key": "a" });
  await client.send("POST of a key", "POST /v1/kv/a", "1");
  await client.send("page of another origin", "PUT /v1/kv/a", "1", { origin: "http://example.com" });
}

export async function consulSessions(client: Client): Promise<void> {
  const made = await client.send("create a session", "PUT /v1/session/create", {
    Name: "worker",
    TTL: "3600s",
    LockDelay: "0s",
  });
  const other = await client.send("create another", "PUT /v1/session/create", { Behavior: "delete" });
  const [id, second] = [made, other].map(({ body }) => textIn(body, "ID"));
  await client.send("take a key", `PUT /v1/kv/leader?acquire=${id}`, "me");
  await client.send("take a key that is held", `PUT /v1/kv/leader?acquire=${second}`, "you");
  await client.send("read the held key", "GET /v1/kv/leader");
  await client.send("release by another", `PUT /v1/kv/leader?release=${second}`, "");
  await client.send("release", `PUT /v1/kv/leader?release=${id}`, "gone");
  await client.send("read the released key", "GET /v1/kv/leader");
  await client.send("take it again", `PUT /v1/kv/leader?acquire=${id}`, "me");
  await client.send("destroy another", `PUT /v1/session/destroy/${second}`);
  await client.send("session", `GET /v1/session/info/${id}`);
  await client.send("sessions", "GET /v1/session/list");
  await client.send("sessions of a node", "GET /v1/session/node/synod");
  await client.send("renew", `PUT /v1/session/renew/${id}`);
  await client.send("destroy", `PUT /v1/session/destroy/${id}`);
  await client.send("read the key after that", "GET /v1/kv/leader");
  const unknown = "00000000-0000-4000-8000-000000000000";
  await client.send("renew an unknown session", `PUT /v1/session/renew/${unknown}`);
  await client.send("take a key for an unknown session", `PUT /v1/kv/leader?acquire=${unknown}`, "me");
  await client.send("session with a short TTL", "PUT /v1/session/create", { TTL: "5s" });
  await client.send("session with an unknown member", "PUT /v1/session/create", { Colour: "red" });
  await client.send("session with checks", "PUT /v1/session/create", { NodeChecks: ["disk"] });

  await client.send("fire an event", "PUT /v1/event/fire/deploy?service=web", "v2");
  await client.send("fire an event for all", "PUT /v1/event/fire/deploy", "v2");
  await client.send("events", "GET /v1/event/list?name=deploy");
  await client.send("leader", "GET /v1/status/leader");
  await client.send("peers", "GET /v1/status/peers");
  await client.send("agent", "GET /v1/agent/self");
  await client.send("members", "GET /v1/agent/members");
  await client.send("datacenters", "GET /v1/catalog/datacenters");
  const unsupported = [
    "query",
    "coordinate/nodes",
    "acl/tokens",
    "agent/metrics",
    "connect/ca/roots",
    "operator/raft/configuration",
    "snapshot",
    "namespaces",
    "config/global",
  ];
  for (const path of unsupported) await client.send(`not supported: ${path}`, `GET /v1/${path}`);
  await client.send("unknown endpoint", "GET /v1/colours");
}

/** Status, time, version, the list of routes, and paths without a namespace. */
import type { Client } from "../client.ts";
import { isObject, listIn, textIn } from "../json.ts";

export async function status(client: Client): Promise<void> {
  await client.send("write", "PUT /kv/a", "1");
  await client.settle();
  await client.send("status", "GET /status");
  await client.send("status with digests", "GET /status?digest=true");
  await client.send("status with checkers", "GET /status?checkers=true");
  await client.send("status with an unknown parameter", "GET /status?colour=red");
  await client.send("status by POST", "POST /status");
}

export async function time(client: Client): Promise<void> {
  await client.send("exchange", "GET /time?t1=12345");
  await client.send("exchange with a region", "GET /time?region=weur&t1=12345");
  await client.send("exchange by POST", "POST /time", { t1: "12345", region: "weur" });
  await client.send("receipt", "GET /time?region=weur&nonce=abc");
  await client.send("chained receipt", `GET /time?nonce=abc&previous=${"a".repeat(64)}`);
  await client.send("unknown region", "GET /time?region=mars");
  await client.send("malformed nonce", "GET /time?nonce=a%20b");
  await client.send("all regions", "GET /time/regions");
  await client.send("keys", "GET /time/keys");
  const packet = new Uint8Array(48);
  packet[0] = 0x23;
  const ntp = { "content-type": "application/ntp" };
  await client.send("NTP packet", "POST /time", packet, ntp);
  await client.send("short NTP packet", "POST /time", packet.subarray(1), ntp);
  const socket = await client.socket("/time");
  socket.say({ t1: "1" });
  const first = await socket.next();
  socket.say({ t1: "2", region: "weur" });
  const second = await socket.next();
  socket.say("?");
  const third = await socket.next();
  socket.say(packet);
  client.keepMessages("socket", [first, second, third, await socket.next()]);
  socket.close();
}

export async function timeOfRegions(client: Client): Promise<void> {
  await client.send("exchange with all regions", "GET /time/regions?t1=12345");
  await client.send("number as t1", "POST /time", { t1: 12_345 });
}

export async function monitor(client: Client): Promise<void> {
  await client.send("write", "PUT /kv/a", "1");
  await client.settle();
  await client.send("nobody has to act", "GET /monitor");
}

/** Routes may be added at any place of the list, so they are kept by id. */
async function readRoutes(client: Client, name: string, line: string): Promise<void> {
  const answer = await client.send(name, line);
  const routes = listIn(answer.body, "routes").map((route) => [textIn(route, "id"), route] as const);
  if (routes.length === 0 || !isObject(answer.body)) return;
  client.answers.set(name, { ...answer, body: { ...answer.body, routes: Object.fromEntries(routes) } });
}

/** The default namespace, which other requests use as well: revisions are left out of what is recorded. */
export async function withoutNamespace(client: Client): Promise<void> {
  await readRoutes(client, "routes", "GET /");
  await client.send("unknown parameter", "GET /?colour=red");
  await client.send("etcd's version", "GET /version");
  await client.send("etcd's health", "GET /health");
  await client.send("version by POST", "POST /version");
  await client.send("namespace that cannot be one", "GET /ns/Shop/kv/a");
  await readRoutes(client, "namespace alone", "GET /ns/shop");
  await client.send("key of the default namespace", "PUT /kv/here", "1");
  await client.send("the same key by its namespace", "GET /ns/default/kv/here");
  await client.send("the same key by etcd's API", "POST /v3/kv/range", { key: "aGVyZQ==" });
  await client.send("the same key by Consul's API", "GET /v1/kv/here?raw");
  await client.send("the key in another namespace", "GET /ns/elsewhere/kv/here");
  await client.send("DNS without a namespace", "GET /dns-query?name=nobody.service.synod&type=A");
  await client.send("decision without a namespace", "PUT /decisions/here", "yes");
  await client.send("status without a namespace", "GET /status");
  await client.send("OPTIONS", "OPTIONS /kv/a");
  await client.send("token that nobody asks for", "GET /kv/here", undefined, { authorization: "Bearer any" });
}

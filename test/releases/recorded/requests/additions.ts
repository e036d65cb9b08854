/** Fences of elections, odd bodies, etcd's login, probes and socket, and requests of other origins. */
import type { Client } from "../client.ts";
import { numberIn } from "../json.ts";

export async function additions(client: Client): Promise<void> {
  const won = await client.send("win", "POST /elections/primary", { value: "a", ttl: 3000 });
  const token = numberIn(won.body, "token");
  await client.send("write as the leader", "PUT /kv/a", "1", { "if-election": `primary;${token}` });
  await client.send("write as another leader", "PUT /kv/a", "2", { "if-election": `primary;${token + 1}` });
  await client.send("two fences", "PUT /kv/a", "2", { "if-election": "primary;2", "if-lock": "a;2" });
  const utf8 = { "content-type": "application/json; charset=utf8" };
  await client.send("charset without a hyphen", "POST /leases", { ttl: 3000, id: "7" }, utf8);
  await client.send("byte order mark", "POST /leases", '\ufeff{"ttl":3000,"id":"8"}');
  await client.send("trailing comma", "POST /leases", '{"ttl":3000,}');
  await client.send("etcd's login", "POST /v3/auth/authenticate", { name: "root", password: "any" });
  await client.send("etcd's status", "POST /v3/maintenance/status", {});
  for (const path of ["/livez", "/livez/serializable_read", "/readyz", "/readyz/linearizable_read"]) {
    await client.send(path, `GET ${path}`);
  }
  const socket = await client.socket("/v3/watch");
  socket.say({ create_request: { key: "Yg==" } });
  const created = await socket.next();
  await client.send("write a watched key", "PUT /kv/b", "1");
  client.keepMessages("etcd's watch over a WebSocket", [created, await socket.next()]);
  socket.close();
  await client.send("page of another origin", "PUT /kv/a", "3", { origin: "https://other.example" });
  await client.send("time for a page of another origin", "GET /time/keys", undefined, {
    origin: "https://other.example",
  });
}

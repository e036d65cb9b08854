/** Leases and the keys that are tied to them. */
import type { Client } from "../client.ts";
import { listIn, textIn } from "../json.ts";

export async function leases(client: Client): Promise<void> {
  await client.send("grant with an id", "POST /leases", { ttl: 3000, id: "7" });
  await client.send("grant the same id", "POST /leases", { ttl: 3000, id: "7" });
  const made = await client.send("grant", "POST /leases", { ttl: 9_000_000_000 });
  await client.send("read the made id", `GET /leases/${textIn(made.body, "id")}`);
  await client.send("revoke the made id", `DELETE /leases/${textIn(made.body, "id")}`);
  await client.send("grant without a ttl", "POST /leases", {});
  await client.send("grant with a fraction", "POST /leases", { ttl: 1.5 });
  await client.send("grant with a wrong id", "POST /leases", { ttl: 30, id: "0" });
  await client.send("tie a key", "PUT /kv/worker-1?lease=7", "up");
  await client.send("read the tied key", "GET /kv/worker-1");
  await client.send("tie a key to a lease that is absent", "PUT /kv/worker-2?lease=8", "up");
  await client.send("lease with its keys", "GET /leases/7?keys=true");
  await client.send("lease without its keys", "GET /leases/7");
  await client.send("renew", "PUT /leases/7");
  await client.send("renew with a body", "PUT /leases/7", { ttl: 3 });
  await client.send("list one", "GET /leases?limit=1");
  await client.send("untie by a plain write", "PUT /kv/worker-1", "up");
  await client.send("read the untied key", "GET /kv/worker-1");
  await client.send("tie it again", "PUT /kv/worker-1?lease=7", "up");
  await client.send("revoke", "DELETE /leases/7");
  await client.send("revoke again", "DELETE /leases/7");
  await client.send("renew the revoked lease", "PUT /leases/7");
  await client.send("read the revoked lease", "GET /leases/7");
  await client.send("read the key that went with it", "GET /kv/worker-1");
  await client.send("lease that is no number", "GET /leases/x");
  const once = { "idempotency-key": "grant-1" };
  await client.send("idempotent grant", "POST /leases", { ttl: 30, id: "9" }, once);
  await client.send("idempotent grant, repeated", "POST /leases", { ttl: 30, id: "9" }, once);
}

export async function expiringKeys(client: Client): Promise<void> {
  const ttl = 86_400;
  await client.send("put", `PUT /kv/session?ttl=${ttl}`, "open");
  const operations = [{ put: { key: "code", value: "7", ttl } }, { add: { key: "tries", by: 1, ttl } }];
  await client.send("batch", "POST /batch", { operations });
  await client.send("transaction", "POST /txn", `{"then":${JSON.stringify(operations)}}`);
  const [key = null] = listIn((await client.send("list", "GET /kv")).body, "keys");
  await client.send("lease of a key", `GET /leases/${textIn(key, "lease")}?keys=true`);
  await client.send("ttl and lease", `PUT /kv/session?ttl=${ttl}&lease=7`, "open");
  await client.send("overwrite", "PUT /kv/session", "kept");
  await client.send("list after the overwrite", "GET /kv?prefix=session");
}

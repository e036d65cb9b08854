/** Lists, withdrawn requests, and large values. */
import type { Client } from "../client.ts";

export async function lists(client: Client): Promise<void> {
  for (const key of ["a", "b/1", "b/c/2"]) await client.send(`put ${key}`, `PUT /kv/${key}`, key);
  await client.send("put with flags", "PUT /v1/kv/flagged?flags=42", "1");
  await client.send("take a lock", "POST /locks/deploy", { ttl: 3000, owner: "ci" }, { "idempotency-key": "lock-1" });
  await client.send("win", "POST /elections/primary", { value: "a", ttl: 3000 }, { "idempotency-key": "seat-1" });
  await client.send("register", "PUT /services/web/web-1", { address: "10.0.0.5", port: 80, ttl: 3000 });
  for (const path of [
    "/kv?separator=/",
    "/kv?prefix=b/&separator=/&keysOnly=true",
    "/flags",
    "/locks",
    "/elections",
    "/elections/primary?waiting=true",
    "/services?counts=true",
  ]) {
    await client.send(path, `GET ${path}`);
  }
  await client.send("withdraw a request for a lock", "DELETE /locks/deploy/requests/lock-1");
  await client.send("withdraw a candidate", "DELETE /elections/primary/requests/seat-1");
  await client.send("locks after that", "GET /locks");
  await client.send("grant", "POST /leases", { ttl: 3000, id: "7" });
  await client.send("renew with others", "PUT /leases/7", undefined, { "synod-renewal": "wait" });
}

export async function largeValues(client: Client): Promise<void> {
  const largest = "x".repeat(1.5 * 2 ** 20);
  // All regions have reported their version after the first write.
  await client.send("first write", "PUT /kv/a", "1");
  await client.settle();
  await client.send("largest value", "PUT /kv/large", largest);
  await client.send("its size", "GET /kv?keysOnly=true");
}

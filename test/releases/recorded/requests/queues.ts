/** Locks and elections: taking, waiting, renewing, giving up, and writes that a lock guards. */
import type { Client } from "../client.ts";
import { listIn } from "../json.ts";

export async function locks(client: Client): Promise<void> {
  await client.send("lock that nobody asked for", "GET /locks/deploy");
  await client.send("take", "POST /locks/deploy", { ttl: 3000, owner: "ci-1" });
  await client.send("take what is held", "POST /locks/deploy", { ttl: 3000, owner: "ci-2" });
  await client.send("wait in vain", "POST /locks/deploy", { ttl: 3000, wait: 1, owner: "ci-2" });
  await client.send("read", "GET /locks/deploy");
  await client.send("guarded write", "PUT /kv/version", "v1", { "if-lock": "deploy;2" });
  await client.send("write guarded by another token", "PUT /kv/version", "v0", { "if-lock": "deploy;1" });
  await client.send("guarded transaction", "POST /txn", '{"then":[{"put":{"key":"a","value":"1"}}]}', {
    "if-lock": "deploy;2",
  });
  await client.send(
    "guarded batch",
    "POST /batch",
    { operations: [{ put: { key: "b", value: "1" } }] },
    {
      "if-lock": "deploy;1",
    },
  );
  await client.send("renew", "PUT /locks/deploy/2");
  const waiting = client.send("wait until it is free", "POST /locks/deploy", { ttl: 3000, wait: 20, owner: "ci-2" });
  await client.until("GET /locks/deploy", (body) => listIn(body, "waiting").length === 1);
  await client.send("read while another waits", "GET /locks/deploy");
  await client.send("release", "DELETE /locks/deploy/2");
  await waiting;
  await client.send("release again", "DELETE /locks/deploy/2");
  await client.send("renew the lost lock", "PUT /locks/deploy/2");
  await client.send("write guarded by the lost lock", "PUT /kv/version", "v0", { "if-lock": "deploy;2" });
  const once = { "idempotency-key": "lock-1" };
  await client.send("idempotent take", "POST /locks/other%2Fname", { ttl: 3000 }, once);
  await client.send("idempotent take, repeated", "POST /locks/other%2Fname", { ttl: 3000 }, once);
  await client.send("take without a ttl", "POST /locks/deploy", {});
  await client.send("wait too long", "POST /locks/deploy", { ttl: 30, wait: 61 });
  await client.send("unknown member", "POST /locks/deploy", { ttl: 30, colour: "red" });
  await client.send("token that is no number", "PUT /locks/deploy/x");
  await client.send("method that a lock does not take", "DELETE /locks/deploy");
}

export async function elections(client: Client): Promise<void> {
  await client.send("nobody leads", "GET /elections/primary");
  await client.send("win", "POST /elections/primary", { value: "10.0.0.1:80", ttl: 3000 });
  await client.send("lose", "POST /elections/primary", { value: "10.0.0.2:80", ttl: 3000 });
  const observed = await client.open("observe", "GET /elections/primary/observe");
  await observed.until(1);
  await client.send("proclaim", "PUT /elections/primary/2", { value: "10.0.0.1:81" });
  await observed.until(2);
  await client.send("read", "GET /elections/primary");
  await client.send("resign", "DELETE /elections/primary/2");
  await observed.until(3);
  observed.close();
  await client.send("resign again", "DELETE /elections/primary/2");
  await client.send("proclaim without leading", "PUT /elections/primary/2", { value: "x" });
  await client.send("win with bytes", "POST /elections/bytes", { value: "AP8=", encoding: "base64", ttl: 3000 });
  await client.send("read the bytes", "GET /elections/bytes");
  await client.send("stand without a value", "POST /elections/primary", { ttl: 30 });
}

/** Writes and reads a put that keeps a ttl, uncounted attempts, and the owner of an instance. */
import type { Client } from "./client.ts";
import { textIn, type Json } from "./json.ts";
import { add, claim, longLease, report } from "./requests/jobs.ts";

/** In seconds. */
const ttl = 86_400;

const ownedBy = (owner: string): Readonly<Record<string, string>> => ({ "synod-registration": owner });

/** The reader repeats this request. */
async function putKeepingTtl(client: Client, name: string): Promise<void> {
  await client.send(name, "PUT /kv/session?keepTtl=true", "changed", { "idempotency-key": "keep" });
}

/** @returns the id of the job. */
export async function writeKept(client: Client): Promise<Json> {
  await client.send("put with a ttl", `PUT /kv/session?ttl=${ttl}`, "open");
  await putKeepingTtl(client, "keep the ttl");
  await client.send("configure", "PUT /queues/work", { lease: longLease });
  const job = await add(client, "add", "work", {});
  const [first] = await claim(client, "first claim", "work");
  await report(client, "give back", { ...first, released: true });
  const [second] = await claim(client, "second claim", "work");
  await report(client, "snooze", { ...second, snoozed: ttl });
  await client.send("register", "PUT /services/web/web-1", { address: "127.0.0.1", port: 1, ttl }, ownedBy("a"));
  return { job };
}

export async function readKept(client: Client, notes: Json): Promise<void> {
  await client.send("key", "GET /kv/session");
  await client.send("list", "GET /kv");
  await putKeepingTtl(client, "keep the ttl again");
  await client.send("keep the ttl of a missing key", "PUT /kv/missing?keepTtl=true", "1");
  await client.send("job", `GET /jobs/${textIn(notes, "job")}`);
  await client.send("removal by another owner", "DELETE /services/web/web-1", undefined, ownedBy("b"));
  await client.send("removal by the owner", "DELETE /services/web/web-1", undefined, ownedBy("a"));
}

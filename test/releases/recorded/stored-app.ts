/**
 * Writes and reads the data of a Worker that has Synod inside: counters, rate limits, keys with a ttl, results of `once`,
 * decisions and declared queues. `opened.ts` has the Worker's handlers.
 */
import type { Synod } from "../../../src/client/index.ts";
import type { Client } from "./client.ts";
import { listIn, memberOf, textIn, type Json } from "./json.ts";
import { count, threeDaily } from "./requests/counting.ts";
import { add } from "./requests/jobs.ts";

/** In seconds. The stored results of `once` have this ttl, so that they never expire. */
const century = 3_155_760_000;

const queues = ["mail", "reports"];

const untilDone = async (client: Client, job: string): Promise<void> =>
  client.until(`GET /jobs/${job}?wait=5`, (body) => textIn(body, "state") === "done");

/** The reader repeats these requests. */
async function sendIdempotent(client: Client): Promise<void> {
  await count(client, "idempotent addition", { key: "stock", by: 40 }, { "idempotency-key": "delivery" });
  await client.send("idempotent proposal", "PUT /decisions/orders/7", "paid", { "idempotency-key": "payment" });
}

/** @returns the id of the job that waits in each queue. */
export async function writeApp(client: Client, synod: Synod): Promise<Json> {
  await sendIdempotent(client);
  await synod.add("debt", -5);
  await synod.limit("login/ada", { ...threeDaily, cost: 3 });
  await synod.limit("login/bob", { ...threeDaily, cost: 2 });
  await synod.put("sessions/ada", "open", { ttl: 86_400 });
  await synod.once("tokens/mail", { ttl: century }, () => ({ token: "stored" }));
  await client.send("decide bytes", "PUT /decisions/caf%C3%A9", new Uint8Array([0, 255]));
  await client.send("decide an empty value", "PUT /decisions/empty", "");
  const waiting: Record<string, string> = {};
  for (const queue of queues) {
    // The first job makes the replica store the queue's declaration.
    await untilDone(client, await add(client, `first job of ${queue}`, queue, { data: "first" }));
    await synod.queue(queue).pause();
    waiting[queue] = await add(client, `second job of ${queue}`, queue, { data: "second" });
  }
  await synod.queue("mail").update({ attempts: 7 });
  await client.settle();
  return waiting;
}

export async function readApp(client: Client, synod: Synod, waiting: Json): Promise<void> {
  const get = async (path: string): Promise<Json> => (await client.send(path, `GET ${path}`)).body;
  const keep = (name: string, body: Json): void => void client.keep(name, { status: 200, headers: {}, body });
  for (const path of ["/limits", "/queues/mail", "/queues/reports"]) await get(path);
  const leased = listIn(await get("/kv"), "keys").filter((key) => memberOf(key, "lease") !== null);
  for (const key of leased) await get(`/leases/${textIn(key, "lease")}?keys=true`);
  for (const id of ["orders/7", "caf%C3%A9", "empty"]) {
    await client.send(`propose for ${id}`, `PUT /decisions/${id}`, "other");
  }
  await sendIdempotent(client);
  await count(client, "add", { key: "debt", by: 1 });
  for (const [at, user] of ["ada", "bob", "bob"].entries()) {
    await client.send(`permit ${at} for ${user}`, `POST /limits/login/${user}`, threeDaily);
  }
  keep("once", await synod.once("tokens/mail", { ttl: century }, () => ({ token: "computed again" })));
  for (const queue of queues) {
    await synod.queue(queue).resume();
    await untilDone(client, textIn(waiting, queue));
    const { attempts, concurrency } = await synod.queue(queue).get();
    const { result } = await synod.job(textIn(waiting, queue));
    keep(`${queue} after its handler has run`, { attempts, concurrency, result: String(result) });
  }
}

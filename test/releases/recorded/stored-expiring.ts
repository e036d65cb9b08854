/**
 * Writes and reads keys with a ttl in every kind of write, refunds, snoozed jobs, strict pushes,
 * steps with `otherwise`, a quota of decisions, and declared plans. `opened.ts` has those plans.
 */
import type { Synod } from "../../../src/client/index.ts";
import type { Client } from "./client.ts";
import { listIn, memberOf, textIn, type Json } from "./json.ts";
import { count, threeDaily } from "./requests/counting.ts";
import { add, claim, longLease, report } from "./requests/jobs.ts";
import { checkedPort } from "./stored-kinds.ts";

/** In seconds. */
const ttl = 86_400;

/** The reader repeats these requests. Earlier versions know none of their stored results. */
async function sendIdempotent(client: Client): Promise<void> {
  const once = (name: string) => ({ "idempotency-key": `expiring-${name}` });
  await count(client, "addition with a ttl", { key: "tries", by: 1, ttl }, once("add"));
  await count(client, "refused addition", { key: "tries", by: 9, max: 3 }, once("refused"));
  await client.send("free lock", "POST /locks/brief", { ttl: 60 }, once("lock"));
  const push = { url: `http://127.0.0.1:${checkedPort}/`, strict: true };
  await client.send("strict push", "PUT /queues/strict", { push }, once("push"));
}

/** @returns the ids of a snoozed job and of a waiting run. */
export async function writeExpiring(client: Client, synod: Synod): Promise<Json> {
  await sendIdempotent(client);
  await synod.put("codes/ada", "7", { ttl });
  await synod.once("tokens/push", { ttl: () => ttl }, () => "stored");
  await synod.limit("upload/ada", { ...threeDaily, cost: 3 });
  await synod.refundLimit("upload/ada");
  await client.send("quota", "PUT /quota", { bytes: 500_000_000, decisions: true });
  await client.send("configure snoozing", "PUT /queues/snoozing", { lease: longLease });
  const job = await add(client, "add to snooze", "snoozing", {});
  const [attempt] = await claim(client, "claim to snooze", "snoozing");
  await report(client, "snooze", { ...attempt, snoozed: ttl });
  await client.until("GET /schedules/leap", (body) => memberOf(body, "cron") !== null);
  await synod.workflow("review").put({ approval: { event: "approved", within: ttl, otherwise: "no" } });
  const { body } = await client.send("start a review", "POST /workflows/review/runs", {});
  await client.settle();
  return { job, run: textIn(body, "id") };
}

export async function readExpiring(client: Client, synod: Synod, notes: Json): Promise<void> {
  const get = async (path: string): Promise<Json> => (await client.send(path, `GET ${path}`)).body;
  const [job, run] = [textIn(notes, "job"), textIn(notes, "run")];
  for (const path of ["/limits", "/quota", "/queues/strict", "/schedules/leap", "/workflows/welcome"]) await get(path);
  for (const path of [`/jobs/${job}`, `/runs/${run}`, "/workflows/review"]) await get(path);
  const leased = listIn(await get("/kv"), "keys").filter((key) => memberOf(key, "lease") !== null);
  for (const key of leased) await get(`/leases/${textIn(key, "lease")}?keys=true`);
  await sendIdempotent(client);
  const result = await synod.once("tokens/push", { ttl }, () => "computed again");
  client.keep("once", { status: 200, headers: {}, body: result });
  await client.send("promote", `POST /jobs/${job}/promote`);
}

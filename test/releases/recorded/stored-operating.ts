/** Writes and reads API tokens, changed regions, a quota, moves, and more of jobs. */
import { createHash } from "node:crypto";
import type { Client } from "./client.ts";
import { isObject, listIn, textIn, type Json } from "./json.ts";
import { add, claim, longLease, report } from "./requests/jobs.ts";
import { changeRegions } from "./requests/operating.ts";
import { conditionalWorkflow } from "./requests/queue-control.ts";
import { bearer, ordersRule } from "./requests/tokens.ts";
import { leapDay } from "./requests/workflows.ts";

/** @param client has no namespace. @returns the secrets by name. */
export async function writeTokens(client: Client): Promise<Json> {
  const secretOf = async (name: string, line: string, body: object): Promise<string> =>
    textIn((await client.send(name, line, body)).body, "secret");
  const create = async (name: string, fields: object = {}): Promise<string> =>
    secretOf(name, "POST /tokens", { name, rules: [ordersRule], ...fields });
  const secrets = {
    plain: await create("plain"),
    uuid: await create("uuid", { format: "uuid", rate: 1000, maxBytes: 1000 }),
    elsewhere: await create("elsewhere", { addresses: ["10.0.0.0/8"] }),
    overlapping: await create("rotated"),
    rotated: await secretOf("rotate", "POST /tokens/rotated/rotate", { overlap: 86_400 }),
    revoked: await create("revoked"),
  };
  await client.send("revoke", "DELETE /tokens/revoked");
  await client.send("write", "PUT /ns/shop/kv/orders/1", "tea", bearer(secrets.plain));
  return secrets;
}

export async function readTokens(client: Client, secrets: Json): Promise<void> {
  for (const name of ["plain", "uuid", "elsewhere", "rotated"]) await client.send(name, `GET /tokens/${name}`);
  await client.send("namespaces", "GET /namespaces");
  for (const name of Object.keys(isObject(secrets) ? secrets : {})) {
    const own = bearer(textIn(secrets, name));
    await client.send(`read with ${name}`, "GET /ns/shop/kv/orders/1", undefined, own);
    await client.send(`read another key with ${name}`, "GET /ns/shop/kv/prices/1", undefined, own);
  }
}

/** Leaves a namespace that has replaced one region and then all, with data from each of its three sets. */
export async function writeChangedRegions(client: Client): Promise<void> {
  const write = async (epoch: number): Promise<void> => {
    await client.send(`write ${epoch}`, `PUT /kv/epoch-${epoch}`, String(epoch));
    await client.send(`decide ${epoch}`, `PUT /decisions/epoch-${epoch}`, String(epoch));
  };
  await write(0);
  await client.send("take", "POST /locks/deploy", { ttl: 86_400, owner: "ci" });
  await changeRegions(client, "replace one region", 0, ["wnam", "enam", "eeur"]);
  await write(1);
  await changeRegions(client, "replace all regions", 1, ["apac", "oc", "sam"]);
  await write(2);
}

export async function readChangedRegions(client: Client): Promise<void> {
  for (const path of ["/kv", "/locks/deploy", "/regions"]) await client.send(`${path} after changes`, `GET ${path}`);
  for (const epoch of [0, 1, 2]) await client.send(`decide ${epoch} again`, `PUT /decisions/epoch-${epoch}`, "other");
  await changeRegions(client, "return to the first regions", 2, ["wnam", "enam", "weur"]);
  await client.send("write after the return", "PUT /kv/epoch-3", "3");
  await client.send("keys after the return", "GET /kv");
}

export async function writeSettings(client: Client): Promise<void> {
  await client.send("write", "PUT /kv/orders/1", "1");
  await client.settle();
  await client.send("large value", "PUT /kv/large", "0123456789abcdef".repeat(98_304));
  await client.send("quota", "PUT /quota", { bytes: 500_000_000 });
  for (const state of ["copying", "frozen", "moved"]) {
    await client.send(state, "PUT /moves?prefix=orders/", { to: "shop", state });
  }
  const limits = { rate: { jobs: 100, per: 1 }, ratePerGroup: { jobs: 10, per: 1 }, timeout: longLease };
  await client.send("configure", "PUT /queues/paused", { ...limits, lease: longLease, backoff: { delay: 3600 } });
  await add(client, "add", "paused", { key: "a", group: "g", data: 1 });
  await client.send("pause", "POST /queues/paused/pause");
  await client.send("schedule", "PUT /schedules/paused", { ...leapDay, job: { queue: "reports" } });
  await client.send("pause the schedule", "POST /schedules/paused/pause", {});
  await client.send("define", "PUT /workflows/rated", conditionalWorkflow);
  await client.send("start", "POST /workflows/rated/runs", { input: 1 });
}

export async function readSettings(client: Client): Promise<void> {
  for (const path of ["/quota", "/moves", "/queues/paused", "/schedules/paused", "/workflows/rated"]) {
    await client.send(path, `GET ${path}`);
  }
  const large = await client.send("large value", "GET /kv/large");
  const sha256 = createHash("sha256").update(JSON.stringify(large.body)).digest("hex");
  client.answers.set("large value", { ...large, body: { sha256 } });
  await client.send("write to a moved prefix", "PUT /kv/orders/2", "2");
  await client.send("resume", "POST /queues/paused/resume");
  await claim(client, "claim after the pause", "paused");
  const [rate] = await claim(client, "claim the first step", "rate");
  await report(client, "end the first step", { ...rate, done: { rating: "adult", hidden: true } });
  await claim(client, "claim the step whose condition holds", "review");
  const runs = listIn((await client.send("runs", "GET /workflows/rated/runs?state=running")).body, "runs");
  await client.send("run", `GET /runs/${textIn(runs[0] ?? null, "id")}`);
}

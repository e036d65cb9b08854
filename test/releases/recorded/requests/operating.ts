/** The routes of operators: the quota, moves, regions, backups and metrics. */
import type { Client } from "../client.ts";
import { numberIn } from "../json.ts";

export async function quota(client: Client): Promise<void> {
  await client.send("write", "PUT /kv/a", "1");
  await client.settle();
  await client.send("default", "GET /quota");
  await client.send("set", "PUT /quota", { bytes: 500_000_000 });
  await client.send("read", "GET /quota");
  await client.send("too small", "PUT /quota", { bytes: 1 });
  await client.send("remove", "DELETE /quota");
}

export async function moves(client: Client): Promise<void> {
  await client.send("write", "PUT /kv/orders/1", "1");
  await client.settle();
  for (const state of ["copying", "frozen", "moved"]) {
    await client.send(state, "PUT /moves?prefix=orders/", { to: "shop", state });
    // A frozen prefix gets 503, which the recording takes for a busy machine.
    if (state !== "frozen") await client.send(`write when ${state}`, "PUT /kv/orders/2", "2");
  }
  await client.send("overlapping move", "PUT /moves?prefix=orders/1", { to: "other", state: "copying" });
  await client.send("list", "GET /moves");
  await client.send("delete the old keys", "DELETE /moves/keys?prefix=orders/");
  await client.send("forget", "DELETE /moves?prefix=orders/");
  await client.send("write afterwards", "PUT /kv/orders/3", "3");
}

/** Replaces the set of that epoch, and waits until the change is complete. Only the last answer is kept. */
export async function changeRegions(client: Client, name: string, epoch: number, to: readonly string[]): Promise<void> {
  const plan = { regions: to, epoch, id: `change${epoch}x` };
  await client.settle();
  while ((await client.send(name, "POST /regions", plan)).status === 202) client.answers.delete(name);
  await client.until("GET /regions", (body) => JSON.stringify(body).includes('"change":null'));
}

export async function regions(client: Client): Promise<void> {
  await client.send("before the first write", "GET /regions");
  await client.send("write", "PUT /kv/a", "1");
  await changeRegions(client, "change", 0, ["wnam", "enam", "eeur"]);
  await client.send("after the change", "GET /regions");
  await client.send("outdated plan", "POST /regions", { regions: ["wnam", "enam", "oc"], epoch: 0, id: "another1" });
  await client.send("two regions", "POST /regions", { regions: ["wnam", "enam"], epoch: 1, id: "another2" });
  await client.send("read", "GET /kv/a");
}

/** The stored set `backup` covers the content of backups. */
export async function backups(client: Client): Promise<void> {
  const written = await client.send("write", "PUT /kv/a", "1");
  await client.settle();
  const revision = numberIn(written.body, "revision");
  for (const path of ["/backup", "/metrics"]) {
    const answer = await client.send(path, `GET ${path}`);
    client.answers.set(path, { ...answer, body: null });
  }
  await client.send("record a backup", "PUT /backup/last", { time: Date.now(), revision });
  await client.send("list without a bucket", "GET /backups");
  const begin = { revision, logTime: 1_700_000_000_000 };
  await client.send("restore over data", "PUT /restore/staged/first-restore", begin);
  await client.send("begin a restore", "PUT /restore/staged/second-restore", { ...begin, replace: true });
  await client.send("abandon it", "DELETE /restore/staged/second-restore");
}

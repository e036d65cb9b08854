/** Workers add, claim and end jobs until Synod is killed. After the restart, each acknowledged step must be there. */
import assert from "node:assert/strict";
import type { Client } from "./client.ts";
import { isList, listIn, memberOf, numberIn, textIn, type Json } from "./json.ts";
import { longLease } from "./requests/jobs.ts";

const workers = 8;
const doneBeforeTheKill = 100;

/** @returns the ids of the jobs whose addition and whose end were acknowledged. */
export async function workUntilKilled(client: Client, kill: () => Promise<void>): Promise<Json> {
  const added: string[] = [];
  const done: string[] = [];
  const enough = Promise.withResolvers<undefined>();
  await client.send("configure", "PUT /queues/work", { lease: longLease });
  const work = async (worker: number): Promise<void> => {
    for (let round = 1; ; round += 1) {
      const name = `${worker} ${round}`;
      const { body } = await client.send(`add ${name}`, "POST /queues/work/jobs", { jobs: [{}, {}] });
      added.push(...listIn(body, "results").map((result) => textIn(result, "id")));
      const claimed = await client.send(`claim ${name}`, "POST /queues/work/claims", {});
      const jobs = listIn(claimed.body, "jobs");
      const ended = await client.send(`end ${name}`, "POST /attempts", { attempts: jobs.map(ending) });
      const accepted = listIn(ended.body, "results").filter((result) => numberIn(result, "status") === 200);
      done.push(...accepted.map((result) => textIn(result, "id")));
      if (done.length >= doneBeforeTheKill) enough.resolve(undefined);
    }
  };
  // They end with the connection, when the process is killed.
  for (let worker = 0; worker < workers; worker += 1) work(worker).catch(() => undefined);
  await enough.promise;
  await kill();
  return { added: [...added], done: [...done] };
}

/** The report that ends a job, and writes a key of its name. */
function ending(job: Json): object {
  const id = textIn(job, "id");
  return { id, token: numberIn(job, "token"), done: id, writes: [{ put: { key: id, value: "done" } }] };
}

/** Ends all remaining jobs, also the attempts that were running at the kill. */
export async function readWork(client: Client, notes: Json): Promise<ReadonlyMap<string, Json>> {
  const list = async (name: string, state: string): Promise<readonly Json[]> =>
    listIn((await client.send(name, `GET /queues/work/jobs?state=${state}&limit=1000`)).body, "jobs");
  const missing = (ids: Json, jobs: readonly Json[]): Json =>
    isList(ids) ? ids.filter((id) => !jobs.some((job) => memberOf(job, "result") === id)) : "no notes";

  const doneAtFirst = await list("done at first", "done");
  let open = await list("running", "running");
  const interrupted = open.length;
  for (let round = 1; round === 1 || open.length > 0; round += 1) {
    const end = async (job: Json, at: number) =>
      client.send(`end ${round} ${at}`, "POST /attempts", { attempts: [ending(job)] });
    await Promise.all(open.map(end));
    open = listIn((await client.send(`claim ${round}`, "POST /queues/work/claims", { max: 20 })).body, "jobs");
    // A claim that only one acceptor had stored at the kill can take effect with the first write after it.
    if (open.length === 0) open = await list(`running ${round}`, "running");
  }
  const doneAtLast = await list("done at last", "done");
  const keys = listIn((await client.send("keys", "GET /kv?limit=1000")).body, "keys");
  const once = keys.filter((key) => numberIn(key, "version") === 1).length;
  assert.deepEqual(
    [once, keys.length],
    [doneAtLast.length, doneAtLast.length],
    "each done job has written its key once",
  );
  return new Map<string, Json>([
    ["acknowledged results", { missing: missing(memberOf(notes, "done"), doneAtFirst) }],
    ["acknowledged jobs", { missing: missing(memberOf(notes, "added"), doneAtLast) }],
    ["counts", { doneAtFirst: doneAtFirst.length, interrupted, doneAtLast: doneAtLast.length }],
    ["writes of results", { once, all: keys.length }],
  ]);
}

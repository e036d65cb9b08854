/**
 * Writes and reads what needs semantics 12: the clean-up of a cancelled run, a schedule that cleans up the run that it
 * replaces, and many keys that one command has ended.
 */
import type { Client } from "./client.ts";
import { listIn, memberOf, textIn, type Json } from "./json.ts";
import { claim, longLease, report } from "./requests/jobs.ts";
import { leapDay, sendAndPlan } from "./requests/workflows.ts";

/** The condition reads a step in doubt, so the clean-up runs (J99). */
const saga = (name: string): object => ({
  steps: {
    book: { queue: `${name}-book` },
    cancel: { queue: `${name}-cancel`, onFailure: true, after: ["book"], if: "book.seat" },
  },
});

async function define(client: Client, name: string): Promise<void> {
  for (const queue of [`${name}-book`, `${name}-cancel`]) {
    await client.send(`configure ${queue}`, `PUT /queues/${queue}`, { lease: longLease });
  }
  await client.send(`define ${name}`, `PUT /workflows/${name}`, saga(name));
}

/** @returns the ids of a run whose clean-up waits for a worker, and of a run that was cancelled without it. */
export async function writeCleanUps(client: Client): Promise<Json> {
  await define(client, "trip");
  const start = async (key: string): Promise<string> =>
    textIn((await client.send(`start ${key}`, "POST /workflows/trip/runs", { key })).body, "id");
  const [cleaning, stopped] = [await start("cleaning"), await start("stopped")];
  await client.send("cancel without a choice", `DELETE /runs/${cleaning}`);
  await client.send("cancel with the clean-up", `DELETE /runs/${cleaning}?clean-up=true`);
  await client.send("cancel without the clean-up", `DELETE /runs/${stopped}?clean-up=false`);

  await define(client, "tour");
  const schedule = { ...leapDay, overlap: "replace", cleanUp: true, run: { workflow: "tour" } };
  await sendAndPlan(client, "set a schedule", "PUT /schedules/tour", schedule);
  await client.send("start the schedule", "POST /schedules/tour/start", {});
  await client.send("replace its run", "POST /schedules/tour/start", {});
  return { cleaning, stopped };
}

export async function readCleanUps(client: Client, notes: Json): Promise<void> {
  const cleanUp = async (workflow: string, name: string): Promise<void> => {
    const [attempt] = await claim(client, `claim the clean-up of ${name}`, `${workflow}-cancel`);
    await report(client, `end the clean-up of ${name}`, { ...attempt, done: "released" });
  };
  const [cleaning, stopped] = [`/runs/${textIn(notes, "cleaning")}`, `/runs/${textIn(notes, "stopped")}`];

  await client.send("workflow", "GET /workflows/trip");
  await client.send("run that cleans up", `GET ${cleaning}`);
  await cleanUp("trip", "the first run");
  await client.send("run that has cleaned up", `GET ${cleaning}`);
  await client.send("start with its key", "POST /workflows/trip/runs", { key: "cleaning" });
  await client.send("retry after the clean-up", `POST ${cleaning}/retry`, {});

  await client.send("run without a clean-up", `GET ${stopped}`);
  await client.send("clean up later", `DELETE ${stopped}?clean-up=true`);
  await cleanUp("trip", "the second run");
  await client.send("run that has cleaned up later", `GET ${stopped}`);

  await client.send("schedule", "GET /schedules/tour");
  await client.send("the new run waits", "POST /queues/tour-book/claims", {});
  await cleanUp("tour", "the replaced run");
  await claim(client, "the new run begins", "tour-book");
}

/** More than `singleExpiries`, so the log has the command `expire-keys` (E21). */
const expiringKeys = 12;

export async function writeExpiredKeys(client: Client): Promise<void> {
  const operations = Array.from({ length: expiringKeys }, (_, at) => ({
    put: { key: `code-${at}`, value: "", ttl: 1 },
  }));
  await client.send("put", "PUT /kv/lasting", "1");
  // oxlint-disable-next-line unicorn/no-thenable -- the name of a transaction's branch
  await client.send("put many", "POST /txn", { then: operations });
  await client.until(
    "GET /kv?prefix=code-",
    (body) => memberOf(body, "keys") !== null && listIn(body, "keys").length === 0,
  );
}

export async function readExpiredKeys(client: Client): Promise<void> {
  await client.send("list", "GET /kv");
  await client.send("list before the end", "GET /kv?prefix=code-&revision=3");
  await client.send("write again", "PUT /kv/code-0", "new");
}

/**
 * Writes and reads what needs semantics 11: a run whose step is undone, a key that expires at an instant, a dead
 * follow-up job, and the outcomes of a batch, which share a row.
 */
import type { Client } from "./client.ts";
import { listIn, numberIn, textIn, type Json } from "./json.ts";
import { add, claim, longLease, report } from "./requests/jobs.ts";

const dayMs = 86_400_000;

/** The reader repeats these requests. */
async function sendIdempotent(client: Client, expires: number, suffix = ""): Promise<void> {
  const operations = ["a", "b", "c"].map((key) => ({ put: { key, value: key } }));
  await client.send(`batch${suffix}`, "POST /batch", { operations }, { "idempotency-key": "batch" });
  await client.send(`put with expires${suffix}`, `PUT /kv/bid?expires=${expires}`, "7", { "idempotency-key": "bid" });
}

/** @returns the id of the run, and the instant at which the key expires. */
export async function writeUndo(client: Client): Promise<Json> {
  const expires = Date.now() + dayMs;
  await sendIdempotent(client, expires);
  for (const queue of ["book", "pay", "cancel", "mail"]) {
    await client.send(`configure ${queue}`, `PUT /queues/${queue}`, { lease: longLease });
  }

  await add(client, "take a key", "mail", { key: "receipt", data: "first" });
  const steps = {
    book: { queue: "book" },
    pay: { queue: "pay", after: ["book"] },
    // The recordings of 0.15.0 have `undo: "book"` instead.
    cancel: { queue: "cancel", onFailure: true, after: ["book"] },
  };
  await client.send("define", "PUT /workflows/trip", { steps });
  const { body } = await client.send("start", "POST /workflows/trip/runs", {});

  const [booking] = await claim(client, "claim the booking", "book");
  const jobs = [{ queue: "mail", key: "receipt", data: "second" }];
  await report(client, "book, and follow up with the taken key", { ...booking, done: null, jobs });
  const [payment] = await claim(client, "claim the payment", "pay");
  await report(client, "fail to pay", { ...payment, failed: { message: "declined", retry: false } });
  const [cancellation] = await claim(client, "claim the cancellation", "cancel");
  await report(client, "undo the booking", { ...cancellation, done: "cancelled" });
  return { run: textIn(body, "id"), expires };
}

export async function readUndo(client: Client, notes: Json): Promise<void> {
  const expires = numberIn(notes, "expires");
  const keys = listIn((await client.send("list", "GET /kv")).body, "keys");
  const keepsInstant = keys.some((key) => numberIn(key, "expires") === expires);
  client.keep("the instant", { status: 200, headers: {}, body: { keepsInstant } });
  await sendIdempotent(client, expires, " again");
  await client.send("put with a past instant", "PUT /kv/bid?expires=1700000000000", "8");

  await client.send("dead follow-up job", "GET /queues/mail/jobs?state=dead");

  const run = `/runs/${textIn(notes, "run")}`;
  await client.send("workflow", "GET /workflows/trip");
  const endedAt = numberIn((await client.send("failed run", `GET ${run}`)).body, "endedAt");
  await client.send("retry that would keep the undone step", `POST ${run}/retry`, {});
  await client.send("retry of another end", `POST ${run}/retry`, { from: "book", ifEndedAt: endedAt - 1 });
  await client.send("retry from the undone step", `POST ${run}/retry`, { from: "book", ifEndedAt: endedAt });
}

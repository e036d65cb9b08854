/** Starts each kind of wait, and prints when its connections shall be cut. Each wait must then end as it would have. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { synod } from "./client.ts";

/** The duration of one request of `run.ended()`, in seconds. */
const wait = 30;
/** Longer than the client's timeout of 15 s. A retry that asked for the whole wait again would miss its deadline. */
const cutAfterMs = 17_000;
const ttl = 600;

async function first<Item>(items: AsyncIterable<Item>, matches: (item: Item) => boolean): Promise<void> {
  for await (const item of items) if (matches(item)) return;
  assert.fail("a stream has ended");
}

const lock = await synod.lock("deploy", { ttl });
// `once` waits for this lock, as if another process were doing the work.
const refreshing = await synod.lock("report:once", { ttl });
const seat = await synod.stand("primary", { value: "ada", ttl });
await synod.workflow("order").put({ paid: { event: "paid" } });
const run = await synod.workflow("order").start({});
const job = await synod.enqueue("mail", "hello", { delay: 600 });
const worker = synod.work("mail", async () => "sent");

const expiring = [
  assert.rejects(synod.lock("deploy", { wait }), { code: "lock-held" }),
  assert.rejects(synod.stand("primary", { value: "eve", wait }), { code: "not-elected" }),
  synod.decision("colour", { wait }).then((value) => assert.equal(value, null)),
  synod.job(job.id, { wait }).then(({ state }) => assert.equal(state, "waiting")),
  run.get({ wait }).then(({ state }) => assert.equal(state, "running")),
];
const lasting = [
  synod.lock("deploy", { ttl, wait: 600 }),
  synod.stand("primary", { value: "bob", ttl }),
  synod.decision("colour", { wait: 600 }).then((value) => assert.equal(value?.text(), "blue")),
  synod.job(job.id, { wait: 600 }).then(({ result }) => assert.equal(result, "sent")),
  run.ended().then(({ state }) => assert.equal(state, "done")),
  synod.once("report", { ttl, lockTtl: ttl }, async () => "made").then((result) => assert.equal(result, "made")),
  first(synod.watch({ key: "colour" }), ({ type }) => type === "put"),
  first(synod.leader("primary"), (leader) => leader?.text() === "bob"),
  first(synod.service("web").changes(), (instances) => instances.length === 1),
];

await sleep(cutAfterMs);
console.log("cut now");
await Promise.all(expiring);
// A request of `run.ended()` that was repeated in full would fail in this time.
await sleep(cutAfterMs);
while (!existsSync("reloaded")) await sleep(100);

await lock.release();
await refreshing.release();
await seat.release();
await synod.decide("colour", "blue");
await synod.promoteJob(job.id);
await run.send("paid");
await synod.put("colour", "blue");
await synod.register("web", { instance: "web-1", address: "127.0.0.1", port: 8080, ttl });
await Promise.all(lasting);
await worker.stop();
synod.close();

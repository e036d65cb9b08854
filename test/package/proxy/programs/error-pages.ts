/** Single error pages fail no call. After an outage of the edge, watches and waiters soon work again. */
import assert from "node:assert/strict";
import { synod } from "./client.ts";
import { cue, timed } from "./cues.ts";

const calls = {
  put: async () => synod.put("stock", "1"),
  get: async () => synod.get("stock"),
  decide: async () => synod.decide("ride", "ada"),
  lock: async () => synod.lock("order", { ttl: 600 }),
  enqueue: async () => synod.enqueue("letters", "hello"),
  lookup: async () => synod.service("web").instances(),
  time: async () => synod.now(),
};
for (const [name, call] of Object.entries(calls)) {
  await cue(`page-before-${name}`);
  await call();
}

const lock = await synod.lock("deploy", { ttl: 600 });
const changes = synod.watch({ key: "colour" });
await changes.ready;
const worked = new Promise((resolve) => synod.work("mail", async () => resolve(undefined)));
const waits = [
  changes.next(),
  synod.lock("deploy", { wait: 600 }),
  synod.decision("colour", { wait: 600 }).then((value) => assert.equal(value?.text(), "blue")),
  worked,
];

await cue("outage");
const awaited = [
  synod.put("colour", "blue"),
  lock.release(),
  synod.decide("colour", "blue"),
  synod.enqueue("mail", ""),
];
await timed("the waits", 15, Promise.all([...waits, ...awaited]));
synod.close();

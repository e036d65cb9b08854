/** Holds 500 locks at once, and then lets 300 calls wait. A lock from before must stay held. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { Lock, LockOptions } from "../../../../src/client/index.ts";
import { synod } from "./client.ts";

async function withLock(name: string, options: LockOptions, work: (lock: Lock) => Promise<void>): Promise<void> {
  await using lock = await synod.lock(name, options);
  await work(lock);
}

const names = Array.from({ length: 500 }, (_, at) => `order-${at}`);
/** Synod writes for each waiter, so hundreds would test the machine's speed. */
const contended = names.slice(-30);
/** A watch stays open too, but costs Synod little. */
const watches = 270;
const earlierTtl = 30;

/** A release that times out delays its waiter by the ttl. */
const ttlOf = (name: string): number => (contended.includes(name) ? 60 : 900);

const earlier = await synod.lock("earlier", { ttl: earlierTtl });

const held: Lock[] = [];
let finishWork = (): void => undefined;
const work = new Promise<void>((resolve) => (finishWork = resolve));
const holders = names.map(async (name) =>
  withLock(name, { ttl: ttlOf(name) }, async (lock) => {
    held.push(lock);
    await work;
    lock.signal.throwIfAborted();
  }),
);
while (held.length < names.length) await sleep(100);

await synod.put("colour", "blue");
for (let opened = 0; opened < watches; opened += 1) {
  const changes = synod.watch({ key: "colour" }, { initial: true })[Symbol.asyncIterator]();
  await changes.next();
  // Waits until the client is closed.
  changes.next().catch(() => undefined);
}
const waiters = contended.map(async (name) => withLock(name, { ttl: 60, wait: 600 }, async () => undefined));
// Without a renewal, the earlier lock would expire in this time.
await sleep(earlierTtl * 1000);
earlier.signal.throwIfAborted();
finishWork();
await Promise.all([...holders, ...waiters]);

earlier.signal.throwIfAborted();
assert.equal((await synod.lockInfo("earlier")).holder?.token, earlier.token);
synod.close();

/**
 * A lock, a watch and a put survive a fault of their connections. The times are generous, for a busy machine. But Node
 * itself needs at least a minute to leave a dead connection.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { synod } from "./client.ts";
import { cue, timed } from "./cues.ts";

const lock = await synod.lock("deploy", { ttl: 45 });
const changes = synod.watch({ key: "colour" });
await changes.ready;
const { deadline } = lock;

await cue("fault");
await timed("the put", 30, synod.put("colour", "blue"));
await timed("the watch", 30, changes.next());
while (lock.deadline < deadline + 5_000 && !lock.signal.aborted) await sleep(100);

lock.signal.throwIfAborted();
assert.equal((await synod.lockInfo("deploy")).holder?.token, lock.token);
synod.close();

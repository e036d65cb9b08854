/** Keeps a lock and a watch on a bad line, and moves a large value if `VALUE_BYTES` is set. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { synod } from "./client.ts";
import { cue } from "./cues.ts";

const size = Number(process.env["VALUE_BYTES"] ?? 1);
// Random digits, so that the download cannot be compressed away.
const value = Array.from({ length: size }, () => Math.floor(Math.random() * 36).toString(36)).join("");

const changes = synod.watch({ key: "colour" });
await changes.ready;
const lock = await synod.lock("deploy", { ttl: Number(process.env["TTL"] ?? 15) });

await cue("slow");
const over = sleep(20_000);
await synod.put("large", value);
assert.equal((await synod.get("large"))?.text(), value);
await synod.put("colour", "blue");
await changes.next();
await over;

lock.signal.throwIfAborted();
await lock.release();
await cue("done");
synod.close();

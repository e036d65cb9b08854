/** A default lock survives the death of a connection on which the program itself has sent much to Synod's host. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { synod } from "./client.ts";
import { cue } from "./cues.ts";

/** Longer than the lock's default ttl. */
const afterFaultMs = 17_000;

const lock = await synod.lock("deploy");

// Node closes an idle connection after 4 s, and the first renewal follows after 5 s.
if (process.env["NEW_CONNECTION"] !== undefined) await sleep(4_300);

// No request of the library is open meanwhile.
const headers = { authorization: `Bearer ${process.env["SYNOD_TOKEN"]}` };
const upload = await fetch(`${process.env["SYNOD_URL"]}/kv/photo`, {
  method: "PUT",
  headers,
  body: "x".repeat(300_000),
});
assert.equal(upload.status, 201, await upload.text());

// The program's next request keeps the connection in use, and gets no response.
await cue("fault");
const stop = new AbortController();
fetch(`${process.env["SYNOD_URL"]}/kv/photo`, { headers, signal: stop.signal }).catch(() => undefined);
await sleep(afterFaultMs);

lock.signal.throwIfAborted();
assert.equal((await synod.lockInfo("deploy")).holder?.token, lock.token);
stop.abort();
synod.close();

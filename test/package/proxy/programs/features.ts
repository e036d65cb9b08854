/** Does the three main jobs, and sends what nginx would refuse or change by default. */
import assert from "node:assert/strict";
import { limits } from "../../../../src/support/limits.ts";
import { synod } from "./client.ts";

await synod.decide("ride", "ada");
assert.equal((await synod.decide("ride", "bob")).text(), "ada");

await synod.register("web", { instance: "web-1", address: "127.0.0.1", port: 8080, ttl: 600 });
assert.equal((await synod.service("web").pick()).port, 8080);

const before = Date.now();
const { earliest, latest } = await synod.now();
assert.ok(earliest <= Date.now());
assert.ok(latest >= before);

const clock = await synod.clock();
await clock.waitUntilAfter(before);
clock.close();

const largest = "x".repeat(limits.requests.valueBytes);
const lock = await synod.lock("deploy", { ttl: 600 });
await lock.put("large", largest);
await lock.release();
assert.equal((await synod.get("large"))?.text().length, largest.length);
synod.close();

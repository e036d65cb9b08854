/** With default settings, all that a process holds survives a fault of its connections, and its calls soon work again. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { synod } from "./client.ts";
import { cue, timed } from "./cues.ts";

/** Longer than the default ttl of everything that is held. */
const afterFaultMs = 40_000;
const lockCount = Number(process.env["LOCKS"] ?? 10);

// Calls that begin together get a connection each, and those that wait keep it open.
const watches = Array.from({ length: 4 }, () => synod.watch({ key: "colour" }));
await Promise.all(watches.map(async (watch) => watch.ready));

const states: string[] = [];
const instance = { instance: "web-1", address: "127.0.0.1", port: 8080 };
await synod.register("web", { ...instance, onState: (state) => void states.push(state) });
const seat = await synod.stand("primary", { value: "ada" });

let finishJob = (): void => undefined;
const job = await synod.enqueue("mail", "hello");
await new Promise<void>((started) => {
  synod.work("mail", async ({ attempt }) => {
    started();
    await new Promise<void>((resolve) => (finishJob = resolve));
    return attempt;
  });
});

// The renewals are spread over their period, so the fault meets one that is just due.
const held = [seat.signal];
for (let taken = 0; taken < lockCount; taken += 1) {
  held.push((await synod.lock(`order-${taken}`)).signal);
  await sleep(5_000 / lockCount);
}

await cue("fault");
const over = sleep(afterFaultMs);
await Promise.all([
  timed("the put", 10, synod.put("colour", "blue")),
  timed("the proposal", 10, synod.decide("ride", "ada")),
  timed("the watches", 25, Promise.all(watches.map(async (watch) => watch.next()))),
]);
await over;

assert.deepEqual({ lost: held.filter(({ aborted }) => aborted).length, states }, { lost: 0, states: [] });
assert.equal((await synod.service("web").instances()).length, 1);
finishJob();
const { state, result } = await synod.job(job.id, { wait: 30 });
assert.deepEqual({ state, attempt: result }, { state: "done", attempt: 1 });
synod.close();

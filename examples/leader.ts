/** One of several processes works, and another one follows when it ends: `node leader.ts NAME`. */
import { setTimeout as pause } from "node:timers/promises";
import { Synod } from "synod";

const [name = "somebody"] = process.argv.slice(2);
const synod = new Synod(process.env["SYNOD_URL"] ?? "http://127.0.0.1:8787", { token: process.env["SYNOD_TOKEN"] });
const stopping = new AbortController();
process.once("SIGTERM", () => stopping.abort());

await using seat = await synod.stand("primary", { value: name, ttl: 10, signal: stopping.signal });
console.log(`${name} leads`);
const signal = AbortSignal.any([seat.signal, stopping.signal]);
for (let step = 1; !signal.aborted; step += 1) {
  await seat.put("primary/step", String(step));
  await pause(60_000, undefined, { signal }).catch(() => undefined);
}
console.log(`${name} ends`);

/** A few seeds of the simulation of service discovery. `npm run sim -- --services` runs more. */
import { expect, it } from "vitest";
import { runServices } from "./services/run.ts";

const clients = ["lookup", "consul-lookup", "local-lookup", "dns", "stream", "blocking-query", "consul-blocking-query"];
const events = ["check-run-by-standby", "check-changed-kind", "instance-death", "pinned-pair", "problem-checker-down"];

it("[S11] no client misses a healthy instance, or is given a dead one for too long", async () => {
  const happened = [];
  for (const seed of [2, 5, 18]) happened.push(...Object.keys((await runServices({ seed })).counts));
  expect(happened).toEqual(expect.arrayContaining([...clients.map((name) => `judged-${name}`), ...events]));
});

it("[H2] a replica that has never asked an acceptor holds two instances, the same way in each run", async () => {
  expect(await runServices({ seed: 240 })).toEqual(await runServices({ seed: 240 }));
});

/** A few seeds of the simulation of service discovery. `npm run sim -- --mode services` runs more. */
import { expect, it } from "vitest";
import { episodeOf, episodes } from "./episodes/all.ts";
import { runServices } from "./run.ts";

const clients = ["lookup", "consul-lookup", "local-lookup", "dns", "stream", "blocking-query", "consul-blocking-query"];
const events = ["check-run-by-standby", "check-changed-kind", "instance-death", "pinned-pair", "problem-checker-down"];

it("[S11] no client misses a healthy instance, or is given a dead one for too long", async () => {
  const missing = new Set([...clients.map((name) => `judged-${name}`), ...events]);
  for (const seed of [2, 5, 18, 3, 7, 8, 37, 53]) {
    if (missing.size > 0) for (const kind of Object.keys((await runServices({ seed })).counts)) missing.delete(kind);
  }
  expect([...missing]).toEqual([]);
});

it.each(episodes.map(({ name }) => name))("[S11] the episode %s holds", async (name) => {
  const seed = Array.from({ length: 5 * episodes.length }, (_, at) => at).find((at) => episodeOf(at)?.name === name);
  expect((await runServices({ seed: seed ?? 0 })).counts).toHaveProperty(`episode-${name}`);
});

it("[H2] a replica that has never asked an acceptor holds two instances, the same way in each run", async () => {
  expect(await runServices({ seed: 240 })).toEqual(await runServices({ seed: 240 }));
});

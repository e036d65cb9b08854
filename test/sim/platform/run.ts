/**
 * One simulated run with Cloudflare's behaviour: `npm run sim -- --mode platform`. First, episodes with one fault each check exact
 * times. Then a second cluster has a few clients of the public API, and all faults at once. A run fails if it has not
 * exercised each fault.
 */
import type { RunOptions, RunResult } from "../run-options.ts";
import { World } from "../world.ts";
import { failedLockInOutage } from "./clean-up-episode.ts";
import { readAfterPause, renewalAfterPause } from "./clock-episodes.ts";
import {
  deathWhileIdle,
  deathWhileServing,
  deathWithoutAlarms,
  drawHolder,
  outage,
  outages,
  type Holder,
} from "./lease-episodes.ts";
import { disturbances, fleet, removalBehindRenewal } from "./renewal-episodes.ts";
import { Stage } from "./stage.ts";

/** What must have happened in every run. */
const required = [
  "alarm-late",
  "alarm-failed",
  "alarm-given-up",
  "replica-restart",
  "object-hung",
  "clock-clamped",
  "death-while-serving",
  "death-while-idle",
  "death-without-alarms",
  "outage-survived",
  "stamp-checked",
  "age-checked",
  "wait-until-ended",
  "clean-up-checked",
  "renewal-waited",
];

/** @param mixed runs the second cluster. @throws {Error} naming the broken rule. */
export async function simulatePlatform(options: RunOptions, mixed: () => Promise<RunResult>): Promise<RunResult> {
  const world = new World(options.seed, options.trace ?? null);
  const stage = new Stage(world);
  await playEpisodes(stage);
  const second = await mixed();
  const counts = { ...second.counts };
  for (const [kind, count] of Object.entries(world.counts)) counts[kind] = (counts[kind] ?? 0) + count;
  const missing = required.filter((kind) => counts[kind] === undefined);
  if (missing.length > 0) throw new Error(`the run has not exercised ${missing.join(", ")}`);
  return {
    ...second,
    traceHash: `${world.traceHash}${second.traceHash}`,
    events: stage.events + second.events,
    simulatedMs: world.now - world.began + second.simulatedMs,
    counts,
    slots: stage.chosen.slots + second.slots,
  };
}

async function playEpisodes(stage: Stage): Promise<void> {
  const { world } = stage;
  const lateMs = (): number => world.pick([2_000, 10_000, 60_000]);
  const episodes = [
    async () =>
      deathWhileServing(stage, drawHolder(stage), lateMs(), world.pick(["reads", "local reads", "a watch"] as const)),
    async () => deathWhileIdle(stage, drawHolder(stage), lateMs()),
    // With a shorter ttl, the timer of each barrier reaches the next checkpoint, so the lease can end without an alarm.
    async () => deathWithoutAlarms(stage, drawHolder(stage, [21, 40]), world.chance(0.5)),
    async () => anyOutage(stage, drawHolder(stage)),
    async () => pauses(stage),
    async () => failedLockInOutage(stage, world.between(45_000, 60_000)),
  ];
  while (episodes.length > 0) {
    const [play] = episodes.splice(Math.floor(world.between(0, episodes.length)), 1);
    await play?.();
    // Late alarms of this episode ring, and its requests end.
    await stage.pass(65_000);
  }
  await removalBehindRenewal(stage);
  await fleet(stage, world.pick(Object.keys(disturbances) as (keyof typeof disturbances)[]));
}

/** Outages that end near the end of the ttl are the hardest. */
async function anyOutage(stage: Stage, holder: Holder): Promise<void> {
  const { world } = stage;
  const ttlMs = holder.ttl * 1000;
  const forMs = world.pick([
    world.between(0.1, 0.7) * ttlMs,
    world.between(0.7, 1.3) * ttlMs,
    world.between(1.3, 8) * ttlMs,
  ]);
  const kind = world.pick(Object.keys(outages) as (keyof typeof outages)[]);
  await outage(stage, holder, { outage: kind, fromMs: world.between(0, ttlMs), forMs });
}

/** Chance decides whether a request is handled before the overdue timers. The episodes repeat until one was. */
async function pauses(stage: Stage): Promise<void> {
  const { world } = stage;
  for (const play of [renewalAfterPause, readAfterPause]) {
    const before = world.counts["clock-clamped"];
    for (let left = 20; left > 0 && world.counts["clock-clamped"] === before; left -= 1)
      await play(stage, world.between(1_000, 12_000));
  }
}

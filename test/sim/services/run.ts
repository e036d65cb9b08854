/**
 * One run of service discovery from one seed. Instances follow their scripts during faults, and `Truth` checks every
 * answer. The run lasts until all time limits of SPEC S11 have passed. Two of five seeds play an episode instead.
 */
import { violated } from "../violated.ts";
import { digestAtOnce, drawUuids } from "../../support/gateway/http.ts";
import type { RunOptions, RunResult } from "../run-options.ts";
import { World } from "../world.ts";
import type { Targets } from "./checker-node.ts";
import { Deployment } from "./deployment.ts";
import { episodeOf, episodes } from "./episodes/all.ts";
import { Stage, type Episode } from "./episodes/stage.ts";
import { Observers } from "./observers.ts";
import { planProblems } from "./problems.ts";
import { Scripts } from "./scripts.ts";
import { Truth } from "./truth.ts";

const regions = ["wnam", "enam", "weur", "eeur", "oc"] as const;
/** Longer than all problems, scripts and limits together. */
const longestMs = 600_000;

/** @throws {Error} naming the broken rule. */
export async function runServices({
  seed,
  trace,
  only,
}: Pick<RunOptions, "seed" | "trace" | "only">): Promise<RunResult> {
  const putBack = [digestAtOnce(), drawUuids(seed)];
  try {
    const world = new World(seed, trace ?? null);
    const episode = only === undefined ? episodeOf(seed) : (episodes.find(({ name }) => name === only) ?? null);
    return await (episode === null ? simulate(world, seed) : play(world, episode));
  } finally {
    for (const one of putBack) one();
  }
}

async function simulate(world: World, seed: number): Promise<RunResult> {
  const targets: Targets = (host) => scripts.instances.find(({ setup }) => setup.address === host)?.state ?? "refuses";
  const deployment = new Deployment(world, regions.slice(0, world.chance(0.9) ? 3 : 5), targets);
  const ttlMs = world.pick([9_000, 15_000, 30_000]);
  const problems = planProblems(deployment, seed, ttlMs);
  const truth = new Truth(world, problems);
  const scripts = new Scripts(deployment, truth, ttlMs);
  const observers = new Observers(deployment, truth);
  scripts.start(problems);
  observers.start();

  let events = 0;
  while (!scripts.areDone || world.now <= truth.settledAt) {
    events += await world.run(1_000);
    observers.judgeViews();
    if (world.now - world.began > longestMs) violated("S11", "the requests of a healthy instance are refused for ever");
  }
  const last = { isAnswered: false };
  deployment.spawn(async () => (last.isAnswered = await observers.lookUpAll()));
  events += await world.run(3_000);
  if (!last.isAnswered) violated("liveness", "lookups fail after all problems have ended");
  return resultOf(deployment, events);
}

async function play(world: World, episode: Episode): Promise<RunResult> {
  const stage = new Stage(world, regions.slice(0, world.chance(0.9) ? 3 : 5));
  world.count(`episode-${episode.name}`);
  return resultOf(stage.deployment, await stage.play(episode));
}

function resultOf(deployment: Deployment, events: number): RunResult {
  const { world } = deployment;
  const { traceHash, counts } = world;
  const slots = Math.max(...deployment.sites.map(({ replica }) => replica.store.appliedSlot));
  return { traceHash, events, simulatedMs: world.now - world.began, counts, slots, ...deployment.requests };
}

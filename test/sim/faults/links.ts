/** Network faults: links cut in one or both directions, isolated regions and slow regions. */
import type { Cluster } from "../cluster.ts";
import type { CutScope } from "../network.ts";
import { anyRegion, type Fault } from "./fault.ts";

const scopes: readonly CutScope[] = ["all", "objects"];

/** Picks a kind of cut and its scope with one random number. */
const pickWithScope = <Kind>({ world }: Cluster, kinds: readonly Kind[]): readonly [Kind, CutScope] =>
  world.pick(kinds.flatMap((kind) => scopes.map((scope) => [kind, scope] as const)));

/** A deaf region receives nothing, and a mute one sends nothing. */
export const isolations = ["deaf", "mute", "both"] as const;
export type Isolation = (typeof isolations)[number];

export function cutOff({ network, regions }: Cluster, region: string, how: Isolation, scope: CutScope): void {
  for (const other of regions.filter((name) => name !== region)) {
    if (how !== "mute") network.cut(other, region, scope);
    if (how !== "deaf") network.cut(region, other, scope);
  }
}

export const cutLink: Fault = {
  name: "cut-link",
  weight: 3,
  inject(cluster) {
    const { network } = cluster;
    const from = anyRegion(cluster);
    const to = anyRegion(cluster);
    const [directions, scope] = pickWithScope(cluster, ["both", "one"] as const);
    network.cut(from, to, scope);
    if (directions === "both") network.cut(to, from, scope);
  },
};

/** Cuts a region's incoming links, outgoing links or both. Its replica may still act as the leader. */
export const isolate: Fault = {
  name: "isolate",
  weight: 1,
  inject(cluster) {
    cutOff(cluster, anyRegion(cluster), ...pickWithScope(cluster, isolations));
  },
};

export const healLinks: Fault = {
  name: "heal-links",
  weight: 2,
  inject({ network }) {
    network.heal();
  },
};

export const slowRegion: Fault = {
  name: "slow-region",
  weight: 1,
  inject(cluster) {
    cluster.network.slow(anyRegion(cluster), cluster.world.pick([3, 10, 40]));
  },
};

/** The leader's region is slow for long enough to hand over (L23). */
export const slowLeader: Fault = {
  name: "slow-leader",
  weight: 3,
  inject(cluster) {
    const { world, network } = cluster;
    const region = cluster.voter(anyRegion(cluster)).storage.subjectState("log").promised?.proposer;
    if (region === undefined || network.isLagging) return;
    network.lag(region, world.pick([450, 700, 1_000]));
    world.after(world.between(2_000, 5_000), () => network.lag(region, 0));
  },
};

/** Most or all regions are slow at once, so that no choice of a leader or of acceptors avoids the delay. */
import type { Cluster } from "../cluster.ts";
import { slowCommits } from "./disks.ts";
import { variantOf, type Fault } from "./fault.ts";

/** The round trips among these regions take `ms` longer, and those to other regions half of that. 0 ends the fault. */
export function slowRoundTrips({ network }: Cluster, regions: readonly string[], ms: number): void {
  for (const region of regions) network.lag(region, ms / 2);
}

export const slowMajority: Fault = {
  name: "slow-majority",
  weight: 1,
  inject(cluster) {
    const { world, regions } = cluster;
    const spared = world.pick([null, world.pick(regions)]);
    const slowRegions = regions.filter((region) => region !== spared);
    const slowObjects = cluster.objects.filter(({ region }) => region !== spared);

    const variant = variantOf(cluster, ["commits", "round-trips"]);
    const delayBy = (ms: number): void =>
      variant === "commits" ? slowCommits(slowObjects, ms) : slowRoundTrips(cluster, slowRegions, ms);

    world.count("slow-majority", variant);
    // The longest delay exceeds the timeout of a call, so answers arrive after their callers have given up.
    delayBy(world.pick([400, 1_000, 1_500, 2_500]));
    world.after(world.between(2_000, 6_000), () => delayBy(0));
  },
};

/** Stores that are near their quota or beyond it. They free space early, and refuse writes (O3-O5). */
import { limits } from "../../../src/support/limits.ts";
import { anyRegion, variantOf, type Fault } from "./fault.ts";

export const fullStore: Fault = {
  name: "full-store",
  weight: 1,
  inject(cluster) {
    const { world } = cluster;
    const state = variantOf(cluster, ["near", "exceeded"]);
    // The databases of a namespace differ in size, so one of them can reach the quota alone.
    const replicas = world.chance(0.5) ? [...cluster.replicas.values()] : [cluster.replica(anyRegion(cluster))];
    world.count(`quota-${state}`);
    cluster.firstFullAt[state] = Math.min(cluster.firstFullAt[state], world.now);
    for (const replica of replicas) replica.extraBytes = limits.store.defaultQuotaBytes * (state === "near" ? 0.9 : 1);
    world.after(world.between(500, state === "near" ? 10_000 : 3_000), () => {
      for (const replica of replicas) replica.extraBytes = 0;
    });
  },
};

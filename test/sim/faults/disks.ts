/** Disk faults: commits are slow, or some of an object's transactions fail midway and are rolled back. */
import type { Cluster } from "../cluster.ts";
import { anyRegion, type Fault } from "./fault.ts";

/** Each commit of these objects takes `ms` from now on. 0 ends the fault. */
export function slowCommits(objects: Cluster["objects"], ms: number): void {
  for (const { disk } of objects) disk.commitMs = ms;
}

export const failingDisk: Fault = {
  name: "failing-disk",
  weight: 1,
  inject(cluster) {
    const { world } = cluster;
    const region = anyRegion(cluster);
    const { disk } = world.pick([cluster.acceptor(region), cluster.replica(region)]);
    disk.failChance = world.pick([0.02, 0.2]);
    world.after(world.between(500, 4_000), () => {
      disk.failChance = 0;
    });
  },
};

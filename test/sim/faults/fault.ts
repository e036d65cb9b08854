/** The interface of a fault, which is injected at random times during the fault phase. */
import type { Cluster } from "../cluster.ts";

export interface Fault {
  /** The seed enables faults by this name (`swarm.ts`). Their counters can have other names. */
  readonly name: string;
  /** The frequency relative to the other faults. */
  readonly weight: number;
  inject(cluster: Cluster): void;
}

export const anyRegion = ({ world, regions }: Cluster): string => world.pick(regions);

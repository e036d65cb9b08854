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

/** The variant of a fault that the swarm asks for, or else a random one. */
export function variantOf<const Variant extends string>(
  { world, swarm }: Cluster,
  variants: readonly Variant[],
): Variant {
  return variants.find((variant) => variant === swarm.variant) ?? world.pick(variants);
}

/** Version skew: some objects and gateways run the next version, whose messages the others do not understand. */
import type { Cluster } from "../cluster.ts";
import { anyRegion, type Fault } from "./fault.ts";

export const versionSkew: Fault = {
  name: "version-skew",
  weight: 1,
  inject(cluster) {
    const { world } = cluster;
    const region = anyRegion(cluster);
    const node = world.pick([cluster.acceptor(region), cluster.replica(region), cluster.gateway(region)]);
    if (node.wireVersion.next) return;
    world.count("version-skew", region);
    node.wireVersion.next = true;
    world.after(world.between(200, 4_000), () => {
      node.wireVersion.next = false;
    });
  },
};

/** Some regions begin with acceptors of 0.4.0. Until the faults end, regions are upgraded and rolled back. */
export function mixAcceptorVersions(cluster: Cluster): void {
  const { world, regions, network } = cluster;
  for (const region of regions) cluster.acceptor(region).runs040 = world.chance(0.5);
  const deploy = (): void => {
    if (network.isCalm) return;
    const region = anyRegion(cluster);
    cluster.deployAcceptors(region, cluster.acceptor(region).runs040 ? "upgrade" : "rollback");
    world.after(world.between(500, 6_000), deploy);
  };
  world.after(world.between(2_000, 8_000), deploy);
}

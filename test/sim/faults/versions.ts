/** Version skew: some objects and gateways run the next version, whose messages the others do not understand. */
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

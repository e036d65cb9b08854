/**
 * Storage faults: an object's rows are lost, restored from an old backup or replaced by another object's rows. This is
 * harmless for a minority of the replicas (L5). An acceptor must detect it and never vote again (F1, F2, F5). The fault
 * therefore affects at most a minority of the acceptors, and only after initialization.
 */
import type { Cluster } from "../cluster.ts";
import type { AcceptorNode } from "../nodes/acceptor-node.ts";
import type { ReplicaNode } from "../nodes/replica-node.ts";
import { variantOf, type Fault } from "./fault.ts";

function dataLossReplica(cluster: Cluster): ReplicaNode | null {
  const replica = cluster.replica(cluster.world.pick(cluster.dataLossRegions));
  return replica.up ? replica : null;
}

export const replicaAmnesia: Fault = {
  name: "replica-amnesia",
  weight: 1,
  inject(cluster) {
    const replica = dataLossReplica(cluster);
    if (replica === null) return;
    const { world } = cluster;
    switch (variantOf(cluster, ["empty", "restore", "copy"])) {
      case "empty":
        return replica.wipe();
      case "restore":
        replica.backUp();
        return world.after(world.between(500, 5_000), () => {
          if (replica.up) replica.restore();
        });
      case "copy": {
        const others = cluster.regions.filter((region) => region !== replica.region);
        return replica.becomeCopyOf(cluster.replica(world.pick(others)));
      }
    }
  },
};

/** Whether a majority stays intact if one more acceptor loses its rows. */
function mayForget(cluster: Cluster): boolean {
  const forgetful = [...cluster.acceptors.values()].filter((acceptor) => acceptor.amnesia !== null);
  return forgetful.length < Math.floor((cluster.regions.length - 1) / 2);
}

const isWhole = (acceptor: AcceptorNode): boolean =>
  acceptor.up && acceptor.amnesia === null && acceptor.storage.storedIdentity?.open === true;

/**
 * Restores the backup once the acceptor is up and has voted again. Before that, the backup equals the current state.
 */
function restoreSoon(cluster: Cluster, acceptor: AcceptorNode, tries: number): void {
  // The regions that stay broken were chosen without this loss, which would leave no majority.
  if (cluster.brokenRegions.length > 0) return;
  if (!mayForget(cluster) || acceptor.amnesia !== null) return;
  if (isWhole(acceptor) && acceptor.hasOldBackup) acceptor.restore();
  else if (tries > 0) cluster.world.after(500, () => restoreSoon(cluster, acceptor, tries - 1));
}

export const acceptorAmnesia: Fault = {
  name: "acceptor-amnesia",
  weight: 3,
  inject(cluster) {
    const { world } = cluster;
    const whole = [...cluster.acceptors.values()].filter(isWhole);
    if (!mayForget(cluster) || whole.length === 0) return;
    const acceptor = world.pick(whole);
    const others = whole.filter((other) => other !== acceptor);
    switch (variantOf(cluster, ["empty", "restore", "copy"])) {
      case "empty":
        return acceptor.empty();
      case "restore":
        acceptor.backUp();
        return world.after(world.between(500, 5_000), () => restoreSoon(cluster, acceptor, 10));
      case "copy":
        return others.length === 0 ? undefined : acceptor.becomeCopyOf(world.pick(others));
    }
  },
};

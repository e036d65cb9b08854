/** A minority of the regions stays broken after the other faults have ended. The gateways of those regions still work. */
import type { Cluster } from "../cluster.ts";
import { useFullMessagePages } from "../small-pages.ts";
import { cutOff, isolations } from "./links.ts";

/** The name by which a seed enables this fault. */
export const brokenMinority = "broken-minority";

/** Longer than the simulated history, so that a replica then needs a snapshot. */
const absenceMs = 4_000;

/** Each function breaks one region, and returns the repair. */
const breakages = {
  "cut-off"(cluster, region) {
    cutOff(cluster, region, cluster.world.pick(isolations), "objects");
    return () => cluster.network.heal();
  },
  down(cluster, region) {
    cluster.setUp(region, false);
    return () => cluster.setUp(region, true);
  },
  hung(cluster, region) {
    const objects = [cluster.acceptor(region), cluster.replica(region)];
    for (const { hang } of objects) hang.begin();
    return () => objects.forEach(({ hang }) => hang.end());
  },
  /** The replica pauses for longer after each failed snapshot (L35). */
  paused(cluster, region) {
    const replica = cluster.replica(region);
    replica.setUp(false);
    cluster.world.after(absenceMs, () => replica.setUp(true));
    replica.crashesInLoads = true;
    return () => void (replica.crashesInLoads = false);
  },
} satisfies Record<string, (cluster: Cluster, region: string) => () => void>;

/** Call this after `heal`. Some seeds break nothing. @returns the repair. */
export function breakMinority(cluster: Cluster): () => void {
  const { world, swarm } = cluster;
  if (!swarm.faults.has(brokenMinority)) return () => undefined;
  cluster.brokenRegions = dispensableRegions(cluster);
  const repairs = cluster.brokenRegions.map((region) => {
    const kinds = Object.entries(breakages);
    const [kind, breakRegion] = kinds.find(([name]) => name === swarm.variant) ?? world.pick(kinds);
    world.count(`stays-${kind}`, region);
    return breakRegion(cluster, region);
  });
  return () => {
    // A repair gets no recovery time. With small pages, a replica would need a hundred round trips to catch up.
    useFullMessagePages();
    for (const repair of repairs) repair();
  };
}

/** The time until each replica may load a snapshot again (L35). */
export function snapshotPauseMs({ memberReplicas }: Cluster): number {
  const pauses = memberReplicas.map(
    ({ store, clock }) => (store.loadAttempts.failures(store.ownSlot)?.retryAt ?? 0) - clock.now(),
  );
  return Math.max(0, ...pauses);
}

/** True if a replica has not caught up since its loads of snapshots have failed repeatedly (L35). */
export const hasFailedLoads = ({ memberReplicas }: Cluster): boolean =>
  memberReplicas.some(({ store }) => store.loadAttempts.failures(store.ownSlot) !== null);

/** A largest minority that leaves a sound majority. Empty if there is none. */
function dispensableRegions(cluster: Cluster): readonly string[] {
  const { world, regions, dataLossRegions } = cluster;
  const minority = regions.filter((region) => isDamaged(cluster, region));
  if (minority.length > dataLossRegions.length) return [];
  while (minority.length < dataLossRegions.length)
    minority.push(world.pick(regions.filter((region) => !minority.includes(region))));
  // F3: an initialization needs every acceptor.
  const others = regions.filter((region) => !minority.includes(region));
  return others.every((region) => cluster.acceptor(region).storage.storedIdentity?.open === true) ? minority : [];
}

/** True if the region has a fault that `heal` does not end. */
function isDamaged(cluster: Cluster, region: string): boolean {
  if (cluster.acceptor(region).amnesia !== null || cluster.replica(region).rowsReplaced > 0) return true;
  return cluster.swarm.clocks === "wrong" && cluster.dataLossRegions.includes(region);
}

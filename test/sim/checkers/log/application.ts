/**
 * L1, T1: a replica's applied slot never decreases while the instance runs. Its durably applied slot never decreases,
 * even across restarts. Log time never goes back.
 * M22: a replica that is no member may delete its rows, once a majority of the members has durably applied its slots.
 */
import type { Deletion, ReplicaInstance } from "../../nodes/replica-instance.ts";
import type { CheckerOf } from "../checker.ts";
import { violated } from "../../violated.ts";

interface Known {
  readonly instance: ReplicaInstance;
  readonly applied: number;
  readonly durable: number;
  readonly logTime: number;
  readonly rowsReplaced: number;
}

/** A restart loses the slots that were not durable. */
const leastSlot = (before: Known, instance: ReplicaInstance): number =>
  before.instance === instance ? before.applied : before.durable;

export const application: CheckerOf = ({ cluster }) => {
  const known = new Map<string, Known>();
  /** The highest slot that each replica has had durably. */
  const had = new Map<string, number>();
  const judgeDeletion = (region: string, { applied, members }: Deletion): void => {
    if (members.includes(region)) violated("L1", `${region} deleted slot ${applied} as a member`);
    const having = members.filter((member) => (had.get(member) ?? 0) >= applied).length;
    if (2 * having <= members.length) violated("M22", `${region} deleted slot ${applied}, which ${having} members had`);
    cluster.world.count("rows-deleted", region);
  };
  return {
    onReplicaStep({ replica: { region, rowsReplaced }, instance }) {
      for (const deletion of instance.deletions.splice(0)) {
        // A store that loads a snapshot reads as empty, although it still has its earlier rows.
        const last = known.get(region);
        const earlier = last?.rowsReplaced === rowsReplaced ? leastSlot(last, instance) : 0;
        judgeDeletion(region, { ...deletion, applied: Math.max(deletion.applied, earlier) });
        known.delete(region);
      }
      const { store } = instance;
      if (store.loading || !instance.isStarted) return;
      const { appliedSlot: applied, logTime } = store;
      had.set(region, Math.max(had.get(region) ?? 0, instance.durableSlot));
      const before = known.get(region);
      if (before?.applied === applied && before.instance === instance && before.rowsReplaced === rowsReplaced) return;
      known.set(region, { instance, applied, durable: instance.durableSlot, logTime, rowsReplaced });
      // A replica whose rows were lost or replaced starts again from its new state.
      if (before?.rowsReplaced !== rowsReplaced) return;
      const least = leastSlot(before, instance);
      if (applied < least) violated("L1", `${region} had applied ${least}, and now only ${applied}`);
      if (applied < before.applied) cluster.world.count("held-rows-lost", region);
      if (applied > before.applied && logTime < before.logTime)
        violated("T1", `log time in ${region} went back from ${before.logTime} to ${logTime}`);
    },
  };
};

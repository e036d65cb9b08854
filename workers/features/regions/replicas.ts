/** When a namespace changes regions, its new replicas load the data first, and learn the new acceptors after (M12). */
import { slot, type Slot } from "../../../src/support/brand.ts";
import { limits } from "../../../src/support/limits.ts";
import { regionsOf } from "../../../src/paxos/change/task.ts";
import { majorityOf, type AcceptorSet } from "../../../src/paxos/membership.ts";
import type { ReplicaStatus } from "../../../src/replica/messages.ts";
import { listsOf } from "../../config.ts";
import { pause, type RequestContext } from "../../context.ts";
import { acceptorStatus, replicaStatus } from "../../replica-client/objects.ts";
import { loadWarning } from "./load-warning.ts";

export type Readiness =
  /** A majority of the current replicas, and every planned one, has durably applied the slots up to `floor`. */
  | { readonly type: "ready"; readonly floor: Slot }
  | {
      readonly type: "loading";
      readonly regions: readonly string[];
      readonly revision: number;
      readonly warnings: readonly string[];
    }
  | { readonly type: "refused"; readonly detail: string };

/** Makes the replicas of the planned regions fetch what the current replicas have applied, and waits briefly. */
export async function loadReplicas(
  context: RequestContext,
  set: AcceptorSet,
  planned: readonly string[],
): Promise<Readiness> {
  const current = regionsOf(set);
  const askFirst = async (region: string) => {
    const timeoutMs = planned.includes(region) ? limits.regions.plannedReplicaMs : limits.log.statusMs;
    return [region, await replicaStatus(context, region, false, { set, loadUpTo: slot(0) }, timeoutMs)] as const;
  };
  const [inherited, answers] = await Promise.all([
    floorOf(context, set),
    Promise.all([...new Set([...current, ...planned])].map(askFirst)),
  ]);
  const statuses = new Map(answers);
  const appliedIn = (region: string): number => appliedBy(statuses.get(region) ?? null);
  const loading = (regions: readonly string[]): Readiness => ({
    type: "loading",
    regions,
    revision: highestRevision([...statuses.values()]),
    warnings: regions.flatMap((region) => {
      const failed = statuses.get(region)?.details.failedLoads;
      return failed === undefined ? [] : [loadWarning(region, failed).message];
    }),
  });
  const detail = faultOf(statuses, current, planned);
  if (detail !== null) return { type: "refused", detail };
  // The planned replicas load from the current ones, which may themselves still lack slots of the previous set.
  const lacking = await replicasBelow(context, set, inherited, statuses);
  if (lacking.length > 0) return loading(lacking);
  const target = slot(Math.max(...current.map(appliedIn)));
  const behind = (): readonly string[] => planned.filter((region) => appliedIn(region) < target);
  const askAgain = async (region: string): Promise<void> => {
    const status = await replicaStatus(context, region, false, { set, loadUpTo: target });
    // A replica that is loading may not answer, so its last status is kept. The next request notices if it is gone.
    if (status !== null) statuses.set(region, status);
  };
  for (
    const until = context.now() + limits.regions.loadingWaitMs;
    ;
    await pause(context, limits.regions.loadingPollMs)
  ) {
    await Promise.all(behind().map(askAgain));
    if (behind().length === 0) break;
    if (context.now() >= until) return loading(behind());
  }
  const byMajority = current.map(appliedIn).toSorted((a, b) => b - a)[majorityOf(current.length) - 1] ?? 0;
  return { type: "ready", floor: slot(Math.min(target, byMajority)) };
}

const appliedBy = (status: ReplicaStatus | null): number =>
  status === null || status.details.reloading !== null ? 0 : status.applied;

/**
 * The highest floor (the log slot up to which votes are deleted) of the set's acceptors. It exceeds `set.floor` if the
 * old acceptors kept deleting votes during a slow change. Then only the old replicas may have the slots below it.
 */
export async function floorOf(context: RequestContext, set: AcceptorSet): Promise<Slot> {
  const asked = set.epoch === 0 ? [] : regionsOf(set);
  const statuses = await Promise.all(asked.map(async (region) => acceptorStatus(context, region, set.plan)));
  return slot(Math.max(set.floor, ...statuses.map((status) => status?.floor ?? 0)));
}

/**
 * M12: makes the set's replicas fetch the log slots up to `floor`. @param known the statuses that the caller has.
 * @returns the regions whose replicas lack slots, or none if a majority has the slots.
 */
export async function replicasBelow(
  context: RequestContext,
  set: AcceptorSet,
  floor: Slot,
  known: ReadonlyMap<string, ReplicaStatus | null>,
): Promise<readonly string[]> {
  const regions = regionsOf(set);
  const lacks = (status: ReplicaStatus | null): boolean => appliedBy(status) < floor;
  const behind = regions.filter((region) => lacks(known.get(region) ?? null));
  if (regions.length - behind.length >= majorityOf(regions.length)) return [];
  await Promise.all(behind.map(async (region) => replicaStatus(context, region, false, { set, loadUpTo: floor })));
  return behind;
}

/** @returns why the change is refused (replicas are unreachable or halted), or null. */
function faultOf(
  statuses: ReadonlyMap<string, ReplicaStatus | null>,
  current: readonly string[],
  planned: readonly string[],
): string | null {
  const silentOf = (regions: readonly string[]) => regions.filter((region) => statuses.get(region) === null);
  const [absent, away] = [silentOf(planned), silentOf(current)];
  if (current.length - away.length < majorityOf(current.length)) {
    return `a majority of the current replicas must answer, and these did not: ${away.join(", ")}`;
  }
  if (absent.length > 0) {
    return `every region of the new set must answer, and these did not: ${absent.join(", ")}`;
  }
  const halted = planned.find((region) => (statuses.get(region)?.halted ?? null) !== null);
  return halted === undefined ? null : `the replica in ${halted} has stopped: ${statuses.get(halted)?.halted}`;
}

/** Tells the old, new and configured replicas about the set. Idle ones would learn of it only at the next request. */
export async function tellReplicas(
  context: RequestContext,
  set: AcceptorSet,
): Promise<ReadonlyMap<string, ReplicaStatus | null>> {
  const previous = set.previous === null ? [] : regionsOf(set.previous);
  const regions = new Set([...regionsOf(set), ...previous, ...listsOf(context.config).flat()]);
  const tell = async (region: string) => [region, await replicaStatus(context, region, false, { set })] as const;
  return new Map(await Promise.all([...regions].map(tell)));
}

export const highestRevision = (statuses: readonly (ReplicaStatus | null)[]): number =>
  Math.max(0, ...statuses.map((status) => status?.revision ?? 0));

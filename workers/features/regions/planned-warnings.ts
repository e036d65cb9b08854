/** Warns of regions that are not members yet, and keep failing to copy the data (SPEC L35). */
import { limits } from "../../../src/support/limits.ts";
import type { Warning } from "../../../src/support/text/warnings.ts";
import type { RequestContext } from "../../context.ts";
import { replicaStatus } from "../../replica-client/objects.ts";
import { loadWarning } from "./load-warning.ts";
import type { Survey } from "./survey.ts";

export async function plannedRegionWarnings(context: RequestContext, found: Survey): Promise<readonly Warning[]> {
  // A region that has not tried for twice its longest pause belongs to an abandoned change.
  const since = context.clock() - 2 * limits.store.snapshotPauseMaxMs;
  const members = new Set<string>(found.regions);
  const planned = found.replicas
    .flatMap((replica) => replica?.details.unfinishedCopies ?? [])
    .filter(({ region, beganAt }) => beganAt > since && !members.has(region))
    .map(({ region }) => region);
  const warningsOf = async (region: string): Promise<readonly Warning[]> => {
    const failed = (await replicaStatus(context, region, false))?.details.failedLoads;
    return failed === undefined ? [] : [loadWarning(region, failed)];
  };
  return (await Promise.all([...new Set(planned)].map(warningsOf))).flat();
}

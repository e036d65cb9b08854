/** The warning of a replica whose snapshots fail repeatedly (SPEC L35). Pure. */
import type { FailedLoads } from "../../../src/store/snapshot/load-attempts.ts";
import { warning, type Warning } from "../../../src/support/text/warnings.ts";

export function loadWarning(region: string, { count, retryAt }: FailedLoads): Warning {
  const next = retryAt === undefined ? "is trying again" : `tries again after ${new Date(retryAt).toISOString()}`;
  const causes = "restarts, an unreliable connection, a full quota or very many writes can interrupt a snapshot";
  const message = `the replica in ${region} has failed ${count} times to catch up by a snapshot, and ${next}: ${causes}`;
  return warning("failed-loads", message, { region });
}

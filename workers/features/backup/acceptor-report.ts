/** What a scheduled backup learns from one call to each acceptor of a namespace. Upholds Y11. */
import { setDigest } from "../../../src/paxos/membership.ts";
import { limits } from "../../../src/support/limits.ts";
import type { LocationHint } from "../../config.ts";
import type { RequestContext } from "../../context.ts";
import { acceptorStatus } from "../../replica-client/objects.ts";
import { findSet } from "../decisions/acceptor-set/acceptors.ts";
import { decisionDeadline } from "../decisions/proposing/decide.ts";
import { damageWarnings } from "../regions/damage.ts";
import { setToJson } from "../regions/survey.ts";

export interface AcceptorReport {
  /**
   * A text that stays equal while no acceptor votes for a decision (a write-once value). A majority's marks would not
   * be enough, because one late vote of another acceptor can complete a choice. Null if an acceptor is silent, lost,
   * sealed or inheriting.
   */
  readonly mark: string | null;
  /** True if all copies of the decisions together may exceed one page of a backup. */
  readonly isLarge: boolean;
  /** True if an acceptor has lost its data, or if a row or a file is known to be damaged. */
  readonly needsRepair: boolean;
}

/** @throws {Problem} like `findSet`. */
export async function acceptorReport(context: RequestContext): Promise<AcceptorReport> {
  const set = await findSet(context, "lookup", decisionDeadline(context));
  if (set === null) return { mark: null, isLarge: false, needsRepair: false };
  const regions = set.members.map(({ region }) => region as LocationHint);
  const acceptors = await Promise.all(regions.map(async (region) => acceptorStatus(context, region, set.current.plan)));
  const voters = acceptors.filter((one) => one?.identity.type === "enrolled" && !one.inheriting);
  const marks = voters.flatMap((one) => one?.decisionsMark ?? []);
  const sizes = voters.flatMap((one) => one?.decisionBytes ?? one?.databaseBytes ?? []);
  // A minority may have missed all decisions.
  const isSizeKnown = sizes.length > regions.length / 2;
  const found = { set: set.current, regions, acceptors, replicas: [], unreachable: [] };
  return {
    mark: marks.length === regions.length ? [setDigest(set.members), ...marks].join(" ") : null,
    isLarge: !isSizeKnown || Math.max(...sizes) * regions.length > limits.backup.backupPageBytes,
    needsRepair: setToJson(found).lost.length > 0 || damageWarnings(context, found).length > 0,
  };
}

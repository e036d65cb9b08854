/**
 * Finds a namespace that serves nothing although all its objects answer, as when a bug stops every replica at the same
 * write. Only a linearizable read shows that. Upholds G58.
 */
import { limits } from "../../../../src/support/limits.ts";
import { quoted, warning, withNamespace, type Warning } from "../../../../src/support/text/warnings.ts";
import { within, type RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { replicasOf } from "../../../replica-client/current-regions.ts";
import { readRevision } from "../../../replica-client/reads.ts";
import type { StatusJson } from "./schema.ts";
import { mostAdvanced } from "./summary.ts";

/** Reads nothing if the status already says why writes fail. A read would also initialize an unwritten namespace (Z4). */
export async function stallWarnings(context: RequestContext, status: StatusJson): Promise<readonly Warning[]> {
  if (status.set.epoch === null || status.warningDetails.some(({ stopsWrites }) => stopsWrites)) return [];

  // A silent region would use up a part of the read's time.
  const answering = status.replicas.filter(({ reachable }) => reachable).map(({ region }) => region);
  const replicas = replicasOf(context).filter((region) => answering.includes(region));
  try {
    await readRevision({ ...actingAs(context, system), replicas }, { type: "linearizable" });
    return [];
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    return [stalled(context, error.message)];
  }
}

function stalled({ namespace }: RequestContext, cause: string): Warning {
  const remedy =
    'If the Worker\'s log has "replica stops", report that line as a bug, and deploy a version without it. ' +
    `No data is lost, so do not recover or restore. ${quoted("synod status", namespace)} shows each region`;
  const message = `reads and writes fail, although a majority of the regions answers: ${cause}. ${remedy}`;
  return warning("stalled", message, { command: withNamespace("synod status", namespace) });
}

/**
 * `stallWarnings` for polls that must write no row in an idle namespace, which a linearizable read can do. Replicas that
 * have stopped at a write are all behind an acceptor's last vote, so the read is needed only then.
 */
export async function suspectedStallWarnings(context: RequestContext, status: StatusJson): Promise<readonly Warning[]> {
  const applied = mostAdvanced(status.replicas)?.applied ?? 0;
  if (!status.acceptors.some(({ lastVoted = 0 }) => lastVoted > applied)) return [];

  const ms = limits.requests.stallReadMs;
  const found = await within(context, ms, stallWarnings(context, status));
  return found ?? [stalled(context, `a read got no answer within ${ms / 1000} s`)];
}

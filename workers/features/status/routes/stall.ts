/**
 * Finds replicas that serve nothing although they answer, as when a bug stops them at a write, or when they reach no
 * acceptor in time. Only a linearizable read shows that. Upholds G58 and G65.
 */
import { limits } from "../../../../src/support/limits.ts";
import {
  quoted,
  warning,
  withNamespace,
  type Warning,
  type WarningKind,
} from "../../../../src/support/text/warnings.ts";
import { within, type RequestContext } from "../../../context.ts";
import { actingAs } from "../../../http/permissions/permit.ts";
import { system } from "../../../http/permissions/principal.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { replicasOf } from "../../../replica-client/current-regions.ts";
import { readRevision } from "../../../replica-client/reads.ts";
import type { StatusJson } from "./schema.ts";
import { listed, mostAdvanced, seemsToServe } from "./summary.ts";

/** The result of one survey of a namespace. */
export interface Look {
  readonly status: StatusJson;
  /** True if the namespace is certainly not idle, as when writes wait at a replica. */
  readonly isBusy: boolean;
}

/** False if the status already says why writes fail. A read would also initialize an unwritten namespace (Z4). */
const needsRead = ({ set, warningDetails }: StatusJson): boolean =>
  set.epoch !== null && !warningDetails.some(({ stopsWrites }) => stopsWrites);

/** @returns why none of these replicas has served a linearizable read, or null. */
async function failureAt(context: RequestContext, regions: readonly string[]): Promise<string | null> {
  const replicas = replicasOf(context).filter((region) => regions.includes(region));
  try {
    await readRevision({ ...actingAs(context, system), replicas }, { type: "linearizable" });
    return null;
  } catch (error) {
    if (!(error instanceof Problem)) throw error;
    return error.message;
  }
}

/** Like `failureAt`, for a poll that must end before its client gives up. */
async function promptFailureAt(context: RequestContext, regions: readonly string[]): Promise<string | null> {
  const ms = limits.requests.stallReadMs;
  const read = await within(
    context,
    ms,
    failureAt(context, regions).then((failure) => ({ failure })),
  );
  return read === null ? `a read got no answer within ${ms / 1000} s` : read.failure;
}

/** A silent region would use up a part of a read's time. */
const answering = ({ replicas }: StatusJson): readonly string[] =>
  replicas.filter(({ reachable }) => reachable).map(({ region }) => region);

export async function stallWarnings(context: RequestContext, status: StatusJson): Promise<readonly Warning[]> {
  if (!needsRead(status)) return [];

  const failure = await failureAt(context, answering(status));
  return failure === null ? [] : [stalled(context, failure)];
}

function stalled({ namespace }: RequestContext, cause: string): Warning {
  const remedy =
    "The usual cause is an overload or a slow disk, so reduce the load. " +
    'Only if the Worker\'s log has "replica stops", report that line as a bug, and deploy a version without it. ' +
    `No data is lost, so do not recover or restore. ${quoted("synod status", namespace)} shows each region`;
  const message = `reads and writes fail, although a majority of the regions answers: ${cause}. ${remedy}`;
  return warning("stalled", message, { command: withNamespace("synod status", namespace) });
}

/**
 * `stallWarnings` for polls that must write no row in an idle namespace, which a linearizable read can do. Replicas that
 * have stopped at a write are all behind an acceptor's last vote. With slow disks, a write may get no vote at all, and
 * only wait at a replica. So the read is needed only in these two cases.
 */
export async function suspectedStallWarnings(context: RequestContext, look: Look): Promise<readonly Warning[]> {
  const { status, isBusy } = look;
  if (!needsRead(status) || !(isBusy || isBehind(status, mostAdvanced(status.replicas)?.applied))) return [];

  const failure = await promptFailureAt(context, answering(status));
  return failure === null ? [] : [stalled(context, failure)];
}

const isBehind = ({ acceptors }: StatusJson, applied = 0): boolean =>
  acceptors.some(({ lastVoted = 0 }) => lastVoted > applied);

/** What the survey has shown of one replica, besides its part of the status. */
export interface Evidence {
  readonly failsSelfTest: boolean;
  /** The time of the last write that it has applied. */
  readonly logTime: number;
}

/** Under these warnings, writes fail while replicas still serve reads. */
const kindsWithReads: readonly WarningKind[] = ["full-quota", "full-decisions", "clocks-set-back"];

/**
 * Sends a read to each replica that has failed its self-test, or is behind and makes no progress. Marks those that do not
 * serve the read. @param evidence in the order of the replicas.
 */
export async function withStalledReplicas(
  context: RequestContext,
  status: StatusJson,
  evidence: readonly Evidence[],
): Promise<StatusJson> {
  const warningDetails = status.warningDetails.filter(({ kind }) => !kindsWithReads.includes(kind));
  if (!needsRead({ ...status, warningDetails })) return status;

  const isSuspect = (applied: number | undefined, { failsSelfTest, logTime }: Evidence): boolean => {
    // In a busy namespace each replica is a little behind, and a read would double the time of the response.
    const isAdvancing = Math.abs(context.clock() - logTime) < limits.log.statusMs;
    return failsSelfTest || (isBehind(status, applied) && !isAdvancing);
  };

  // A replica that is known not to serve has its own warning.
  const replicas = await Promise.all(
    status.replicas.map(async (one, at) => {
      const found = evidence[at];
      const failure =
        found !== undefined && seemsToServe(one) && isSuspect(one.applied, found)
          ? await promptFailureAt(context, [one.region])
          : null;
      return failure === null ? one : { ...one, leading: false, stalled: failure };
    }),
  );

  const command = withNamespace("synod status", status.namespace);
  const warnings = replicas.flatMap(({ region, stalled: failure }) => {
    if (failure === undefined) return [];
    return [
      warning("stalled-replica", `the replica in ${region} answers, but cannot serve: ${failure}`, { region, command }),
    ];
  });
  const failure = replicas.find((one) => one.stalled !== undefined)?.stalled;
  if (failure !== undefined && !replicas.some(seemsToServe)) warnings.unshift(stalled(context, failure));

  const leader = replicas.find(({ region }) => region === status.leader)?.stalled === undefined ? status.leader : null;
  return { ...status, leader, replicas, ...listed([...status.warningDetails, ...warnings]) };
}

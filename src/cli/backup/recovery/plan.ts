/** The plan of one namespace's recovery, in words and as JSON. Pure. */
import { systemNamespace } from "../../../support/names/system-namespace.ts";
import { contentsOf, jsonOfBackup } from "../inspect.ts";
import type { SavedBackup } from "../saving.ts";
import { labelOf } from "../session.ts";
import type { NamespaceCondition } from "./examine.ts";
import type { Choice } from "./sources.ts";

export interface RecoveryPlan extends Choice {
  readonly namespace: string;
  readonly condition: NamespaceCondition;
  /** The copies of the surviving replicas that this run has saved. */
  readonly saved: readonly SavedBackup[];
  /** True if the operator has named the source. */
  readonly isNamed: boolean;
  readonly pausesJobs: boolean;
}

/** Whether the acceptors (the Paxos voters) must be replaced. False if the namespace is empty and only needs data. */
export const needsAcceptors = ({ condition: { type } }: RecoveryPlan): boolean => type === "lost" || type === "closed";

const iso = (time: number): string => new Date(time).toISOString();

function problemOf({ type, lost, revision }: NamespaceCondition): string {
  if (type === "unused") return "no region has its data";
  if (type === "closed") return "an earlier recovery was interrupted";
  if (type === "working") return `it works at revision ${revision}, but has started empty or is in another deployment`;
  return lost.length === 0 ? "it has no majority" : `it has no majority; the data in ${lost.join(", ")} is lost`;
}

function lossesOf(plan: RecoveryPlan): readonly string[] {
  const { namespace, source, decisions, condition } = plan;
  const { revision, replica, time } = source.manifest;
  const writes =
    replica === null
      ? `writes after revision ${revision}, that is since ${iso(time)}`
      : `writes after revision ${revision}, if they had not reached the replica in ${replica}`;
  const copies = decisions.filter(({ manifest }) => manifest.replica !== null);
  const passedOver =
    condition.type === "closed" && copies.length === 0
      ? ["the survivors' data, if the earlier run has saved it in another directory"]
      : [];
  if (namespace === systemNamespace) {
    return [
      `${writes}. An API token that was revoked by such a write works again`,
      ...passedOver,
      "the names of the newest namespaces. If one is missing here, recover it with --namespace NAME",
    ];
  }
  const chosen = decisions.find(({ manifest }) => manifest.replica === null);
  const since = chosen === undefined ? "" : ` since ${iso(chosen.manifest.time)}`;
  const hasVotes = needsAcceptors(plan) || copies.length > 0;
  const unvoted = `decisions${since}${hasVotes ? " for which no surviving region has voted" : ""}`;
  const damaged = plan.saved
    .filter(({ lacksVotes }) => lacksVotes)
    .map(
      ({ manifest }) =>
        `each decision whose vote in ${manifest.replica} is damaged. Unless another source has it, its id is open again`,
    );
  return [writes, ...passedOver, unvoted, ...damaged];
}

export function describePlan(plan: RecoveryPlan): string {
  const { place, manifest } = plan.source;
  const kind = manifest.replica === null ? "the backup" : `the surviving replica in ${manifest.replica}, saved as`;
  const copy = plan.decisions.find((one) => one.manifest.replica !== null)?.manifest;
  const isUnused = manifest.replica === null && copy !== undefined && plan.condition.survivors.length > 0;
  return [
    `${plan.namespace}: ${problemOf(plan.condition)}`,
    `  source: ${kind} ${labelOf(place)}, at revision ${manifest.revision}: ${contentsOf(manifest)}`,
    ...lossesOf(plan).map((loss) => `  may be lost: ${loss}`),
    ...(isUnused ? [`  not used: the surviving replica in ${copy.replica}, at revision ${copy.revision}`] : []),
  ].join("\n");
}

export const jsonOfPlan = (plan: RecoveryPlan): object => ({
  ...jsonOfBackup(plan.source.place, plan.source.manifest),
  state: "planned",
  into: plan.namespace,
  replica: plan.source.manifest.replica,
  mayBeLost: lossesOf(plan),
});

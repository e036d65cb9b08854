/** What `/status` shows about the version and the rows of a replica (SPEC L13, L14, L35). Pure. */
import { limits } from "../../../../src/support/limits.ts";
import type { ReplicaDetails } from "../../../../src/replica/messages.ts";
import type { ReloadReason } from "../../../../src/store/engine/meta/reload.ts";
import { warning, type Warning } from "../../../../src/support/text/warnings.ts";
import { loadWarning } from "../../regions/load-warning.ts";
import type { StatusJson } from "./schema.ts";

const hidden = ["usage", "unfinishedCopies"] as const;

export type DetailsJson = {
  readonly [Field in Exclude<keyof ReplicaDetails, (typeof hidden)[number]>]?: NonNullable<ReplicaDetails[Field]>;
};

/** Only the fields that have a value. */
export const detailsToJson = (details: ReplicaDetails): DetailsJson =>
  Object.fromEntries(
    Object.entries(details).filter(([name, value]) => value !== null && !hidden.some((one) => one === name)),
  );

const causes: Readonly<Record<ReloadReason, string>> = {
  differs: "its rows differed from those of the majority",
  stale: "it ran on outdated rows after a rollback",
  "rolled-back": "an older version wrote to its rows after a rollback",
  requested: "synod doctor has requested it",
};

type ReplicaJson = DetailsJson & { readonly region: string };

/** Warns if the replicas' hashes of their rows differ. Only replicas at the same slot and version are compared. */
export function digestWarnings(replicas: StatusJson["replicas"]): readonly Warning[] {
  const hashed = replicas.filter((one) => one.digest !== undefined && one.version !== undefined && one.applied !== 0);
  return [...Map.groupBy(hashed, ({ version, applied }) => `${version} ${applied}`).values()].flatMap((comparable) => {
    const groups = [...Map.groupBy(comparable, ({ digest }) => digest)].map(
      ([digest, same]) =>
        `${same.map(({ region }) => region).join(", ")} ${same.length === 1 ? "has" : "have"} the digest ${digest}`,
    );
    if (groups.length === 1) return [];
    const message = `after slot ${comparable[0]?.applied} the replicas have different rows: ${groups.join("; ")}`;
    return [warning("different-digests", message, { command: "synod status --digest" })];
  });
}

export function rowWarnings(replicas: readonly ReplicaJson[], now: number): readonly Warning[] {
  const warnings: Warning[] = [];
  for (const { region, reloading, lastReload, failedLoads } of replicas) {
    if (failedLoads !== undefined) warnings.push(loadWarning(region, failedLoads));
    if (reloading !== undefined) {
      const message = `the replica in ${region} answers no reads until it has loaded a snapshot: ${causes[reloading]}`;
      warnings.push(warning("reload", message, { region }));
    }
    if (
      lastReload !== undefined &&
      lastReload.reason !== "rolled-back" &&
      lastReload.reason !== "requested" &&
      now - lastReload.at < limits.digests.reloadWarningMs
    ) {
      const end = lastReload.keptRows ? "kept its rows, because no replica had better ones" : "has loaded a snapshot";
      const message = `the replica in ${region} ${end}, and may have given wrong answers: ${causes[lastReload.reason]}`;
      warnings.push(warning("reload", message, { region }));
    }
  }
  // Several replicas report the same dispute.
  for (const regions of new Set(replicas.flatMap(({ disputed }) => disputed?.regions.join(", ") ?? [])))
    warnings.push(warning("disputed-rows", `the rows of the replicas in ${regions} differ, and no majority agrees`));
  return warnings;
}

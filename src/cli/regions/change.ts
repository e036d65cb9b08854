/** Changes the regions of one namespace for `synod regions`, unless the namespace already has the requested regions. */
import { setTimeout as sleep } from "node:timers/promises";
import type { RegionChangeJson, RegionsJson } from "../../client/json-types.ts";
import { jsonBody } from "../../client/transport/request.ts";
import type { Transport } from "../../client/transport/transport.ts";
import { limits } from "../../support/limits.ts";
import { CommandError, UsageError } from "../../program/errors.ts";

export type Wanted = { readonly force: boolean } & (
  | { readonly type: "replace"; readonly region: string; readonly by: string }
  | { readonly type: "set"; readonly regions: readonly string[] }
);

export interface ChangeOptions {
  readonly allowSharedDataCentre: boolean;
  readonly skipDamaged?: boolean;
  /** How long to wait for the new regions to copy the data, in ms. */
  readonly waitMs: number;
  readonly onProgress: (progress: RegionChangeJson) => void;
}

export const readSet = async (transport: Pick<Transport, "send">): Promise<RegionsJson> =>
  (await transport.send({ method: "GET", path: "/regions", repeatable: "reads" })).json as RegionsJson;

/** The regions that the namespace should have, or null if it needs no change. So running the command again is safe. */
export function regionsAfter(set: RegionsJson, wanted: Wanted): readonly string[] | null {
  const { epoch, regions, lost, silent, change } = set;
  if (epoch === null) return null;
  const next =
    wanted.type === "set" ? wanted.regions : regions.map((region) => (region === wanted.region ? wanted.by : region));
  if (wanted.type === "replace" && new Set(next).size < next.length)
    throw new UsageError(`--with: ${wanted.by} is one of its regions already (${regions.join(",")})`);
  const concerned = wanted.type === "set" ? regions : regions.filter((region) => region === wanted.region);
  const needsRepair = concerned.some((region) => wanted.force || lost.includes(region) || silent.includes(region));
  const isOther = next.toSorted().join() !== regions.toSorted().join();
  return isOther || needsRepair || change !== null ? next : null;
}

/**
 * Repeats one request until the change is complete. `epoch` counts the namespace's changes of regions so far. The
 * request names it, so a repeated request cannot start a second change (SPEC M25).
 */
export async function changeSet(
  transport: Pick<Transport, "send" | "timeoutMs">,
  epoch: number,
  regions: readonly string[],
  { waitMs, onProgress, ...choices }: ChangeOptions,
): Promise<RegionChangeJson> {
  const id = crypto.randomUUID().replaceAll("-", "").slice(-13);
  const request = {
    method: "POST",
    path: "/regions",
    repeatable: "same-effect",
    ...jsonBody({ regions, epoch, id, ...choices }),
    waitMs: limits.regions.changeMs,
    timeoutMs: limits.regions.changeMs + transport.timeoutMs,
  } as const;
  for (const until = performance.now() + waitMs; ; await sleep(limits.regions.changeRetryMs)) {
    const progress = (await transport.send(request)).json as RegionChangeJson;
    if (progress.state === "done") return progress;
    // Once the new set is chosen, a warning names an obstacle that no wait removes.
    if (progress.state === "inheriting" && progress.warnings !== undefined)
      throw new CommandError(progress.warnings.join("; "));
    if (performance.now() >= until) throw new CommandError(`${describeProgress(progress)}. Run the command again`);
    onProgress(progress);
  }
}

export function describeProgress({ state, waitingFor, warnings }: RegionChangeJson): string {
  if (warnings !== undefined) return `${warnings.join("; ")}. Nothing is decided yet`;
  const regions = waitingFor.join(", ");
  if (state === "loading") return `the replicas in ${regions} are loading the data, and nothing is decided yet`;
  return `the new set is chosen, and is inheriting the data${regions === "" ? "" : `; waiting for ${regions}`}`;
}

/**
 * The regions of a namespace, as far as this gateway knows them. The configured regions apply until a replica reports
 * others in a reply, so finding them costs no call. An outdated list does no harm: a replica in a region that the
 * namespace has left refuses every request, and reports the new regions (SPEC M22).
 */
import { isLocationHint, type LocationHint } from "../config.ts";
import { memoryPart, type RequestContext } from "../context.ts";
import { ByNamespace } from "../isolate/memory.ts";
import { nearestToCaller } from "./regions.ts";

/** What the replicas have reported of a namespace's regions. */
interface ReportedRegions {
  /** The report as received, so that an identical report need not be parsed again. */
  readonly text: string;
  readonly epoch: number;
  readonly regions: readonly LocationHint[];
}

export const reportsOf = memoryPart(() => new ByNamespace<ReportedRegions>());

/** The regions that replicas have reported. Null if no replica has reported any, so the configured ones apply. */
export const reportedRegions = (context: RequestContext): ReportedRegions | null => reportsOf(context).get(context);

/** Stores reported regions, unless newer ones are known. @param text from `regionsHint` in `client-codec.ts`. */
export function recordRegions(context: RequestContext, text: string | undefined): void {
  if (text === undefined) return;
  const known = reportedRegions(context);
  if (text === known?.text) return;
  const [, epoch, list = ""] = /^(\d{1,15}):(.+)$/.exec(text) ?? [];
  const names = list.split(",");
  if (!names.every(isLocationHint) || Number(epoch) < (known?.epoch ?? 0)) return;
  // Sorted by the oldest configured list, so that all callers agree on the first region even if lists were added.
  const oldest = context.config.earlierRegions.at(-1) ?? context.config.regions;
  const regions = [...new Set([...oldest.filter((region) => names.includes(region)), ...names.toSorted()])];
  reportsOf(context).set(context, "", { text, epoch: Number(epoch), regions });
}

/** The regions of the namespace, in the same order at every gateway. */
export const regionsOf = (context: RequestContext): readonly LocationHint[] =>
  reportedRegions(context)?.regions ?? context.config.regions;

/** The replicas to ask, nearest first. The result is the same object while the regions do not change. */
export function replicasOf(context: RequestContext): readonly LocationHint[] {
  if (context.replicas !== undefined) return context.replicas;
  const reported = reportedRegions(context);
  if (reported === null) return context.regions;
  return nearestToCaller(context, reported.regions);
}

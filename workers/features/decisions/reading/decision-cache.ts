/**
 * Caches decisions (write-once values) in this isolate's memory. The key contains the lineage, an id that survives
 * changes of the acceptors but differs for a new namespace with the same name. Missing decisions are never cached.
 * `confirming.ts` says when a cached decision may be used.
 *
 * Must not use Cloudflare's Cache API: each of its calls takes one of the app's subrequests, of which the free plan has 50.
 */
import type { Decided } from "../../../../src/wire/decision-value.ts";
import { limits } from "../../../../src/support/limits.ts";
import { ByNamespace, type KnownSet } from "../../../isolate/memory.ts";
import { memoryPart, type RequestContext } from "../../../context.ts";

export const decisionCacheOf = memoryPart(({ budget }) => {
  const { cachedDecisions, cachedDecisionBytes } = limits.gateway;
  return new ByNamespace<Decided>(budget.createCache(cachedDecisions, cachedDecisionBytes, 1));
});

/** A lineage has no zero character. */
const keyOf = ({ current }: KnownSet, id: string): string => `${current.lineage}\0${id}`;

export function rememberedDecision(context: RequestContext, set: KnownSet, id: string): Decided | null {
  const { counters } = context.memory;
  const kept = decisionCacheOf(context).get(context, keyOf(set, id));
  if (kept === null) counters.decisionCacheMisses += 1;
  else counters.decisionCacheHits += 1;
  return kept;
}

export function rememberDecision(context: RequestContext, set: KnownSet, id: string, decided: Decided): void {
  decisionCacheOf(context).set(context, keyOf(set, id), decided, weightOf(decided));
}

const weightOf = ({ proposal }: Decided): number => proposal.value.length + 1024;

/**
 * The `Cache-Control` header of a decision. A server that needs no token (`open`) is a local one, whose data may be
 * deleted while a browser keeps its cache, so clients must revalidate. The client of a limited API token must
 * revalidate too, because the token may lose its permission.
 */
export const decisionCacheControl = ({ open, principal }: RequestContext): string =>
  !principal.root ? "private, no-cache" : open ? "no-cache" : "private, max-age=31536000, immutable";

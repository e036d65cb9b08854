/**
 * Caches decisions (write-once values) in this isolate's memory and in the platform's cache. The key contains the
 * lineage, an id that survives changes of the acceptors but differs for a new namespace with the same name. Entries in
 * the platform's cache have a host name that no client can request, and are read only after authentication. Missing
 * decisions are never cached. `confirming.ts` says when a cached decision may be used.
 */
import { utf8 } from "../../../src/support/bytes.ts";
import { decodeDecided, encodeDecided, type Decided } from "../../../src/wire/decision-value.ts";
import { hexDigest } from "../../http/identity.ts";
import type { KnownSet } from "../../replica-client/memory.ts";
import type { RequestContext } from "../../context.ts";

/** The platform's cache, as far as this file uses it. Tests in Node have none. */
declare const caches: {
  readonly default: {
    match(url: string): Promise<Response | undefined>;
    put(url: string, response: Response): Promise<void>;
  };
};

const forEver = "public, max-age=31536000, immutable";

function keyOf({ config, namespace }: RequestContext, { current }: KnownSet, id: string): string {
  return JSON.stringify([config.cluster, current.lineage, namespace, id]);
}

/** Looks only in this isolate's memory. Most proposals are for new ids, so the platform's cache would only slow them. */
export function rememberedDecision(context: RequestContext, set: KnownSet, id: string): Decided | null {
  return counted(context, context.memory.decisions.get(context, keyOf(context, set, id)));
}

export async function cachedDecision(context: RequestContext, set: KnownSet, id: string): Promise<Decided | null> {
  const key = keyOf(context, set, id);
  const kept = context.memory.decisions.get(context, key) ?? (await fromPlatform(key));
  if (kept !== null) rememberDecision(context, set, id, kept);
  return counted(context, kept);
}

function counted({ memory: { counters } }: RequestContext, kept: Decided | null): Decided | null {
  if (kept === null) counters.decisionCacheMisses += 1;
  else counters.decisionCacheHits += 1;
  return kept;
}

export function rememberDecision(context: RequestContext, set: KnownSet, id: string, decided: Decided): void {
  context.memory.decisions.set(context, keyOf(context, set, id), decided, weightOf(decided));
}

/** Like `rememberDecision`, and also stores the decision in the platform's cache. */
export function keepDecision(context: RequestContext, set: KnownSet, id: string, decided: Decided): void {
  rememberDecision(context, set, id, decided);
  context.afterwards(toPlatform(keyOf(context, set, id), decided));
}

const weightOf = ({ proposal }: Decided): number => proposal.value.length + 1024;

const addressOf = async (key: string): Promise<string> =>
  `https://decisions.synod.invalid/${await hexDigest(utf8(key))}`;

/** Reads the platform's cache, which a self-hosted cluster lacks. Every failure counts as a miss. */
async function fromPlatform(key: string): Promise<Decided | null> {
  try {
    const response = await caches.default.match(await addressOf(key));
    return response === undefined ? null : decodeDecided(await response.text());
  } catch {
    return null;
  }
}

async function toPlatform(key: string, decided: Decided): Promise<void> {
  try {
    await caches.default.put(
      await addressOf(key),
      new Response(encodeDecided(decided), { headers: { "cache-control": forEver } }),
    );
  } catch {
    // The cache is optional.
  }
}

/**
 * The `Cache-Control` header of a decision. A server that needs no token (`open`) is a local one, whose data may be
 * deleted while a browser keeps its cache, so clients must revalidate. The client of a limited API token must
 * revalidate too, because the token may lose its permission.
 */
export const decisionCacheControl = ({ open, principal }: RequestContext): string =>
  !principal.root ? "private, no-cache" : open ? "no-cache" : forEver.replace("public", "private");

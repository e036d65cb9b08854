/** The configuration of this deployment, such as its cluster and regions. It is parsed once from the variables. */
import type { ReplicaIdentity } from "../src/replica/consensus/acceptor-group.ts";
import type { ExpiryGuard } from "../src/store/shared/command.ts";
import { limits } from "../src/support/limits.ts";
import { isLocationHint, locationHints, type LocationHint } from "../src/support/names/location-hints.ts";

export interface Variables {
  /**
   * The regions of new namespaces, comma-separated: three or five of the platform's location hints. The lists that the
   * deployment had before follow after semicolons, the newest first (SPEC M13).
   */
  readonly SYNOD_REGIONS: string;
  /** The cluster's name. It is stored when a namespace is initialized, and is part of every cache key. */
  readonly SYNOD_CLUSTER: string;
  /** The data centre's name for Consul and DNS clients. By default the cluster's name. */
  readonly SYNOD_DATACENTER?: string;
  /** The region of this gateway. By default it follows from each request's origin. */
  readonly SYNOD_HOME?: string;
  /** "true": health checks may connect to loopback and private networks. */
  readonly SYNOD_CHECK_PRIVATE?: string;
  /** "true": HTTP checks may name an IP address, as in the local runtime. */
  readonly SYNOD_CHECK_ADDRESSES?: string;
  /**
   * If at least this percentage of a region's service instances miss their lease renewals together, Synod suspects an
   * outage, and delays the expiry of their leases (SPEC H1). 100: never.
   */
  readonly SYNOD_MASS_EXPIRY_PERCENT?: string;
  /** Mass expiry is delayed only in a region with at least this many instances. */
  readonly SYNOD_MASS_EXPIRY_LEAST?: string;
  /** In a suspected outage, a lease is kept for this many times its time to live. */
  readonly SYNOD_MASS_EXPIRY_HOLD_TTLS?: string;
  /** How many calls to Durable Objects the platform allows in one request. */
  readonly SYNOD_SUBREQUESTS?: string;
  /** Which lease renewals the leader may delay to commit them together (SPEC E10): "asked", "all" or "never". */
  readonly SYNOD_RENEWALS_WAIT?: string;
}

export { isLocationHint, locationHints };
export type { LocationHint };

export interface Config {
  readonly cluster: string;
  /** The data centre's name for Consul and DNS clients, in lower case. */
  readonly datacenter: string;
  /** The regions of new namespaces. An existing namespace may have moved: see `replica-client/current-regions.ts`. */
  readonly regions: readonly LocationHint[];
  /** The lists of regions that the deployment had before, the newest first. */
  readonly earlierRegions: readonly (readonly LocationHint[])[];
  /** Where a removed list may have left data (SPEC F15). Absent on a local server, whose launcher checks the lists. */
  readonly possibleRegions?: readonly LocationHint[];
  readonly home: LocationHint | null;
  /** When to delay the expiry of many leases at once, which suggests an outage (SPEC H1). Null: never. */
  readonly expiryGuard: ExpiryGuard | null;
  /** Health checks may connect to loopback and private networks. */
  readonly checkPrivate: boolean;
  /** HTTP checks may name an IP address. */
  readonly checkAddresses: boolean;
  /** How many calls one request may make. A long stream ends before it reaches this limit. */
  readonly subrequests: number;
  /** Which lease renewals may be delayed: those that ask for it, all that do not opt out, or none. */
  readonly renewalsWait: "asked" | "all" | "never";
}

const configs = new WeakMap<Variables, Config>();

/** Parses the variables, and caches the result. @throws {Error} if they are invalid. */
export function configOf(env: Variables): Config {
  const read = configs.get(env);
  if (read !== undefined) return read;
  const config = configIn(env);
  configs.set(env, config);
  return config;
}

function regionsIn(list: string): readonly LocationHint[] {
  const regions = list.split(",").map((region) => region.trim());
  const known = regions.filter(isLocationHint);
  const distinct = new Set(known);
  if (known.length !== regions.length || distinct.size !== regions.length || ![3, 5].includes(regions.length)) {
    throw new Error(`SYNOD_REGIONS must name three or five different regions of ${locationHints.join(", ")}`);
  }
  return known;
}

/** There is no default, because a deployment with other regions or another name would not find its data. */
function requiredIn(env: Partial<Variables>, name: "SYNOD_REGIONS" | "SYNOD_CLUSTER"): string {
  if (env[name] !== undefined) return textIn(env, name);
  throw new Error(
    `the variable ${name} is not set: add it to [vars] in wrangler.toml, or to the vars of the preview or environment`,
  );
}

/** Wrangler passes a number or a list in `vars` on as it is. */
const textIn = (
  env: Partial<Record<keyof Variables, string | number | readonly string[]>>,
  name: keyof Variables,
): string => String(env[name] ?? "");

function configIn(env: Variables): Config {
  const [regions = [], ...earlierRegions] = requiredIn(env, "SYNOD_REGIONS").split(";").map(regionsIn);
  if (earlierRegions.length >= limits.regions.regionLists) {
    throw new Error(`SYNOD_REGIONS must have at most ${limits.regions.regionLists} lists`);
  }
  const home = locationHints.find((region) => region === env.SYNOD_HOME) ?? null;
  return {
    cluster: requiredIn(env, "SYNOD_CLUSTER"),
    datacenter: datacenterIn(env),
    regions,
    earlierRegions,
    ...(home === null && { possibleRegions: locationHints }),
    home,
    expiryGuard: expiryGuardIn(env),
    checkPrivate: env.SYNOD_CHECK_PRIVATE === "true",
    checkAddresses: env.SYNOD_CHECK_ADDRESSES === "true",
    // The default is the limit of Cloudflare's free plan. A paid plan allows 10,000, or as many as are configured.
    subrequests: wholeIn(env, "SYNOD_SUBREQUESTS", 1000, 2 * limits.gateway.reservedCalls, 10_000_000),
    renewalsWait: renewalsWaitIn(env),
  };
}

function renewalsWaitIn(env: Variables): Config["renewalsWait"] {
  const text = textIn(env, "SYNOD_RENEWALS_WAIT").trim().toLowerCase() || "asked";
  if (text === "asked" || text === "all" || text === "never") return text;
  throw new Error("SYNOD_RENEWALS_WAIT must be asked, all or never");
}

function datacenterIn(env: Variables): string {
  const own = textIn(env, "SYNOD_DATACENTER");
  if (own === "") return textIn(env, "SYNOD_CLUSTER").toLowerCase();
  if (!/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/i.test(own)) {
    throw new Error("SYNOD_DATACENTER must have 1 to 63 letters, digits and inner hyphens: it is part of DNS names");
  }
  return own.toLowerCase();
}

function expiryGuardIn(env: Variables): ExpiryGuard | null {
  const percent = wholeIn(env, "SYNOD_MASS_EXPIRY_PERCENT", 85, 1, 100);
  const atLeast = wholeIn(env, "SYNOD_MASS_EXPIRY_LEAST", 10, 1, limits.store.guardLeasesMax);
  const holdTtls = wholeIn(env, "SYNOD_MASS_EXPIRY_HOLD_TTLS", 3, 1, limits.store.holdTtlsMax);
  return percent === 100 ? null : { percent, atLeast, holdTtls };
}

function wholeIn(
  env: Variables,
  name: "SYNOD_MASS_EXPIRY_PERCENT" | "SYNOD_MASS_EXPIRY_LEAST" | "SYNOD_MASS_EXPIRY_HOLD_TTLS" | "SYNOD_SUBREQUESTS",
  without: number,
  low: number,
  high: number,
): number {
  const text = textIn(env, name).trim();
  if (text === "") return without;
  const value = /^[0-9]{1,9}$/.test(text) ? Number(text) : -1;
  if (value < low || value > high) throw new Error(`${name} must be a whole number from ${low} to ${high}`);
  return value;
}

/**
 * The compatibility flags that Synod needs, each with what goes wrong without it. `global_fetch_strictly_public` changes
 * an app's own requests, so only a push or a health check that fails without it asks for it.
 */
const neededFlags = {
  enable_request_signal: "a client that hangs up keeps its place in the wait list of a lock",
  durable_object_io_tasks_prevent_eviction: "Cloudflare may stop a replica while a job's handler is running",
} as const;

/** Whether the Worker has a compatibility flag. Undefined outside of Cloudflare's runtime. */
export const hasFlag = (name: string): boolean | undefined =>
  (globalThis as { Cloudflare?: { compatibilityFlags?: Record<string, boolean> } }).Cloudflare?.compatibilityFlags?.[
    name
  ];

export const flagWarnings = (): readonly string[] =>
  Object.entries(neededFlags)
    .filter(([name]) => hasFlag(name) === false)
    .map(
      ([name, harm]) => `add "${name}" to the compatibility_flags of the Worker, and deploy again: without it, ${harm}`,
    );

/** How many HTTP requests one invocation may make. The free plan allows 50 of them, and 1,000 calls of objects. */
export const fetchesPerEvent = ({ subrequests }: Config): number => Math.max(50, Math.floor(subrequests / 20));

/** All lists of regions that the deployment has had, the newest first. */
export const listsOf = ({ regions, earlierRegions }: Config): readonly (readonly LocationHint[])[] => [
  regions,
  ...earlierRegions,
];

export const replicaIdentityOf = (config: Config, namespace: string, region: string): ReplicaIdentity => ({
  cluster: config.cluster,
  namespace,
  region,
  lists: listsOf(config),
  possibleRegions: config.possibleRegions ?? [],
});

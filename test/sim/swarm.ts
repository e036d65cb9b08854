/**
 * The configuration that a seed selects before the run: regions, network conditions, clock mode and enabled faults.
 * Runs with a subset of the faults reach states that runs with all faults never reach (Groce et al., "Swarm Testing",
 * 2012).
 */
import type { World } from "./world.ts";

export interface NetworkConditions {
  /** Chance that a message, or an answer, is lost. */
  readonly loss: number;
  /** Chance that a message arrives twice. */
  readonly duplication: number;
  /** Mean one-way delay between two regions, in ms. */
  readonly delayMs: number;
  /** The maximum random delay added to each message, in ms. It reorders messages. */
  readonly jitterMs: number;
}

/**
 * - `true`: all clocks are exact.
 * - `set-back`: clocks are sometimes set back. This must not make any state appear fresher (R4).
 * - `skewed`: clocks differ by less than `maxSkewMs`, which leases rely on.
 * - `wild`: clocks stop, jump by minutes and drift. Lease expiry times are not guaranteed (E2).
 * - `wrong`: a majority of the acceptors' clocks is `skewed`. All others drift, and jump either way by up to a day.
 */
export const clockModes = ["true", "set-back", "skewed", "wild", "wrong"] as const;
export type ClockMode = (typeof clockModes)[number];

export interface Swarm {
  /** By default `default`. */
  readonly namespace?: string;
  readonly regions: readonly string[];
  /** The configured lists of regions, the newest first. By default one list of all regions. */
  readonly lists?: readonly (readonly string[])[];
  readonly networkConditions: NetworkConditions;
  readonly clocks: ClockMode;
  /** Names of the enabled faults. */
  readonly faults: ReadonlySet<string>;
  /** A fault that has this variant always takes it. By default the seed selects a variant each time. */
  readonly variant?: string;
  /** How long the platform takes to confirm what an object wrote, in ms. */
  readonly confirmMs: number;
  /** Chance that an acceptor crashes while it handles a message. */
  readonly acceptorCrash: number;
  /** Chance that a replica crashes between two effects of a step. */
  readonly replicaCrash: number;
  /** Chance that an alarm fires late, and chance that it fires twice. */
  readonly badAlarm: number;
  readonly clients: number;
  /** The clock of a replica never passes its next timer, as on the platform. */
  readonly clampsClocks?: boolean;
  /** Each request reaches a gateway that remembers nothing. */
  readonly hasNewGateways?: boolean;
  /** Most requests reach a new gateway in a city. This seed selects the requests and the cities. */
  readonly citySeed?: number;
  /** An object takes one incoming call in this time, in ms. By default it takes any number. */
  readonly callMs?: number;
}

/** Cloudflare's soft limit for one object is 1,000 calls a second. */
export const platformCallMs = 1;

/** The last 25 of every 75 seeds get gateways in cities, and the platform's limit of calls. */
export const withCities = (swarm: Swarm, seed: number): Swarm =>
  seed % 75 >= 50 ? { ...swarm, citySeed: seed + 2 ** 27, callMs: platformCallMs } : swarm;

/** @param given overrides the seed's clock mode. */
export function drawSwarm(world: World, faultNames: readonly string[], given?: ClockMode): Swarm {
  const networkConditions = {
    loss: world.pick([0, 0, 0.02, 0.1, 0.2]),
    duplication: world.pick([0, 0.05, 0.3]),
    delayMs: world.pick([1, 10, 40, 100]),
    jitterMs: world.pick([0, 5, 50, 300]),
  };
  const drawn = world.pick(["true", "skewed", "set-back", "wild", "wrong", "wrong"] as const);
  const clocks = given ?? drawn;
  const faults = new Set(faultNames.filter(() => world.chance(0.5)));
  // A wrong clock at one acceptor and data loss at another are two faults among three acceptors. A timestamp that only
  // the first one accepts would block the log until the other clocks approach it (T2).
  if (clocks === "wild" || clocks === "set-back" || clocks === "wrong") {
    faults.delete("acceptor-amnesia");
    faults.add(clocks === "wrong" ? "wrong-clock" : "wild-clock");
  }
  return {
    regions: world.chance(0.8) ? ["wnam", "enam", "weur"] : ["wnam", "enam", "weur", "eeur", "oc"],
    networkConditions,
    clocks,
    faults,
    confirmMs: world.pick([0, 0, 5, 40]),
    acceptorCrash: world.pick([0, 0.002, 0.02]),
    replicaCrash: world.pick([0, 0.001, 0.01]),
    badAlarm: world.pick([0, 0.3]),
    clients: world.pick([3, 5, 8]),
  };
}

/** A run without faults. */
export const faultFree: Swarm = {
  regions: ["wnam", "enam", "weur"],
  networkConditions: { loss: 0, duplication: 0, delayMs: 10, jitterMs: 1 },
  clocks: "true",
  faults: new Set(),
  confirmMs: 0,
  acceptorCrash: 0,
  replicaCrash: 0,
  badAlarm: 0,
  clients: 5,
};

/** A run without faults, with distant regions. */
export const farRegions: Swarm = {
  ...faultFree,
  regions: ["wnam", "enam", "weur", "eeur", "oc"],
  networkConditions: { ...faultFree.networkConditions, delayMs: 100, jitterMs: 50 },
};

/** The options and the result of one simulated run, for every kind of simulation. */
import type { ClockMode, Swarm } from "./swarm.ts";
import type { Trace } from "./world.ts";

export interface RunOptions {
  readonly seed: number;
  /** Regions, network conditions and faults. By default the seed selects them. */
  readonly swarm?: Swarm;
  readonly trace?: Trace;
  /** Adds clients of the registry. */
  readonly registry?: boolean;
  /** Adds bursts of simultaneous readers. */
  readonly crowds?: boolean;
  /** Adds operators who change the acceptor set (`changes/changes.ts`). */
  readonly changes?: boolean;
  /** Leaves out most other clients than those of decisions. Every third seed has `changes`. */
  readonly decisions?: boolean;
  /** Replaces all other clients with a restore after a lost majority (`changes/restart.ts`). */
  readonly restart?: boolean;
  /** Adds clients of the public API. */
  readonly api?: boolean;
  /** Replaces all other clients with producers and workers of jobs. */
  readonly jobs?: boolean;
  /** Replaces all other clients with programs that use the client library (`library/run.ts`). */
  readonly library?: boolean;
  /** Like `library`, with workers that record when their handlers run (`test/support/handlers`). */
  readonly handlers?: boolean;
  /** Like `library`, with programs that take permits of rate limits. */
  readonly limits?: boolean;
  /** Adds the behaviour of Cloudflare, with few clients (`platform/run.ts`). */
  readonly platform?: boolean;
  /** Each request reaches a new gateway, and objects need time to start. */
  readonly cold?: boolean;
  /** By default the seed selects the clock mode. */
  readonly clocks?: ClockMode;
  /** The only checker that runs, or the workload, episode or procedure of a mode that has several. */
  readonly only?: string;
}

export interface RunResult {
  readonly traceHash: string;
  /** The number of scheduled events that ran. */
  readonly events: number;
  readonly simulatedMs: number;
  readonly counts: Readonly<Record<string, number>>;
  /** Slots of the log that were chosen. */
  readonly slots: number;
  readonly operations: number;
  readonly answered: number;
}

/** The kinds of simulation that `npm run sim -- --mode NAME` selects. Without a mode, the clients use keys, locks and leases. */
import type { ClockMode } from "./swarm.ts";

/** Flags that add clients: those of the registry, bursts of readers, and those of the public API. */
export const clientFlags = ["registry", "crowds", "api"] as const;

export type ClientFlag = (typeof clientFlags)[number];

/** Each mode, with the flags that it accepts. */
export const modes = {
  /** Service discovery with the real Checkers (`services/run.ts`). */
  services: [],
  /** Operators change the acceptor set (`changes/changes.ts`). */
  changes: clientFlags,
  /** Hardly any clients but those of decisions. Every third seed also changes the acceptor set. */
  decisions: [],
  /** A majority loses its storage (`recovery/run.ts`, `changes/restart.ts`). */
  restart: [],
  /** Queues, workflows and schedules (`jobs/run.ts`). */
  jobs: clientFlags,
  /** Programs that use the client library (`library/run.ts`). */
  library: [],
  /** Checks when the handlers of jobs really run (`library/workloads/handlers.ts`). */
  handlers: [],
  /** Programs that take permits of rate limits (`library/workloads/rate-limits.ts`). */
  limits: [],
  /** Each request reaches a new gateway, and objects need time to start (`faults/sleep.ts`). */
  cold: ["registry", "api"],
  /** The faults of Cloudflare (`platform/run.ts`). */
  platform: ["registry", "crowds"],
} as const satisfies Readonly<Record<string, readonly ClientFlag[]>>;

export type SimulationMode = keyof typeof modes;

export const modeNames = Object.keys(modes) as readonly SimulationMode[];

/** The default clients, each flag and each mode. */
export const kinds = ["keys", ...clientFlags, ...modeNames] as const;

export type Selection = Readonly<Partial<Record<SimulationMode | ClientFlag, boolean>>> & {
  readonly clocks?: ClockMode;
  readonly only?: string;
};

export const selectionOf = (kind: (typeof kinds)[number]): Selection => (kind === "keys" ? {} : { [kind]: true });

/** The command that repeats one run, and prints its events. */
export function replayCommand(seed: number, selection: Selection): string {
  return [
    "npm run sim --",
    ...modeNames.filter((mode) => selection[mode]).map((mode) => `--mode ${mode}`),
    ...clientFlags.filter((flag) => selection[flag]).map((flag) => `--${flag}`),
    ...(selection.clocks === undefined ? [] : [`--clocks ${selection.clocks}`]),
    ...(selection.only === undefined ? [] : [`--only ${selection.only}`]),
    `--seed ${seed} --trace`,
  ].join(" ");
}

/**
 * Measures several systems under one load. Each gets one turn per round, in alternating order, so that background work
 * affects all alike. A turn begins with an unmeasured warm-up, because the runtime evicts objects that are idle during
 * the other turns. Used by `bench/main.ts` and `bench/versions.ts`.
 */
import { isOnlyLibrary, loads, operationsPerRequest, requestsOf, type Load } from "./loads.ts";
import type { Options } from "./options.ts";
import { pipeline } from "./pipeline.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { since, used, type System } from "../../test/support/measuring/system.ts";
import { runWrk, type Answered } from "./wrk.ts";

/** The result of one turn. Processor time is in microseconds per operation, where available. */
export interface Trial {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly cpuUs?: number;
  readonly byRoleUs?: Readonly<Record<string, number>>;
  readonly generatorCores?: number;
}

/** All turns of one system under one load. */
export interface Series {
  readonly system: string;
  readonly load: string;
  readonly connections: number;
  readonly turns: Trial[];
}

interface Turn {
  readonly connections: number;
  readonly seconds: number;
  readonly turn: number;
}

/** Puts a system under a load for one turn. */
export type Generator = (system: System, load: Load, turn: Turn) => Promise<Answered>;

export interface Comparison {
  /** Default: HTTP requests. */
  readonly generate?: Generator;
  readonly load: Load;
  readonly connections: number;
  /** The systems in the order of the first round. Each may override the load and the connections. */
  readonly systems: readonly { readonly system: System; readonly load?: Load; readonly connections?: number }[];
}

/** @param options with `together`, all systems take their turns at the same time. */
export async function compare(
  resources: Resources,
  options: Pick<Options, "rounds" | "seconds" | "warmUpSeconds"> & { readonly together?: boolean },
  comparison: Comparison,
): Promise<readonly Series[]> {
  const all = comparison.systems.map(({ system, load = comparison.load, connections = comparison.connections }) => ({
    system,
    load,
    series: { system: system.name, load: loads[load], connections, turns: [] as Trial[] },
  }));
  const { rounds, seconds, warmUpSeconds } = options;
  const { generate = httpGenerator(resources) } = comparison;
  for (let round = 0; round < rounds; round += 1) {
    const measure = async ({ system, load, series }: (typeof all)[number]): Promise<void> => {
      const wrkRun = { connections: series.connections, seconds, turn: round };
      if (warmUpSeconds > 0) await generate(system, load, { ...wrkRun, seconds: warmUpSeconds });
      series.turns.push(await take(generate, system, load, wrkRun));
    };
    const ordered = round % 2 === 0 ? all : all.toReversed();
    if (options.together === true) await Promise.all(ordered.map(measure));
    else for (const one of ordered) await measure(one);
  }
  return all.map(({ series }) => series);
}

const httpGenerator =
  (resources: Resources): Generator =>
  async ({ name, gateways, language, token }, load, turn) => {
    if (isOnlyLibrary(load)) throw new Error(`only a library sends the load ${load}`);
    return load === "pipeline"
      ? pipeline(gateways[turn.turn % gateways.length] ?? "", turn.seconds)
      : runWrk(resources, { gateways, requests: requestsOf(load, language, token), ...turn }).catch(
          (cause: unknown) => {
            throw new Error(`${name} failed under the load ${load}`, { cause });
          },
        );
  };

async function take(generate: Generator, system: System, load: Load, turn: Turn): Promise<Trial> {
  const before = used(system);
  const answered = await generate(system, load, turn);
  const { cpuMs, byRole } = since(before, used(system));
  const operations = answered.requests * operationsPerRequest(load);
  const each = (ms: number): number => (ms * 1e3) / operations;
  return {
    perSecond: operations / answered.seconds,
    p50Ms: answered.p50Ms,
    p99Ms: answered.p99Ms,
    cpuUs: each(cpuMs),
    byRoleUs: Object.fromEntries(Object.entries(byRole).map(([role, ms]) => [role, each(ms)])),
    ...(answered.cpuMs !== undefined && { generatorCores: answered.cpuMs / 1e3 / answered.seconds }),
  };
}

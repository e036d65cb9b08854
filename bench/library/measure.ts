/**
 * Compares Synod's library with npm's `etcd3`, with BullMQ, and with itself with sharing off. Each library runs in its own
 * process with one client, which all callers use. Used by `bench/main.ts`.
 */
import type { Resources } from "../../test/support/measuring/resources.ts";
import { loads } from "../compare/loads.ts";
import { compare, type Generator, type Series } from "../compare/measure.ts";
import type { Options } from "../compare/options.ts";
import { Caller } from "./caller.ts";
import type { LibraryLoad } from "./clients.ts";
import { startContenders, type Contender } from "./contenders.ts";
import { distantPerSecond, names } from "./names.ts";
import type { Burst } from "./traffic.ts";

/** With sharing off each caller needs its own connection. More callers than these only lengthen the run. */
const mostUnsharedCallers = 64;
const warmUpCallers = 64;

/** The loads on one name, which have no rival. They are compared with the first of them. */
const ownLoads: readonly LibraryLoad[] = ["putOne", "add", "limit", "limitReserve"];

const progress = (what: string): void => void process.stderr.write(`library: ${what} ...\n`);

export async function measureLibrary(
  resources: Resources,
  options: Options,
): Promise<{ readonly series: readonly Series[]; readonly burst?: Burst }> {
  const hasAllLoads = options.only.has("library");
  const { near, distant, patient, etcd3, bullMq } = await startContenders(resources, hasAllLoads);
  const series: Series[] = [];
  if (hasAllLoads || options.only.has("library-decisions"))
    series.push(...(await rates(resources, options, "decisions", [near[1], near[0], etcd3])));
  if (hasAllLoads || options.only.has("library-locks"))
    series.push(...(await rates(resources, options, "locks", [near[0], etcd3])));
  if (!hasAllLoads) return { series };
  for (const load of ["puts", "linearizable", "enqueue"] as const) {
    const rival = load === "enqueue" ? bullMq : etcd3;
    // Synod's library takes its turn between the two that it is compared with.
    const contenders = [near[1], near[0], rival].filter((one) => one !== undefined);
    series.push(...(await rates(resources, options, load, contenders)));
    series.push(...(await latencies(resources, options, load, distant)));
  }
  for (const load of ownLoads) series.push(...(await rates(resources, options, load, [near[0]])));
  progress(`${options.burst} puts at once`);
  const caller = await Caller.start(resources, patient, "puts");
  const burst = await caller.run("burst", options.burst);
  await caller.finish();
  return { series, burst };
}

async function rates(
  resources: Resources,
  options: Options,
  load: LibraryLoad,
  contenders: readonly Contender[],
): Promise<readonly Series[]> {
  return withCallers(resources, load, contenders, async (callerOf) => {
    const generate: Generator = async ({ name }, _, { connections, seconds }) =>
      callerOf(name).run("closedLoop", connections, seconds);
    for (const { system } of contenders)
      await callerOf(system.name).run("closedLoop", warmUpCallers, options.preparedSeconds / 4);
    const turns = { ...options, warmUpSeconds: options.warmUpSeconds / 4 };
    const series: Series[] = [];
    // The lone caller comes last, because it makes too few calls to get any code compiled.
    for (const connections of options.callers.toSorted((left, right) => right - left)) {
      progress(`${loads[load]}, ${connections}`);
      const systems = contenders.filter(
        ({ system }) => system.name !== names.unshared || connections <= mostUnsharedCallers,
      );
      series.unshift(...(await compare(resources, turns, { load, connections, systems, generate })));
    }
    return series;
  });
}

async function latencies(
  resources: Resources,
  { rounds, warmUpSeconds }: Options,
  load: LibraryLoad,
  systems: readonly Contender[],
): Promise<readonly Series[]> {
  progress(`${loads[load]}, distant`);
  return withCallers(resources, load, systems, async (callerOf) => {
    const generate: Generator = async ({ name }, _, { seconds }) =>
      callerOf(name).run("openLoop", distantPerSecond, seconds);
    const turns = { rounds, seconds: 1, warmUpSeconds: 0 };
    for (const { system } of systems) await callerOf(system.name).run("openLoop", distantPerSecond, warmUpSeconds / 2);
    return compare(resources, turns, { load, connections: 1, systems, generate });
  });
}

/** Runs `task` with a process for each contender, and then verifies their writes. */
async function withCallers(
  resources: Resources,
  load: LibraryLoad,
  contenders: readonly Contender[],
  task: (callerOf: (name: string) => Caller) => Promise<readonly Series[]>,
): Promise<readonly Series[]> {
  const callers = new Map<string, Caller>();
  for (const { system, target } of contenders) callers.set(system.name, await Caller.start(resources, target, load));
  const series = await task((name) => {
    const caller = callers.get(name);
    if (caller === undefined) throw new Error(`${name} has no process`);
    return caller;
  });
  for (const caller of callers.values()) await caller.finish();
  return series;
}

/**
 * `npm run sim -- --seeds N --from S` runs one simulation per seed and prints the results. `--minutes M` limits the
 * time instead of the seeds. `--stop` ends at the first failure. `--seed S --trace` prints every event of one run.
 * `--mode NAME` selects a kind of simulation, and `--registry`, `--api` and `--crowds` add clients (`modes.ts`).
 * `--all` runs each seed in every kind of simulation. It begins at a random seed, unless `--from` names one.
 * `--clocks NAME` overrides the seed's clock mode (`swarm.ts`). `--fault NAME` injects only that fault.
 * `--only NAME` runs only one checker of `checkers/all.ts`. In the modes `library`, `services` and `restart`, it selects
 * the workload, the episode or the procedure that the seed would select otherwise.
 */
import { randomInt } from "node:crypto";
import os from "node:os";
import { setImmediate } from "node:timers/promises";
import { parseArgs } from "node:util";
import { processName } from "../../src/client/transport/process-name.ts";
import { checkers } from "./checkers/all.ts";
import { faultNames } from "./faults/all.ts";
import { replace } from "./library/globals.ts";
import { allWorkloads } from "./library/run.ts";
import {
  clientFlags,
  kinds,
  modeNames,
  modes,
  replayCommand,
  selectionOf,
  type ClientFlag,
  type Selection,
  type SimulationMode,
} from "./modes.ts";
import type { RunResult } from "./run-options.ts";
import { run } from "./run.ts";
import { episodes } from "./services/episodes/all.ts";
import { runServices } from "./services/run.ts";
import { clockModes, faultFree } from "./swarm.ts";

interface Plan {
  readonly from: number;
  /** Infinity if only `minutes` limits the runs. */
  readonly seeds: number;
  readonly minutes: number;
  readonly trace: boolean;
  readonly stop: boolean;
  /** The simulations that each seed runs, by name. */
  readonly selections: ReadonlyMap<string, Selection>;
  readonly fault: string | undefined;
}

function planOf(args: readonly string[]): Plan {
  const { values } = parseArgs({
    args: [...args],
    options: {
      seeds: { type: "string" },
      from: { type: "string" },
      seed: { type: "string" },
      minutes: { type: "string" },
      trace: { type: "boolean", default: false },
      stop: { type: "boolean", default: false },
      all: { type: "boolean", default: false },
      registry: { type: "boolean", default: false },
      crowds: { type: "boolean", default: false },
      api: { type: "boolean", default: false },
      mode: { type: "string", multiple: true },
      clocks: { type: "string" },
      fault: { type: "string" },
      only: { type: "string" },
    },
  });
  const { seed, from, seeds, minutes, trace, stop, all, only } = values;
  const clients = clientFlags.filter((flag) => values[flag]);
  const mode = modeIn(values.mode ?? [], clients);
  if (seed !== undefined && (from !== undefined || seeds !== undefined || minutes !== undefined))
    throw new Error("--seed stands alone");
  if (seeds !== undefined && minutes !== undefined) throw new Error("either --seeds or --minutes");
  const clocks = clockModes.find((mode) => mode === values.clocks);
  if (values.clocks !== undefined && clocks === undefined)
    throw new Error(`--clocks is one of ${clockModes.join(", ")}`);
  if (mode === "services" && clocks !== undefined) throw new Error("--mode services has its own clocks");
  if (trace && seed === undefined) throw new Error("--trace needs --seed");
  if (only !== undefined && !partsOf(mode).includes(only))
    throw new Error(`in this mode, --only takes ${partsOf(mode).join(", ") || "nothing"}`);
  const selection: Selection = {
    ...(mode === undefined ? {} : { [mode]: true }),
    ...Object.fromEntries(clients.map((flag) => [flag, true])),
    ...(clocks === undefined ? {} : { clocks }),
    ...(only === undefined ? {} : { only }),
  };
  if (all && (Object.keys(selection).length > 0 || values.fault !== undefined))
    throw new Error("--all selects the modes, clients, clocks and faults itself");
  const defaultFrom = all ? randomInt(1e9) : 1;
  return {
    from: whole(seed ?? from ?? String(defaultFrom), seed === undefined ? "from" : "seed"),
    seeds: seed !== undefined ? 1 : minutes !== undefined ? Infinity : whole(seeds ?? "100", "seeds"),
    minutes: minutes === undefined ? Infinity : positive(minutes, "minutes"),
    trace,
    stop,
    selections: new Map(all ? kinds.map((kind) => [kind, selectionOf(kind)]) : [[mode ?? "keys", selection]]),
    fault: faultIn(values.fault, mode === "services" || clocks !== undefined),
  };
}

function modeIn(names: readonly string[], clients: readonly ClientFlag[]): SimulationMode | undefined {
  if (names.length === 0) return undefined;
  const mode = modeNames.find((name) => name === names[0]);
  if (mode === undefined || names.length > 1) throw new Error(`--mode is one of ${modeNames.join(", ")}`);
  const accepted: readonly ClientFlag[] = modes[mode];
  const refused = clients.find((flag) => !accepted.includes(flag));
  if (refused !== undefined) throw new Error(`--mode ${mode} has its own clients, so it takes no --${refused}`);
  return mode;
}

/** The names that `--only` accepts. */
function partsOf(mode: SimulationMode | undefined): readonly string[] {
  if (mode === "library") return allWorkloads.map(({ name }) => name);
  if (mode === "services") return ["scripts", ...episodes.map(({ name }) => name)];
  if (mode === "restart") return ["restart", "recovery"];
  return mode === "jobs" || mode === "handlers" || mode === "limits" ? [] : Object.keys(checkers);
}

function faultIn(name: string | undefined, hasOwnFaults: boolean): string | undefined {
  if (name === undefined) return name;
  if (hasOwnFaults) throw new Error("--fault cannot be combined with --mode services or --clocks");
  if (!faultNames.includes(name)) throw new Error(`--fault is one of ${faultNames.join(", ")}`);
  return name;
}

function whole(text: string, name: string): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || !Number.isSafeInteger(value)) throw new Error(`--${name} must be a whole number`);
  return value;
}

function positive(text: string, name: string): number {
  const value = Number(text);
  if (!(value > 0 && value <= 100_000)) throw new Error(`--${name} must be a number above 0`);
  return value;
}

/** The real function. The output of a simulated command goes to the trace, which must not be taken for more of it. */
const write = process.stdout.write.bind(process.stdout);

const say = (text: string): void => {
  write(`${text}\n`);
};

/** An error that no code catches fails this run, instead of ending the process. */
async function simulate({ fault, trace }: Plan, seed: number, selection: Selection): Promise<RunResult> {
  const errors: unknown[] = [];
  const note = (error: unknown): void => void errors.push(error);
  process.on("uncaughtException", note);
  const result = await (selection.services === true ? runServices : run)({
    seed,
    ...selection,
    ...(fault === undefined ? {} : { swarm: { ...faultFree, faults: new Set([fault]) } }),
    ...(trace ? { trace: say } : {}),
  }).catch(note);
  // Node reports a rejected promise in the next turn of its event loop.
  await setImmediate();
  process.off("uncaughtException", note);
  if (result === undefined || errors.length > 0) throw errors[0];
  return result;
}

interface Run {
  readonly name: string;
  readonly seed: number;
  readonly selection: Selection;
}

function* runsOf({ from, seeds, selections }: Plan): Generator<Run> {
  for (let seed = from; seed < from + seeds; seed += 1)
    for (const [name, selection] of selections) yield { name, seed, selection };
}

function summary(from: number, runs: readonly Run[], failures: ReadonlySet<Run>): string {
  const failed = runs.filter((one) => failures.has(one)).map(({ seed }) => seed);
  const list = failed.length === 0 ? "" : ` (${failed.join(", ")})`;
  return `${runs.length} seeds from ${from}, ${failed.length} failed${list}`;
}

/** The library sends `HOST:PID` in its requests, and reads it only once. With the real name, each run would have another hash. */
function fixProcessName(): void {
  const restorers = [replace(os, "hostname", () => "simulated"), replace(process, "pid", 1000)];
  processName();
  for (const restore of restorers) restore();
}

async function main(plan: Plan): Promise<number> {
  fixProcessName();
  const began = performance.now();
  const totals: Record<string, number> = {};
  const runs: Run[] = [];
  const failures = new Set<Run>();
  for (const next of runsOf(plan)) {
    if (performance.now() - began >= plan.minutes * 60_000) break;
    const { seed, selection } = next;
    runs.push(next);
    try {
      const result = await simulate(plan, seed, selection);
      const { counts, events, simulatedMs, slots, operations, answered } = result;
      for (const [kind, n] of Object.entries({ ...counts, events, simulatedMs, slots, operations, answered }))
        totals[kind] = (totals[kind] ?? 0) + n;
      if (plan.seeds === 1) say(`seed ${seed}: trace ${result.traceHash}`);
    } catch (error) {
      failures.add(next);
      say(`seed ${seed} FAILED: ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
      say(`to see it: ${replayCommand(seed, selection)}`);
      if (plan.stop) break;
    }
  }
  const seconds = (performance.now() - began) / 1000;
  for (const [kind, n] of Object.entries(totals).toSorted(([a], [b]) => (a < b ? -1 : 1)))
    say(`${kind.padEnd(36)} ${n}`);
  if (plan.selections.size > 1) {
    for (const name of plan.selections.keys()) {
      const own = runs.filter((one) => one.name === name);
      say(`${name.padEnd(10)} ${summary(plan.from, own, failures)}`);
    }
  }
  const { user, system } = process.cpuUsage();
  say(
    `${summary(plan.from, runs, failures)}; ` +
      `${seconds.toFixed(1)} s, ${((user + system) / 1e6).toFixed(1)} s of processor: ` +
      `${Math.round((totals["events"] ?? 0) / seconds)} events/s, ` +
      `${Math.round((totals["simulatedMs"] ?? 0) / 1000 / seconds)} simulated s/s`,
  );
  return failures.size === 0 ? 0 : 1;
}

try {
  process.exitCode = await main(planOf(process.argv.slice(2)));
} catch (error) {
  process.stderr.write(`${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 2;
}

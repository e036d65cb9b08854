/** `npm run bench -- versions DIR [LOAD]`: compares this checkout's cluster with that of another checkout. */
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { readChoice } from "../src/cli/flags.ts";
import { UsageError } from "../src/program/errors.ts";
import { median } from "../test/support/measuring/report.ts";
import { used, type System } from "../test/support/measuring/system.ts";
import { inTurns, medianRatio } from "./comparison.ts";
import { loads, type Load } from "./http/loads.ts";
import { prepare, send } from "./http/send.ts";
import { keysOf, progress, runBenchmark, type Report, type Run } from "./run.ts";
import { startSynodCluster } from "./servers/synod.ts";

const connectionsOf: Readonly<Record<Load, readonly number[]>> = {
  decisions: [1, 63],
  "random-ids": [63],
  puts: [15, 63, 255],
  linearizable: [63],
  local: [63],
  mixed: [63],
  batch: [1],
  pipeline: [1],
};

type Figures = Readonly<Record<"perSecond" | "p50Ms" | "cpuUs", number>>;

async function measure({ resources, isQuick, rounds, words, isSet }: Run<"together">): Promise<Report> {
  const [other, only] = [words[0], readChoice("LOAD", words[1], keysOf(loads))];
  if (other === undefined || !existsSync(resolve(other, "node_modules")))
    throw new UsageError("DIR must be another checkout of Synod, with its packages installed");
  const systems = [await startSynodCluster(resources, resolve(other)), await startSynodCluster(resources)];
  for (const system of systems) await prepare(resources, system, isQuick ? 0 : 10);
  const together = isSet("together");
  const rows = [["Load", "Connections", "Per second: other -> this", "Ratio", "Median, ms", "Processor, µs", "Ratio"]];
  for (const load of only === undefined ? keysOf(loads) : [only]) {
    for (const connections of connectionsOf[load]) {
      progress(`${loads[load]}, ${connections}`);
      const turnOf =
        (system: System) =>
        async (round: number): Promise<Figures> => {
          if (!together) await send(resources, system, load, { connections, seconds: 1, round });
          const before = used(system).cpuMs;
          const answered = await send(resources, system, load, { connections, seconds: together ? 8 : 2, round });
          return { ...answered, cpuUs: ((used(system).cpuMs - before) * 1e3) / answered.operations };
        };
      const groups = together ? systems.map((system) => [system]) : [systems];
      const results = (await Promise.all(groups.map(async (group) => inTurns(rounds, group.map(turnOf))))).flat();
      const cellsOf = (figure: keyof Figures, digits: number): readonly [change: string, ratio: string] => {
        const [before = [], after = []] = results.map((turns) => turns.map((turn) => turn[figure]));
        const change = [before, after].map((values) => median(values).toFixed(digits)).join(" -> ");
        return [change, medianRatio(after, before).toFixed(2)];
      };
      rows.push([
        loads[load],
        String(connections),
        ...cellsOf("perSecond", 0),
        cellsOf("p50Ms", 1)[0],
        ...cellsOf("cpuUs", 0),
      ]);
    }
  }
  return { tables: { versions: rows } };
}

await runBenchmark({
  name: "versions",
  words: ["DIR", "[LOAD]"],
  method: `This checkout and DIR take turns under the same load of wrk. A ratio is this one's figure divided by the other's.
LOAD is one of ${keysOf(loads).join(", ")}.`,
  rounds: 5,
  flags: { together: "run both at once, so that changes of the machine's speed affect them alike" },
  switches: ["together"],
  measure,
});

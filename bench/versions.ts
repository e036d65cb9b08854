/**
 * `npm run bench -- versions DIR [LOAD] [--together]`: compares this checkout's cluster with that of DIR, which needs its packages
 * installed. They alternate under the same load, and the result is the ratio within each round. A single LOAD gets more
 * rounds. With `--together` both run at once, so that changes of the machine's speed affect them alike.
 */
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { loads, type Load } from "./compare/loads.ts";
import { compare, type Trial } from "./compare/measure.ts";
import { prepare, warmUp } from "./compare/prepare.ts";
import { Resources } from "../test/support/measuring/resources.ts";
import { startSynodCluster } from "./compare/synod.ts";
import { median, printHead, printTable } from "../test/support/measuring/report.ts";

const preparedSeconds = 10;
/** The runtime needs about this many requests to compile its hot code. */
const preparedRequests = 30_000;
const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { together: { type: "boolean", default: false } },
});
const [other, only] = positionals;
const rounds = only === undefined ? 5 : 12;
const turns = values.together
  ? { rounds, seconds: 8, warmUpSeconds: 0, together: true }
  : { rounds, seconds: 2, warmUpSeconds: 1 };
const all: readonly (readonly [Load, number])[] = [
  ["decisions", 1],
  ["decisions", 63],
  ["puts", 15],
  ["puts", 63],
  ["puts", 255],
  ["linearizable", 63],
  ["local", 63],
  ["mixed", 63],
  ["batch", 1],
  ["pipeline", 1],
];

const contests = all.filter(([load]) => only === undefined || load === only);

async function run(resources: Resources, root: string): Promise<void> {
  const systems = [];
  for (const checkout of [resolve(root), resolve(import.meta.dirname, "..")]) {
    const system = await startSynodCluster(resources, checkout);
    await prepare(system);
    await warmUp(resources, system, preparedSeconds, preparedRequests);
    systems.push({ system: { ...system, name: checkout } });
  }
  const rows = [
    ["load", "connections", "other, per s", "this, per s", "ratio", "p50, ms", "CPU, µs each", "CPU ratio"],
  ];
  for (const [load, connections] of contests) {
    const [before, after] = await compare(resources, turns, { load, connections, systems });
    if (before === undefined || after === undefined) throw new Error("a version was not measured");
    const of = (read: (turn: Trial) => number, digits = 0): readonly string[] =>
      [before, after].map((series) => median(series.turns.map(read)).toFixed(digits));
    const ratio = (read: (turn: Trial) => number): string => {
      const others = before.turns.map(read);
      return median(after.turns.map((turn, round) => read(turn) / (others[round] ?? Number.NaN))).toFixed(2);
    };
    const ms = of(({ p50Ms }) => p50Ms, 1).join(" -> ");
    const cpu = ({ cpuUs = Number.NaN }: Trial): number => cpuUs;
    rows.push([
      loads[load],
      String(connections),
      ...of((turn) => turn.perSecond),
      ratio(({ perSecond }) => perSecond),
      ms,
      of(cpu).join(" -> "),
      ratio(cpu),
    ]);
  }
  printTable(rows);
}

if (other === undefined) throw new TypeError("which other checkout? npm run bench -- versions DIR [LOAD] [--together]");
if (contests.length === 0) throw new TypeError(`LOAD is one of ${[...new Set(all.map(([load]) => load))].join(", ")}`);
printHead(
  "npm run bench -- versions",
  `Medians of ${turns.rounds} rounds of ${turns.seconds} s in which both ${values.together ? "run at once" : "have a turn"}.`,
);
const resources = await Resources.open();
try {
  await run(resources, other);
} finally {
  await resources.end();
}

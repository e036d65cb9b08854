/** `npm run bench -- expiry`: many keys that expire at one instant beside etcd, and the cost of ten times as many ends. */
import { resolve } from "node:path";
import { median } from "../test/support/measuring/report.ts";
import { midnightOfEtcd, midnightOfSynod, otherPauseMs, restMs, type Midnight } from "./expiry/midnight.ts";
import { costOfEnds, kinds, type Cost, type Kind } from "./expiry/scaling.ts";
import { keysOf, progress, runBenchmark, whole, withResources, type Report, type Run, type Table } from "./run.ts";
import { installedEtcd } from "./servers/etcd.ts";

const parts = ["midnight", "scaling"] as const;
const flags = {
  parts: `of ${parts.join(", ")} (both)`,
  keys: "the keys that expire at one instant (40,000)",
  kinds: `of ${keysOf(kinds).join(", ")}, for the second table (all)`,
  scale: "multiplies the numbers of the second table (1). With 4, it has 400,000 keys",
  root: "another checkout, which the first table measures instead of this one",
};

function midnightRow(name: string, rounds: readonly Midnight[]): readonly string[] {
  const of = (figure: (one: Midnight) => number): number => median(rounds.map(figure));
  const seconds = (figure: (one: Midnight) => number): string => (of(figure) / 1e3).toFixed(2);
  const failures = Math.max(...rounds.map((one) => one.listFailures));
  return [
    name,
    name === "etcd" ? "" : whole(of((one) => one.commands)),
    seconds((one) => one.otherLongestMs),
    `${seconds((one) => one.emptyListMs)}${failures > 0 ? `, after ${failures} failed` : ""}`,
    whole(Math.max(...rounds.map((one) => one.shownKeys))),
    seconds((one) => one.cpuMs),
    name === "etcd" ? "" : rounds.some((one) => one.isLockLost) ? "lost" : "kept",
  ];
}

async function midnightTable(keys: number, rounds: number, root: string | undefined): Promise<Table> {
  const [synod, etcd] = [[] as Midnight[], [] as Midnight[]];
  for (let round = 0; round < rounds; round += 1) {
    synod.push(await withResources(async (own) => midnightOfSynod(own, keys, root && resolve(root))));
    etcd.push(await withResources(async (own) => midnightOfEtcd(own, keys)));
    progress(`Synod ${JSON.stringify(synod.at(-1))}, etcd ${JSON.stringify(etcd.at(-1))}`);
  }
  const times = ["Another client's longest put, s", "Until a list is empty, s"];
  return [
    [`${whole(keys)} keys`, "Commands", ...times, "Expired keys in a list", "Processor, s", "Another client's lock"],
    midnightRow("Synod", synod),
    midnightRow("etcd", etcd),
  ];
}

async function scalingTable(wanted: readonly Kind[], share: number): Promise<Table> {
  const figures = ["commands", "rowsRead", "rowsWritten", "cpuMs"] as const satisfies readonly (keyof Cost)[];
  const rows = [["Due together", "Commands", "Rows read", "Rows written", "Processor, ms"]];
  for (const kind of wanted) {
    const count = kinds[kind].count * share;
    const few = await withResources(async (own) => costOfEnds(own, kind, count));
    progress(`${kind}: ${JSON.stringify(few)}`);
    const many = await withResources(async (own) => costOfEnds(own, kind, 10 * count));
    const ratioOf = (name: keyof Cost): string => `${whole(many[name])} (× ${(many[name] / few[name]).toFixed(1)})`;
    rows.push([`${whole(count)} ${kind}`, ...figures.map((name) => whole(few[name]))]);
    rows.push([`${whole(10 * count)} ${kind}`, ...figures.map(ratioOf)]);
  }
  return rows;
}

async function measure({ isQuick, rounds, choices, integer, text }: Run<keyof typeof flags>): Promise<Report> {
  const wanted = choices("parts", parts) ?? parts;
  const programs = wanted.includes("midnight") ? [installedEtcd()] : [];
  const tables: Record<string, Table> = {};
  if (wanted.includes("midnight"))
    tables["midnight"] = await midnightTable(integer("keys", isQuick ? 2_000 : 40_000), rounds, text("root"));
  if (wanted.includes("scaling"))
    tables["due-together"] = await scalingTable(
      choices("kinds", keysOf(kinds)) ?? keysOf(kinds),
      isQuick ? 0.02 : integer("scale", 1),
    );
  return { tables, programs };
}

await runBenchmark({
  name: "expiry",
  method: `The first table uses three processes. Synod's keys have the same \`expires\`, and etcd's share one lease. From that instant on, a client
lists their prefix until the list is empty. Another client puts 5 bytes every ${otherPauseMs} ms at another member, and in Synod holds a lock
with a ttl of 5 s. Processor time is that of all servers, until they have rested for ${restMs / 1e3} s. The figures are medians of the rounds.
The second table counts in one process with three regions. The clock jumps past all ends, as after an outage. So a lease first gets a
grace, and an instance then a hold too, each with one command. Rows are those of all replicas and acceptors.`,
  rounds: 3,
  flags,
  measure,
});

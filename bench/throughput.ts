/**
 * `npm run bench -- throughput`: compares three Synod processes with three etcd members under the same load. Both make writes durable
 * on disk before they answer. The load comes from the libraries, from wrk, and from etcd's Go client.
 */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { printBridge } from "./compare/bridge.ts";
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { Watchers } from "./compare/fan-out.ts";
import { keyCount, loads, putsPerRequest, defaultConnections, valueBytes, type Load } from "./compare/loads.ts";
import { compare, type Series } from "./compare/measure.ts";
import { pipelinedPuts } from "./compare/pipeline.ts";
import { help, readOptions, type Options } from "./compare/options.ts";
import { prepare, warmUp } from "./compare/prepare.ts";
import { Resources } from "../test/support/measuring/resources.ts";
import { startSynodCluster } from "./compare/synod.ts";
import { since, used, type System } from "../test/support/measuring/system.ts";
import { cells, head, type Row } from "./compare/table.ts";
import { circumstances, median, printHead, printTable } from "../test/support/measuring/report.ts";
import { measureLibrary } from "./library/measure.ts";
import { libraryTables } from "./library/tables.ts";
import type { Burst } from "./library/traffic.ts";

const progress = (what: string): void => void process.stderr.write(`${what} ...\n`);

interface Compared {
  readonly synod: System;
  readonly etcd: System;
}

async function start(resources: Resources): Promise<Compared> {
  const [etcd, synod] = [await startEtcdMembers(resources), await startSynodCluster(resources)];
  for (const system of [synod, etcd]) await prepare(system);
  return { synod, etcd };
}

const kinds = ["decisions", "puts", "linearizable", "local", "mixed"] as const;

class Results {
  readonly all: Series[] = [];
  readonly #rows: Row[] = [];

  async kind(resources: Resources, options: Options, compared: Compared, load: Load): Promise<void> {
    const systems = [{ system: compared.synod }, { system: compared.etcd }];
    for (const connections of options.connections) {
      progress(`${loads[load]}, ${connections}`);
      const [subject, rival] = await compare(resources, options, { load, connections, systems });
      if (subject === undefined || rival === undefined) throw new Error("a system was not measured");
      this.all.push(subject, rival);
      this.#rows.push({ title: loads[load], connections: String(connections), subject, rival });
    }
  }

  /** Many small writes from one client. */
  async oneClient(resources: Resources, options: Options, { synod, etcd }: Compared): Promise<void> {
    const systems = [
      { system: synod },
      { system: etcd },
      { system: synod, load: "pipeline" },
      { system: etcd, load: "puts", connections: defaultConnections },
    ] as const;
    progress(`${loads.batch}, ${loads.pipeline}`);
    const series = await compare(resources, options, { load: "batch", connections: 1, systems });
    const [batch, transactions, pipelined, puts] = series;
    if (batch === undefined || transactions === undefined || pipelined === undefined || puts === undefined) {
      throw new Error("a system was not measured");
    }
    this.all.push(...series);
    for (const [title, subject] of [
      [`one client, \`/batch\` of ${putsPerRequest} puts`, batch],
      [`one client, \`/pipeline\`, ${pipelinedPuts} puts unanswered`, pipelined],
    ] as const) {
      this.#rows.push({ title: `${title}; etcd: transactions`, connections: "1", subject, rival: transactions });
      const connections = `1; etcd: ${defaultConnections}`;
      this.#rows.push({ title: `${title}; etcd: its puts`, connections, subject, rival: puts });
    }
  }

  async fanOut(resources: Resources, options: Options, { synod, etcd }: Compared): Promise<void> {
    progress("watch fan-out");
    const [paced, flooding] = options.warmUpSeconds === 0 ? [20, 40] : [40, 100];
    const both = [];
    for (const system of [synod, etcd]) {
      const watchers = await Watchers.open(resources, system, options.watchers);
      await watchers.tellAll(0);
      const series: Series = { system: system.name, load: "watch fan-out", connections: options.watchers, turns: [] };
      both.push({ system, watchers, series });
    }
    for (let round = 0; round < options.rounds; round += 1) {
      for (const { system, watchers, series } of both) {
        const took: number[] = [];
        for (let count = 0; count < paced; count += 1) took.push(await watchers.tellAll(round));
        took.sort((left, right) => left - right);
        const before = used(system);
        const perSecond = await watchers.flood(flooding, round);
        const { cpuMs } = since(before, used(system));
        const each = (ms: number): number => (ms * 1e3) / (flooding * options.watchers);
        const p99Ms = took[Math.floor(took.length * 0.99)] ?? 0;
        series.turns.push({ perSecond, p50Ms: median(took), p99Ms, cpuUs: each(cpuMs) });
      }
    }
    const [subject, rival] = both.map(({ series }) => series);
    if (subject === undefined || rival === undefined) throw new Error("a system was not measured");
    this.all.push(subject, rival);
    const title = "watch fan-out: events told; from a write to the last watcher";
    this.#rows.push({ title, connections: `1 writer, ${options.watchers} watchers`, subject, rival });
  }

  print(): void {
    printTable([head, ...this.#rows.map(cells)]);
  }
}

function printMemory(before: ReadonlyMap<string, number>, { synod, etcd }: Compared): void {
  const systems = [synod, etcd];
  printTable([
    ["resident memory of all processes, MiB", ...systems.map(({ name }) => name)],
    ["before the loads", ...systems.map(({ name }) => (before.get(name) ?? 0).toFixed(0))],
    ["after them", ...systems.map((system) => used(system).residentMiB.toFixed(0))],
  ]);
}

async function run(options: Options, resources: Resources): Promise<readonly Series[]> {
  const compared = await start(resources);
  const before = new Map<string, number>();
  const { synod, etcd } = compared;
  for (const system of [synod, etcd]) before.set(system.name, used(system).residentMiB);
  progress("warm-up");
  const measured = kinds.filter((load) => options.only.has(load));
  for (const system of [synod, etcd]) await warmUp(resources, system, options.preparedSeconds);
  // Decisions run other code than the puts and gets of the warm-up.
  if (options.only.has("decisions")) {
    const systems = [{ system: synod }, { system: etcd }];
    const turn = { rounds: 1, seconds: options.preparedSeconds, warmUpSeconds: 0 };
    await compare(resources, turn, { load: "decisions", connections: defaultConnections, systems });
  }
  const results = new Results();
  for (const load of measured) await results.kind(resources, options, compared, load);
  if (options.only.has("batch")) await results.oneClient(resources, options, compared);
  if (options.only.has("fan-out")) await results.fanOut(resources, options, compared);
  results.print();
  printMemory(before, compared);
  if (options.only.has("bridge")) results.all.push(...(await printBridge(resources, options, compared)));
  return results.all;
}

async function withResources(task: (resources: Resources) => Promise<void>): Promise<void> {
  const resources = await Resources.open();
  try {
    await task(resources);
  } finally {
    await resources.end();
  }
  resources.log.check();
}

async function main(): Promise<void> {
  const options = readOptions(process.argv.slice(2));
  if (options === null) {
    process.stdout.write(help);
    return;
  }
  const etcd = /etcd Version: (\S+)/.exec(spawnSync("etcd", ["--version"], { encoding: "utf8" }).stdout ?? "")?.[1];
  const wrk = /\d[\d.]+/.exec(spawnSync("wrk", ["-v"], { encoding: "utf8" }).stdout ?? "")?.[0];
  if (etcd === undefined || wrk === undefined) throw new Error("install Debian's packages etcd-server and wrk");
  const command = `npm run bench -- throughput ${process.argv.slice(2).join(" ")}`.trim();
  printHead(
    command,
    `etcd ${etcd}, wrk ${wrk}. Median (lowest-highest) of ${options.rounds} round(s) of ${options.seconds} s in which everybody has a turn; ratios are of
turns of the same round. ${keyCount} keys, values of ${valueBytes} bytes, three members or regions on this machine, no distance between them. The
generator shares the cores with what it measures.`,
  );
  const series: Series[] = [];
  let burst: Burst | undefined;
  const save = (): void => {
    if (options.json === undefined) return;
    writeFileSync(options.json, `${JSON.stringify({ command, ...circumstances(), options, series, burst })}\n`);
  };
  // The library has its own servers, so that its waiting jobs do not count as memory of the other loads.
  if ([...options.only].some((part) => part.startsWith("library"))) {
    await withResources(async (resources) => {
      const measured = await measureLibrary(resources, options);
      series.push(...measured.series);
      ({ burst } = measured);
      for (const table of libraryTables(series, burst)) printTable(table);
      save();
    });
  }
  if ([...options.only].every((part) => part.startsWith("library"))) return;
  await withResources(async (resources) => {
    series.push(...(await run(options, resources)));
    save();
  });
}

await main().catch((error: unknown) => {
  process.stderr.write(`bench: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exitCode = 1;
});

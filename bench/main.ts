/**
 * `npm run bench`: compares three Synod processes with three etcd members under the same load. Both make writes durable
 * on disk before they answer. The load comes from the libraries, from wrk, and from etcd's Go client. Also measures the
 * upper bounds of the runtime and the disk. `npm run bench:quick` takes three minutes.
 */
import { spawnSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { printBridge } from "./compare/bridge.ts";
import { startCeilings } from "./compare/ceilings.ts";
import { syncs } from "./compare/disk.ts";
import { startEtcdMembers } from "../test/support/measuring/etcd.ts";
import { printFairness } from "./compare/fairness.ts";
import { Watchers } from "./compare/fan-out.ts";
import { keyCount, loads, putsPerRequest, defaultConnections, valueBytes, type Load } from "./compare/loads.ts";
import { compare, type Series } from "./compare/measure.ts";
import { pipelinedPuts } from "./compare/pipeline.ts";
import { help, readOptions, type Options } from "./compare/options.ts";
import { prepare, warmUp } from "./compare/prepare.ts";
import { printProbed } from "./compare/probed.ts";
import { Resources } from "../test/support/measuring/resources.ts";
import { startSynodCluster, startSynodSingle } from "./compare/synod.ts";
import { since, used, type System } from "../test/support/measuring/system.ts";
import { cells, head, spread, type Row } from "./compare/table.ts";
import { circumstances, median, printHead, printTable } from "../test/support/measuring/report.ts";
import { printTokens } from "./compare/tokens.ts";
import { printWatched } from "./compare/watched.ts";
import { measureLibrary } from "./library/measure.ts";
import { libraryTables } from "./library/tables.ts";
import type { Burst } from "./library/traffic.ts";

const progress = (what: string): void => void process.stderr.write(`${what} ...\n`);

interface Compared {
  readonly synod: System;
  /** Present only if the run includes the default number of connections. */
  readonly single: System | undefined;
  readonly etcd: System;
  readonly ceilings: Awaited<ReturnType<typeof startCeilings>>;
}

async function start(resources: Resources, { connections }: Options): Promise<Compared> {
  const ceilings = await startCeilings(resources);
  const etcd = await startEtcdMembers(resources);
  const synod = await startSynodCluster(resources);
  const single = connections.includes(defaultConnections) ? await startSynodSingle(resources) : undefined;
  for (const system of [synod, single, etcd]) if (system !== undefined) await prepare(system);
  return { synod, single, etcd, ceilings };
}

const kinds = ["decisions", "puts", "linearizable", "local", "mixed"] as const;

/** Each ceiling is measured in the same rounds as the load that it bounds. */
const besides: Readonly<Partial<Record<Load, readonly (keyof Compared["ceilings"])[]>>> = {
  puts: ["row", "replicated"],
  linearizable: ["object"],
  local: ["hello"],
};

class Results {
  readonly all: Series[] = [];
  readonly #rows: Row[] = [];
  readonly #ceilings = new Map<string, Series>();

  async kind(resources: Resources, options: Options, compared: Compared, load: Load): Promise<void> {
    const { synod, single, etcd, ceilings } = compared;
    for (const connections of options.connections) {
      progress(`${loads[load]}, ${connections}`);
      const beside = besides[load] ?? [];
      const also = connections === defaultConnections ? single : undefined;
      const systems = [synod, etcd, also, ...beside.map((step) => ceilings[step])].filter(
        (system) => system !== undefined,
      );
      const comparison = { load, connections, systems: systems.map((system) => ({ system })) };
      const series = await compare(resources, options, comparison);
      this.all.push(...series);
      const of = (system: System | undefined): Series | undefined => series.find((one) => one.system === system?.name);
      const rival = of(etcd);
      for (const step of beside) {
        const limit = of(ceilings[step]);
        if (limit !== undefined) this.#ceilings.set(`${step} ${connections}`, limit);
      }
      for (const [title, subject] of [
        [loads[load], of(synod)],
        [`${loads[load]}, \`npm start\``, of(also)],
      ] as const) {
        if (subject !== undefined) this.#rows.push({ title, connections: String(connections), subject, rival });
      }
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

  disk(resources: Resources, options: Options): void {
    progress("the disk");
    const turns = Array.from({ length: options.rounds }, () => syncs(resources, options.seconds));
    const subject = { system: "disk", load: "512 bytes and fdatasync", connections: 1, turns };
    this.all.push(subject);
    this.#rows.push({ title: "ceiling: 512 bytes and fdatasync, one after the other", connections: "1", subject });
  }

  print(): void {
    const rows = this.#rows.map((row) => ({ ...row, ceilings: this.#shares(row) }));
    for (const subject of this.#ceilings.values()) {
      rows.push({
        title: `ceiling: ${subject.system}`,
        connections: String(subject.connections),
        subject,
        ceilings: [],
      });
    }
    printTable([head, ...rows.map(cells)]);
  }

  #shares({ connections, subject }: Row): readonly (Series | undefined)[] {
    if (![loads.puts, loads.linearizable, loads.local, loads.mixed].some((load) => load === subject.load)) return [];
    return (["hello", "object", "row", "replicated"] as const).map((step) =>
      this.#ceilings.get(`${step} ${connections}`),
    );
  }
}

function printMemory(before: ReadonlyMap<string, number>, { synod, single, etcd }: Compared): void {
  const systems = [synod, single, etcd].filter((system) => system !== undefined);
  printTable([
    ["resident memory of all processes, MiB", ...systems.map(({ name }) => name)],
    ["before the loads", ...systems.map(({ name }) => (before.get(name) ?? 0).toFixed(0))],
    ["after them", ...systems.map((system) => used(system).residentMiB.toFixed(0))],
  ]);
}

/** Where Synod's time goes: by process, for each operation. */
function printProcesses(all: readonly Series[], { synod }: Compared): void {
  const roles = synod.roots.map(({ role }) => role);
  const rows = all.flatMap(({ system, load, connections, turns }) => {
    if (system !== synod.name || turns[0]?.byRoleUs === undefined) return [];
    const of = (role: string): string => spread([median(turns.map(({ byRoleUs }) => byRoleUs?.[role] ?? 0))], 0);
    return [[load, String(connections), ...roles.map(of)]];
  });
  printTable([["Synod's CPU by process, µs each", "connections", ...roles], ...rows]);
}

async function run(options: Options, resources: Resources): Promise<readonly Series[]> {
  const compared = await start(resources, options);
  const before = new Map<string, number>();
  const { synod, single, etcd, ceilings } = compared;
  for (const system of [synod, single, etcd]) {
    if (system !== undefined) before.set(system.name, used(system).residentMiB);
  }
  progress("warm-up");
  const measured = kinds.filter((load) => options.only.has(load));
  const measuredCeilings = measured.flatMap((load) => besides[load] ?? []).map((step) => ceilings[step]);
  for (const system of [synod, single, etcd, ...measuredCeilings]) {
    if (system !== undefined) await warmUp(resources, system, options.preparedSeconds);
  }
  // Decisions run other code than the puts and gets of the warm-up.
  if (options.only.has("decisions")) {
    const systems = [synod, single, etcd].flatMap((system) => (system === undefined ? [] : { system }));
    const turn = { rounds: 1, seconds: options.preparedSeconds, warmUpSeconds: 0 };
    await compare(resources, turn, { load: "decisions", connections: defaultConnections, systems });
  }
  const results = new Results();
  for (const load of measured) await results.kind(resources, options, compared, load);
  if (options.only.has("batch")) await results.oneClient(resources, options, compared);
  if (options.only.has("fan-out")) await results.fanOut(resources, options, compared);
  if (options.only.has("disk")) results.disk(resources, options);
  results.print();
  printMemory(before, compared);
  printProcesses(results.all, compared);
  if (options.only.has("bridge")) results.all.push(...(await printBridge(resources, options, compared)));
  if (options.only.has("tokens")) results.all.push(...(await printTokens(resources, options)));
  if (options.only.has("fairness")) await printFairness(resources, options, synod);
  if (options.only.has("watched")) await printWatched(options, synod);
  if (options.only.has("probe")) await printProbed(resources, options, synod);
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
  const command = `npm run bench -- ${process.argv.slice(2).join(" ")}`.trim();
  printHead(
    command,
    `etcd ${etcd}, wrk ${wrk}. Median (lowest-highest) of ${options.rounds} round(s) of ${options.seconds} s in which everybody has a turn; ratios are of
turns of the same round. ${keyCount} keys, values of ${valueBytes} bytes, three members or regions on this machine, no distance between them. The
generator shares the cores with what it measures. Ceilings stand in the columns of Synod, whose runtime they are.`,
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

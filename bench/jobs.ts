/** `npm run bench:jobs`: Synod's job queues next to BullMQ on Redis, in turns within one run. Prints the goals that are missed. */
import { explain, UsageError } from "../src/cli/errors.ts";
import { readFlags } from "../src/cli/flags.ts";
import { limits } from "../src/support/limits.ts";
import { syncs } from "./compare/disk.ts";
import { Resources } from "./compare/resources.ts";
import { startSynodSingle } from "./compare/synod.ts";
import { measureBacklog, smallBacklog } from "./jobs/backlog.ts";
import { startBullMq } from "./jobs/bullmq.ts";
import type { Contender } from "./jobs/contender.ts";
import { synodAt } from "./jobs/synod.ts";
import { phases, ratesOf, startTimesOf } from "./jobs/turns.ts";
import type { Load, Rates } from "./jobs/turns.ts";
import { median, print, printHead, printTable } from "./report.ts";

const help = `Job queues: Synod next to BullMQ. Needs redis-server and the npm registry.

  npm run bench:jobs -- [flags]

  --rounds N    turns of each system under each load (3)
  --backlog N   instead: counts the rows that a claim reads while N jobs wait
`;

const clientCounts = [1, 8, 64];
const loads: readonly Load[] = [
  ...clientCounts.map((clients) => ({ clients, batch: 1, calls: clients === 1 ? 128 : 256 })),
  ...clientCounts.map((clients) => ({ clients, batch: 100, calls: Math.max(24, clients) })),
];
const warmUps: readonly Load[] = [
  { clients: 16, batch: 1, calls: 800 },
  { clients: 4, batch: 100, calls: 16 },
];
const startGoalMs = 10;
const startSamples = 40;

/** @param contenders Synod first, then the one that it should beat. @returns the missed goals. */
async function compareRates(contenders: readonly Contender[], rounds: number): Promise<readonly string[]> {
  const missed: string[] = [];
  const rows = [
    [
      "jobs per second",
      "batch",
      "workers",
      ...contenders.map(({ name }) => name),
      "ratio to synced",
      "server µs per job",
    ],
  ];
  for (const load of loads) {
    process.stderr.write(`measuring: batch ${load.batch}, workers ${load.clients}\n`);
    const turns = contenders.map((): Rates[] => []);
    for (let round = 0; round < rounds; round += 1)
      for (const [at, contender] of contenders.entries()) turns[at]?.push(await ratesOf(contender, load));
    for (const phase of phases) {
      const rates = turns.map((own) => own.map((turn) => turn[phase].perSecond));
      const ratio = median(rates[0]?.map((rate, round) => rate / (rates[1]?.[round] ?? Number.NaN)) ?? []);
      const cpu = turns.map((own) => median(own.map((turn) => turn[phase].cpuUs)).toFixed(0)).join(" / ");
      rows.push([
        phase,
        String(load.batch),
        String(load.clients),
        ...rates.map((own) => median(own).toFixed(0)),
        ratio.toFixed(2),
        cpu,
      ]);
      if (load.batch > 1 && !(ratio > 1))
        missed.push(`${phase} in batches, workers: ${load.clients}: ${ratio.toFixed(2)} of synced BullMQ`);
    }
  }
  printTable(rows);
  return missed;
}

async function compareStarts(contenders: readonly Contender[]): Promise<readonly string[]> {
  const missed: string[] = [];
  const rows = [["median ms from enqueue to start, by waiting workers", ...contenders.map(({ name }) => name)]];
  for (const workers of clientCounts) {
    const medians: number[] = [];
    for (const contender of contenders) medians.push(median(await startTimesOf(contender, workers, startSamples)));
    rows.push([String(workers), ...medians.map((ms) => ms.toFixed(1))]);
    const [own = Infinity] = medians;
    if (own >= startGoalMs)
      missed.push(`enqueue to start, workers: ${workers}: ${own.toFixed(1)} ms, not below ${startGoalMs}`);
  }
  printTable(rows);
  return missed;
}

async function compare(resources: Resources, rounds: number): Promise<void> {
  const bullMq = await startBullMq(resources);
  const { gateways, roots } = await startSynodSingle(resources);
  const launcher = roots.find(({ role }) => role === "launcher");
  const contenders = [synodAt(gateways[0] ?? "", launcher?.pid ?? 0), ...bullMq.contenders];
  printHead(
    "npm run bench:jobs",
    `Synod as \`npm start\` runs it: three copies in one process. ${bullMq.versions}: one copy. All clients share one process.
Medians of ${rounds} rounds. One sync of the disk takes ${syncs(resources, 1).p50Ms.toFixed(2)} ms.`,
  );
  for (const contender of contenders) for (const load of warmUps) await ratesOf(contender, load);
  const missed = [...(await compareRates(contenders, rounds)), ...(await compareStarts(contenders))];
  print(missed.length === 0 ? "All goals are met." : missed.map((goal) => `MISSED: ${goal}`).join("\n"));
}

function whole(flag: string, text: string, least: number, most: number): number {
  if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
  throw new UsageError(`${flag} must be a whole number from ${least} to ${most}, not "${text}"`);
}

async function main(): Promise<void> {
  const { help: wanted, values } = readFlags(["rounds", "backlog"], process.argv.slice(2));
  if (wanted) return print(help);
  const resources = await Resources.open();
  try {
    if (values.backlog === undefined) return await compare(resources, whole("--rounds", values.rounds ?? "3", 1, 100));
    const backlog = whole("--backlog", values.backlog, smallBacklog, limits.waitingJobs);
    printHead(
      `npm run bench:jobs -- --backlog ${backlog}`,
      "Rows of all replicas and acceptors; medians of three requests.",
    );
    if (!(await measureBacklog(resources, backlog))) process.exitCode = 1;
  } finally {
    await resources.end();
  }
}

await main().catch(explain);

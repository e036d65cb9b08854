/** `npm run bench -- jobs`: Synod's job queues against its own puts and against BullMQ, in turns within one run. */
import { explain, UsageError } from "../src/program/errors.ts";
import { readFlags } from "../src/cli/flags.ts";
import { Synod } from "../src/client/index.ts";
import { startCluster } from "../src/launcher/cluster.ts";
import { limits } from "../src/support/limits.ts";
import { urlOf } from "../test/support/processes/gateway.ts";
import { Resources } from "../test/support/measuring/resources.ts";
import { startCounted, type Counted } from "../test/support/cost/counted.ts";
import { SteadyNamespace } from "./cost/jobs.ts";
import { startBullMq } from "./jobs/bullmq.ts";
import { byClients, data, type Contender } from "./jobs/contender.ts";
import { startTimes, type Placement } from "./jobs/starts.ts";
import { ratesOf, sharedRateOf, timed, type Load, type Rate } from "./jobs/turns.ts";
import { median, print, printHead, printTable } from "../test/support/measuring/report.ts";
import { placeTrips } from "./servers/places.ts";

const help = `Job queues: Synod against its own puts and against BullMQ. Needs redis-server and the npm registry.

  npm run bench -- jobs [flags]

  --short       one round with fewer loads, in about two minutes
  --rounds N    turns of each system under each load (3)
  --only PART   adds, rates, or starts
`;

const parts = ["adds", "rates", "starts"] as const;

interface Run {
  readonly resources: Resources;
  readonly synod: Counted;
  readonly steady: SteadyNamespace;
  readonly bullMq: Contender;
  readonly rounds: number;
  readonly isShort: boolean;
}

/** One line of the result. A goal is the least ratio, or with `atMost` the greatest. */
interface Line {
  readonly title: string;
  readonly own: string;
  readonly other: string;
  readonly ratio: number;
  readonly goal: number | { readonly atMost: number } | null;
  readonly note: string;
}

/** @param turns Synod's rate and the other one, for each round. */
function rateLine(title: string, goal: number | null, turns: readonly (readonly [Rate, Rate])[]): Line {
  const both = (field: keyof Rate) =>
    [0, 1].map((at) => median(turns.map((turn) => turn[at]?.[field] ?? 0)).toFixed(0));
  const [own = "", other = ""] = both("perSecond");
  const ratio = median(turns.map(([first, second]) => first.perSecond / second.perSecond));
  return { title, own, other, ratio, goal, note: `server µs for each: ${both("cpuUs").join(" / ")}` };
}

/**
 * Adds and puts come from the library. Plain HTTP requests would be about twice as fast as its unshared calls: they need
 * no `fetch`, and without an idempotency key they write half as many rows.
 */
async function adds({ synod, steady, bullMq, rounds, isShort }: Run): Promise<readonly Line[]> {
  const load = { clients: 64, batch: 1, calls: isShort ? 3200 : 6400 };
  const client = new Synod(synod.url, { namespace: steady.name, timeout: 60 });
  const value = JSON.stringify(data);
  const putAll = async (): Promise<void> =>
    byClients(load.clients, load.calls, async (_, at) => client.put(String(at), value));
  const turns: Record<"puts" | "bullMq", (readonly [Rate, Rate])[]> = { puts: [], bullMq: [] };
  for (let round = 0; round <= rounds; round += 1) {
    await steady.age();
    const puts = await timed(synod.single.pid, load.calls, putAll);
    await steady.age();
    const [own, other] = [await ratesOf(steady.contender, load), await ratesOf(bullMq, load)];
    // The first round lets the runtimes compile their code.
    if (round === 0) continue;
    turns.puts.push([own.added, puts]);
    turns.bullMq.push([own.added, other.added]);
  }
  client.close();
  return [
    rateLine("single adds a second from 64 callers / puts", 0.8, turns.puts),
    rateLine("single adds a second from 64 callers / BullMQ", null, turns.bullMq),
  ];
}

async function rates({ steady, bullMq, rounds, isShort }: Run): Promise<readonly Line[]> {
  const loads: readonly Load[] = [
    { clients: 64, batch: 1, calls: isShort ? 1920 : 3840 },
    ...(isShort ? [8] : [1, 8, 64]).map((clients) => ({ clients, batch: 100, calls: isShort ? 64 : 128 })),
  ];
  await ratesOf(bullMq, { clients: 8, batch: 100, calls: limits.jobs.endedJobs / 100 });
  const lines: Line[] = [];
  for (const load of loads) {
    const turns: Record<"added" | "worked", (readonly [Rate, Rate])[]> = { added: [], worked: [] };
    for (let round = 0; round < rounds; round += 1) {
      await steady.age();
      const [own, other] = [await ratesOf(steady.contender, load), await ratesOf(bullMq, load)];
      turns.added.push([own.added, other.added]);
      turns.worked.push([own.worked, other.worked]);
    }
    const { batch, clients } = load;
    const what = batch === 1 ? "single jobs" : `jobs in batches of ${batch}`;
    // The part "adds" has the rate of single adds.
    if (batch > 1) lines.push(rateLine(`${what} added a second, clients: ${clients} / BullMQ`, 1, turns.added));
    lines.push(rateLine(`${what} worked a second, workers: ${clients} / BullMQ`, batch === 1 ? 0.5 : 1, turns.worked));
  }
  const shared: (readonly [Rate, Rate])[] = [];
  for (let round = 0; round < rounds; round += 1) {
    await steady.age();
    shared.push([await sharedRateOf(steady.contender, 64, 6400), await sharedRateOf(bullMq, 64, 6400)]);
  }
  return lines.toSpliced(1, 0, rateLine("jobs worked a second, 1 worker with concurrency 64 / BullMQ", null, shared));
}

async function starts({ resources, synod, steady, isShort }: Run): Promise<readonly Line[]> {
  const line = async (where: string, placement: Placement, samples: number): Promise<Line> => {
    const { startMs, putMs } = await startTimes(placement, isShort ? samples : 3 * samples);
    const title = `ms from add to start, ${where} / one put`;
    const goal = { atMost: 2 };
    return { title, own: startMs.toFixed(1), other: putMs.toFixed(1), ratio: startMs / putMs, goal, note: "" };
  };
  const local = { producer: synod.url, consumer: synod.url, namespace: steady.name };
  const lines = [
    await line("on loopback, 1 worker", { ...local, workers: 1 }, 15),
    await line("on loopback, 64 workers", { ...local, workers: 64 }, 15),
  ];
  const regions = ["enam", "weur", "wnam"];
  const isUsed = ([pair]: readonly [string, unknown]): boolean => pair.split("-").every((one) => regions.includes(one));
  const rtt = Object.fromEntries(Object.entries(placeTrips).filter(isUsed));
  const cluster = await startCluster({ regions, rtt, dataDir: resources.subdirectory("cluster") });
  resources.add(async () => cluster.stop());
  for (const [region, where] of [
    ["enam", "the leader's region"],
    ["weur", "another region"],
  ] as const) {
    const placement = { producer: urlOf(cluster, "enam"), consumer: urlOf(cluster, region), namespace: region };
    lines.push(await line(`three distant regions, the worker in ${where}`, { ...placement, workers: 1 }, 7));
  }
  return lines;
}

function cellsOf({ title, own, other, ratio, goal, note }: Line): readonly string[] {
  const cells = [title, own, other, other === "" ? "" : ratio.toFixed(2)];
  if (goal === null) return [...cells, "", note];
  const [text, isMet] =
    typeof goal === "number" ? [`≥ ${goal}`, ratio >= goal] : [`≤ ${goal.atMost}`, ratio <= goal.atMost];
  return [...cells, `${text}: ${isMet ? "met" : "MISSED"}`, note];
}

async function compare(resources: Resources, rounds: number, isShort: boolean, only: string | undefined) {
  const { contender: bullMq, versions } = await startBullMq(resources);
  const synod = await startCounted(resources.subdirectory("single"), 600);
  resources.add(async () => synod.single.stop());
  printHead(
    ["npm run bench -- jobs", ...process.argv.slice(2)].join(" "),
    `Synod: three copies in one process, with counters. ${versions} with appendfsync always: one copy. All clients share one process.
Jobs have ${JSON.stringify(data).length} bytes. Both queues keep ${limits.jobs.endedJobs} ended jobs, and delete one for each new one. Synod also deletes its history.
Medians of ${rounds} rounds.`,
  );
  const steady = new SteadyNamespace(synod);
  await steady.fill();
  const lines: Line[] = [];
  for (const part of parts.filter((one) => only === undefined || one === only)) {
    process.stderr.write(`measuring: ${part}\n`);
    lines.push(...(await { adds, rates, starts }[part]({ resources, synod, steady, bullMq, rounds, isShort })));
  }
  printTable([["", "Synod", "compared with", "ratio", "goal", ""], ...lines.map(cellsOf)]);
}

function integerIn(flag: string, text: string, least: number, most: number): number {
  if (/^\d+$/.test(text) && Number(text) >= least && Number(text) <= most) return Number(text);
  throw new UsageError(`${flag} must be an integer from ${least} to ${most}, not "${text}"`);
}

async function main(): Promise<void> {
  const flags = readFlags(["rounds", "only"], process.argv.slice(2), 0, ["short"]);
  if (flags.help) return print(help);
  const isShort = flags.switches.has("short");
  const { rounds = isShort ? "1" : "3", only } = flags.values;
  if (only !== undefined && !parts.some((one) => one === only))
    throw new UsageError(`--only takes ${parts.join(", ")}`);
  const resources = await Resources.open();
  try {
    await compare(resources, integerIn("--rounds", rounds, 1, 100), isShort, only);
  } finally {
    await resources.end();
  }
}

await main().catch(explain);

/**
 * `npm run cost`: counts object requests, written and read rows, awake time and stored bytes for each kind of
 * operation, and prices them. The production code runs in workerd, and the objects do the counting.
 * `npm run cost -- app [minute|seconds|load] [OPERATION...]` counts only an app with the library and handlers.
 * `npm run cost -- app minute ttl snooze` counts a key that expires, and a job that snoozes.
 * `npm run cost -- app seconds waiting` counts a job whose handler waits for 0.3 s.
 * `npm run cost -- fleet [CASE]` counts only the bill of 50 instances, for each kind of client.
 * `npm run cost -- standing [USE...]` prices only what stays on, in the simulator. Without a use, it writes the manual's table.
 * `npm run cost -- steady` writes the manual's table of calls at a steady rate, also from the simulator.
 * `npm run cost -- taught [FILE]` prices the programs of the guides and the examples that keep running.
 * `npm run cost -- keys` counts only what the keys of jobs add, at 100 jobs a second.
 * `npm run cost -- limits` counts only the calls of rate limits, and `npm run cost -- decisions` only decisions.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { treesOf } from "../test/support/measuring/usage.ts";
import { Client, inTurn, keysFrom } from "../test/support/cost/client.ts";
import { countSteady, steadyBatches } from "./cost/clearing.ts";
import { startCounted, type Counted } from "../test/support/cost/counted.ts";
import {
  awakeMsIn,
  requestsByKind,
  requestsIn,
  rowsByTable,
  rowsReadIn,
  rowsWrittenIn,
  slotsIn,
  workerRequestsIn,
  type Counts,
} from "../test/support/cost/counts.ts";
import {
  awakeMonthGbSeconds,
  dollarsPerMillion,
  dollarsPerMillionMessages,
  prices,
} from "../test/support/cost/prices.ts";
import { printApp } from "./cost/app.ts";
import { decisions } from "./cost/decisions.ts";
import { printFleet } from "./cost/fleet.ts";
import { bytesOfKeptKey, countKeyedJobs, jobsPerSecond } from "./cost/job-keys.ts";
import { jobLives, SteadyNamespace } from "./cost/jobs.ts";
import { reads, renewals, writes, type Operation } from "./cost/operations.ts";
import { rateLimits } from "./cost/rate-limits.ts";
import { printStanding } from "./cost/standing.ts";
import { printSteady } from "./cost/steady.ts";
import { printTaught } from "./cost/taught.ts";
import { pause } from "../test/support/processes/gateway.ts";
import { print, printHead, printTable } from "../test/support/measuring/report.ts";

const replicas = 3;
const idleMs = 30_000;
const shown = (n: number): string => (n === 0 ? "0" : n.toFixed(n < 10 ? 3 : 1).replace(/\.?0+$/, ""));
const parts = (found: readonly (readonly [string, number])[], times: number): string =>
  found.map(([what, n]) => `${what} ${shown(n / times)}`).join(", ");

/** Available only on Linux. */
const processorMsOf = ({ single }: Counted): number =>
  process.platform === "linux" ? treesOf([single.pid]).reduce((sum, { cpuMs }) => sum + cpuMs, 0) : NaN;

async function countAll(synod: Counted, operations: readonly Operation[], first: number) {
  const counted: (readonly [Operation, Counts])[] = [];
  for (const [at, operation] of operations.entries()) {
    const client = new Client(synod.url, `cost-${first + at}`);
    await client.put("first");
    await operation.prepare?.(client);
    let processorMs = 0;
    const counts = await synod.count(async () => {
      const before = processorMsOf(synod);
      await operation.run(client);
      processorMs = processorMsOf(synod) - before;
    }, client.namespace);
    counted.push([operation, { ...counts, processorMs }]);
  }
  return counted;
}

type Counting = Pick<Operation, "title" | "times">;

function printCounted(counted: readonly (readonly [Counting, Counts])[]): void {
  printTable([
    ["for each", "slots", "requests to objects", "rows written", "rows read", "awake ms", "$ for a million"],
    ...counted.map(([{ title, times }, counts]) => [
      title,
      shown(slotsIn(counts, replicas) / times),
      shown(requestsIn(counts) / times),
      shown(rowsWrittenIn(counts) / times),
      shown(rowsReadIn(counts) / times),
      shown(awakeMsIn(counts) / times),
      dollarsPerMillion(counts, times).toFixed(2),
    ]),
  ]);
}

function printExtras(counted: readonly (readonly [Operation, Counts])[]): void {
  const { processorMs } = prices.perMillion;
  printTable([
    ["for each", "processor ms", "$ for a million", "log events"],
    ...counted.map(([{ title, times }, counts]) => {
      const ms = (counts["processorMs"] ?? 0) / times;
      const events = (requestsIn(counts) + workerRequestsIn(counts)) / times;
      return [title, shown(ms), (ms * processorMs).toFixed(2), shown(events)];
    }),
  ]);
}

function printParts(counted: readonly (readonly [Counting, Counts])[]): void {
  printTable([
    ["for each", "rows written, by table", "requests, by what was asked"],
    ...counted.map(([{ title, times }, counts]) => [
      title,
      parts(rowsByTable(counts), times),
      parts(requestsByKind(counts), times),
    ]),
  ]);
}

/** Bytes that the objects' databases grow by. */
async function stored(synod: Counted, namespace: string, work: (client: Client) => Promise<unknown>) {
  const client = new Client(synod.url, namespace);
  const bytes = async (): Promise<readonly number[]> => {
    await synod.quiet();
    const weighed = await synod.weigh(namespace);
    return ["acceptor", "replica"].map((kind) =>
      weighed.filter((one) => one.kind === kind).reduce((sum, one) => sum + one.bytes, 0),
    );
  };
  await client.batch(keysFrom(0, 1_000));
  const before = await bytes();
  await work(client);
  const after = await bytes();
  return after.map((n, at) => n - (before[at] ?? 0));
}

const [part, only = ""] = process.argv.slice(2);
if (part === "standing") await printStanding(process.argv.slice(3));
if (part === "steady") await printSteady();
if (part === "taught") await printTaught(only);
if (part === "standing" || part === "steady" || part === "taught") process.exit(0);
printHead(
  "npm run cost",
  `Three acceptors and three replicas, the gateway in the leader's region; the deployed code in one process of the runtime, with every call, statement and alarm of an object added up.
Keys of 5 to 9 bytes, values of 1. Each operation in a namespace of its own, after its first write, until all objects have come to rest; divided by how often it was carried out.
The awake time is that of all objects together, with at least 50 ms for each call. It depends on the machine, and the dollars leave it out.
Prices as listed in ${prices.listed}, of what exceeds the plan: $${prices.perMillion.objectRequests} for a million requests to objects, $${prices.perMillion.workerRequests} to the Worker, $${prices.perMillion.rowsWritten} for rows written, $${prices.perMillion.rowsRead} for rows read.`,
);
if (part === undefined || part === "app") await printApp(process.argv.slice(3));
if (part === "app") process.exit(0);
const isOnePart = part === "limits" || part === "decisions" || part === "keys";
if (!isOnePart) await printFleet(part === "fleet" ? only : "library asked");
if (part === "fleet") process.exit(0);
const directory = mkdtempSync(join(tmpdir(), "synod-cost-"));
const synod = await startCounted(join(directory, "data"));
const onSignal = (): void => void synod.single.stop().finally(() => process.exit(1));
process.once("SIGINT", onSignal).once("SIGTERM", onSignal);

async function printDecisions(): Promise<void> {
  print("Decisions:\n");
  const counted = await countAll(synod, decisions, 400);
  printCounted(counted);
  printParts(counted);
}

async function printRateLimits(): Promise<void> {
  print("Rate limits. The row of a name is written once more in each region when it is deleted:\n");
  const counted = await countAll(synod, rateLimits, 300);
  printCounted(counted);
  printParts(counted);
}

async function printJobKeys(): Promise<void> {
  print("The life of a job at 100 jobs a second, in requests of 10, until its key is free. A key is a UUID.");
  print("The read rows include those of two digests, which the measurement needs:\n");
  const counted = await countKeyedJobs(synod);
  printCounted(counted);
  printParts(counted);
  const bytes = bytesOfKeptKey();
  const dayGb = (bytes * jobsPerSecond * 86_400) / 1e9;
  print(`A kept key takes ${bytes.toFixed(0)} bytes in each region. Those of a day take ${dayGb.toFixed(2)} GB.`);
}

async function printOthers(): Promise<void> {
  print("Writes, before anything old is cleared:\n");
  const written = await countAll(synod, writes, 0);
  printCounted(written);
  print("Which rows and which requests those are:\n");
  printParts(written);
  print("Reads:\n");
  const other = [...(await countAll(synod, reads, 100)), ...(await countAll(synod, renewals, 200))];
  printCounted(other.slice(0, reads.length));
  print("Leases and instances:\n");
  printCounted(other.slice(reads.length));
  printParts(other);
  print(
    "Processor time of the whole runtime, of which only the Worker's part is billed; logs if `invocation_logs` is on:\n",
  );
  printExtras([...written, ...other]);

  print("Idle: after all of this but what lives, nothing is asked for.\n");
  const idle = new Client(synod.url, "idle");
  await idle.put("first");
  const idleCounts = await synod.count(async () => pause(idleMs));
  const { timers } = await synod.reading();
  const alarms = (await synod.weigh("idle")).filter(({ alarmAt }) => alarmAt !== null).length;
  const perHour = 3_600_000 / idleMs;
  printTable([
    ["idle", "requests an hour", "rows written", "rows read", "alarms set", "timers set"],
    [
      `${idleMs / 1_000} s watched`,
      shown(requestsIn(idleCounts) * perHour),
      shown(rowsWrittenIn(idleCounts) * perHour),
      shown(rowsReadIn(idleCounts) * perHour),
      String(alarms),
      String(timers),
    ],
  ]);

  print("Bytes stored (the databases' sizes, all objects together):\n");
  const kinds: readonly (readonly [string, number, (client: Client) => Promise<unknown>])[] = [
    [
      "new key, batches of 100",
      20_000,
      async (c) => inTurn(200, async (at) => c.batch(keysFrom(1_000 + at * 100, 100))),
    ],
    ["existing key, batches of 100", 20_000, async (c) => inTurn(200, async () => c.batch(keysFrom(0, 100)))],
    ["existing key, one by one", 1_000, async (c) => inTurn(1_000, async (at) => c.put(`key-${at}`))],
  ];
  const sizes: string[][] = [];
  for (const [at, [title, times, work]] of kinds.entries()) {
    const [acceptors = 0, stores = 0] = await stored(synod, `stored-${at}`, work);
    sizes.push([title, (acceptors / times).toFixed(0), (stores / times).toFixed(0)]);
  }
  printTable([["for each write", "bytes at 3 acceptors", "bytes at 3 replicas"], ...sizes]);

  print("With a full history, of which as much is cleared as is written, for each put of an existing key:\n");
  const whole: (readonly [Counting, Counts])[] = [];
  for (const size of [1, 10, 100])
    whole.push([{ title: `\`/batch\` of ${size}`, times: steadyBatches * size }, await countSteady(synod, size)]);
  printCounted(whole);
  printParts(whole);
  print("The life of a job with 300 bytes, with its deletion and that of the history. Adds have no idempotency key:\n");
  const steady = new SteadyNamespace(synod);
  await steady.fill();
  const lives: (readonly [Counting, Counts])[] = [];
  for (const load of jobLives) lives.push([{ ...load, times: load.calls * load.batch }, await steady.countLives(load)]);
  printCounted(lives);
  printParts(lives);
  print(`A million messages of Cloudflare Queues cost $${dollarsPerMillionMessages.toFixed(2)}.\n`);
  print(
    `Not in these prices: the time that objects are awake ($${prices.awakeGbSeconds} for each million GB-s that is begun; one that never sleeps uses ${Math.round(awakeMonthGbSeconds)} a month), and $${prices.storedGbMonth} a month for a GB stored.`,
  );
}

try {
  if (!isOnePart || part === "decisions") await printDecisions();
  if (!isOnePart || part === "limits") await printRateLimits();
  if (part === "keys") await printJobKeys();
  if (!isOnePart) await printOthers();
} finally {
  process.off("SIGINT", onSignal).off("SIGTERM", onSignal);
  await synod.single.stop();
  rmSync(directory, { recursive: true, force: true });
}

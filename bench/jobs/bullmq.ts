/**
 * BullMQ on the real Redis. BullMQ is installed for the run from `packages/`, so that
 * `npm ci` does not need it. It claims and completes one job per call: a batch is 100 calls that share one connection.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { cpSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { LauncherError } from "../../src/launcher/errors.ts";
import { findPort } from "../../src/launcher/ports.ts";
import { limits } from "../../src/support/limits.ts";
import { eventually } from "../../test/support/processes/gateway.ts";
import type { Resources } from "../../test/support/measuring/resources.ts";
import { times } from "../run.ts";
import { data, queueName, type Contender, type OpenQueue } from "./contender.ts";

interface Connected {
  waitUntilReady(): Promise<unknown>;
  close(): Promise<void>;
}

interface Queue extends Connected {
  add(name: string, data: object): Promise<unknown>;
  addBulk(jobs: readonly object[]): Promise<unknown>;
  getJobCountByTypes(...states: readonly string[]): Promise<number>;
}

interface Worker extends Connected {
  concurrency: number;
  run(): Promise<void>;
}

export interface BullMq {
  readonly Queue: new (name: string, options: object) => Queue;
  readonly Worker: new (name: string, handler: () => Promise<void>, options: object) => Worker;
}

interface Started {
  readonly programs: readonly string[];
  readonly contender: Contender;
  /** The path of BullMQ and the port of Redis, for a client in another process. */
  readonly module: string;
  readonly port: number;
}

/** BullMQ on a Redis that syncs every write. */
export async function startBullMq(resources: Resources): Promise<Started> {
  const redis = spawnSync("redis-server", ["--version"], { encoding: "utf8" });
  if (redis.status !== 0) throw new LauncherError("redis-server is missing: apt-get install redis-server");
  const cwd = resources.subdirectory("bullmq");
  cpSync(join(import.meta.dirname, "packages"), cwd, { recursive: true });
  execFileSync("npm", ["ci", "--prefix", cwd, "--ignore-scripts", "--no-audit", "--no-fund"], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  const load = createRequire(join(cwd, "package.json"));
  const library = load("bullmq") as BullMq;
  const { version } = load("./node_modules/bullmq/package.json") as { readonly version: string };
  const programs = [`BullMQ ${version}`, `Redis ${/v=(\S+)/.exec(redis.stdout)?.[1]}`];
  const port = await findPort();
  return { programs, contender: await start(resources, library, port), module: load.resolve("bullmq"), port };
}

async function start(resources: Resources, library: BullMq, port: number): Promise<Contender> {
  const flags = ["--appendonly", "yes", "--appendfsync", "always"];
  const place = ["--bind", "127.0.0.1", "--port", String(port), "--dir", resources.subdirectory(`redis-${port}`)];
  resources.spawn("redis-server", [...place, "--save", "", ...flags], "ignore", "SIGKILL");
  await eventually("Redis", async () =>
    spawnSync("redis-cli", ["-p", String(port), "ping"]).status === 0 ? true : null,
  );
  return { open: async (clients) => open(library, port, clients) };
}

async function open({ Queue, Worker }: BullMq, port: number, clients: number): Promise<OpenQueue> {
  const connection = { host: "127.0.0.1", port };
  const queue = new Queue(queueName, { connection });
  let onStart = (): void => undefined;
  const options = { connection, autorun: false, removeOnComplete: { count: limits.jobs.endedJobs } };
  const workers = times(clients, () => new Worker(queueName, async () => onStart(), options));
  await Promise.all([queue, ...workers].map(async (one) => one.waitUntilReady()));
  return {
    enqueue: async (jobs) =>
      jobs === 1 ? queue.add("job", data) : queue.addBulk(times(jobs, () => ({ name: "job", data }))),
    work(concurrency, started) {
      onStart = started;
      for (const worker of workers) worker.concurrency = concurrency;
      const running = workers.map(async (worker) => worker.run());
      return async () => Promise.all([...running, ...workers.map(async (worker) => worker.close())]);
    },
    unfinished: async () => queue.getJobCountByTypes("waiting", "active", "failed"),
    close: async () => Promise.all([queue, ...workers].map(async (one) => one.close())),
  };
}

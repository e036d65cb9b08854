/** `npm run bench -- start`: what a new isolate costs, and how soon the command starts. `--release` compares with the last release. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { bundleWorker } from "../src/launcher/bundle.ts";
import { findPort } from "../src/launcher/ports.ts";
import { CommandError } from "../src/program/errors.ts";
import { checkoutOf, MissingHistory } from "../test/releases/recorded/checkout.ts";
import { lastRelease } from "../test/releases/recorded/versions.ts";
import type { Resources } from "../test/support/measuring/resources.ts";
import { inTurns, type Turn } from "./comparison.ts";
import { progress, runBenchmark, times, type Report, type Run } from "./run.ts";
import { commandTable, type BuiltPackage } from "./start/command.ts";
import { firstWriteTable } from "./start/first-write.ts";
import { copies, prepareLoads, prepareRounds, type Sample } from "./start/isolates.ts";
import { Installation, type Site } from "./start/processes.ts";
import {
  boundApp,
  buildPackageOf,
  emptyWorker,
  minimalApp,
  projectOf,
  repository,
  type Subject,
} from "./start/subjects.ts";
import {
  bindingTable,
  firstRequestsTable,
  loadSharesTable,
  loadsTable,
  requestSharesTable,
  type Measured,
  type Pair,
} from "./start/tables.ts";

async function build(resources: Resources, name: string, checkout: string): Promise<BuiltPackage> {
  progress(`building ${name}`);
  const directory = resources.subdirectory(name);
  await buildPackageOf(checkout, directory);
  return { name, directory, checkout };
}

async function buildLastRelease(resources: Resources): Promise<BuiltPackage> {
  const checkout = await checkoutOf(lastRelease).catch((error: unknown) => {
    throw error instanceof MissingHistory ? new CommandError(error.message) : error;
  });
  return build(resources, lastRelease, checkout);
}

async function createSite(resources: Resources): Promise<Site> {
  const relay = join(resources.directory, "relay.js");
  await bundleWorker(join(repository, "bench/worker/relay.ts"), relay);
  const relays = {
    gateway: await findPort(),
    acceptor: await findPort(),
    replica: await findPort(),
    rest: await findPort(),
  };
  return { resources, relay, ports: { relays, gateways: await Promise.all(times(copies, findPort)) } };
}

/** A Worker, and the samples that its turns have added. */
interface Contender extends Measured {
  readonly turn: Turn<void>;
}

async function measure(run: Run<"release" | "commands">): Promise<Report> {
  if (process.platform !== "linux") throw new CommandError("this benchmark needs Linux, for exact processor times");
  const { resources, rounds } = run;
  const own = await build(resources, "Synod", repository);
  const release = run.isSet("release") ? await buildLastRelease(resources) : null;

  const packages = release === null ? [own] : [own, release];
  progress("starting the commands");
  const commands = { command: await commandTable(run, packages), "first-write": await firstWriteTable(run, packages) };
  if (run.isSet("commands")) return { tables: commands };

  const site = await createSite(resources);
  const empty = new Installation(site, emptyWorker(resources.directory), "rest", copies);
  const contenderOf = async (title: string, subject: Subject): Promise<Contender> => {
    const measureRound = await prepareRounds(site, subject, empty);
    const samples: Sample[] = [];
    const turn = async (round: number): Promise<void> => {
      progress(`round ${round + 1}: ${title}`);
      samples.push(await measureRound(round));
    };
    return { title, bytes: statSync(subject.bundle).size, samples, turn };
  };
  const projectsOf = async (
    { name, directory }: BuiltPackage,
    suffix = "",
  ): Promise<readonly [Contender, Contender]> => {
    const project = (template: "standalone" | "app"): Subject =>
      projectOf(directory, template, resources.subdirectory(`${name}-${template}`));
    return [
      await contenderOf(`\`init --standalone\`${suffix}`, project("standalone")),
      await contenderOf(`\`init\`${suffix}`, project("app")),
    ];
  };

  progress("bundling the Workers, and storing their data");
  const hono = await contenderOf("Hono with one object", await minimalApp(resources.directory));
  const [standalone, embedded] = await projectsOf(own);
  const current = [hono, standalone, embedded];
  const earlier = release === null ? null : await projectsOf(release, ` of ${release.name}`);
  // This app has no Durable Object, so the time to set one up must not be subtracted from its load.
  const withoutClass = new Installation(site, { ...emptyWorker(resources.directory), classes: [] }, "rest", copies);
  const measureBound = prepareLoads(site, boundApp(own.directory, resources.subdirectory("bound")), withoutClass);

  const boundLoadsMs: number[] = [];
  const boundTurn = async (round: number): Promise<void> => {
    progress(`round ${round + 1}: the client and a binding`);
    boundLoadsMs.push(await measureBound(round));
  };
  await inTurns(rounds, [...[...current, ...(earlier ?? [])].map(({ turn }) => turn), boundTurn]);

  const tables = {
    isolates: loadsTable(current),
    "first-requests": firstRequestsTable(current),
    binding: bindingTable(boundLoadsMs, embedded),
    ...commands,
  };
  if (release === null || earlier === null) return { tables };

  const pairs: readonly Pair[] = [
    [standalone, earlier[0]],
    [embedded, earlier[1]],
  ];
  return {
    tables: {
      ...tables,
      "load-shares": loadSharesTable(release.name, pairs),
      "request-shares": requestSharesTable(release.name, pairs),
    },
  };
}

await runBenchmark({
  name: "start",
  method: `The projects of \`synod init\` run in workerd, with an API token and stored data. Each request meets only new isolates.
The gateway, the nearest acceptors and the nearest replicas each have a process.
The load is the time of a start above that of an empty Worker. First requests include a small relay between the processes.`,
  rounds: 5,
  flags: { release: "also measure the last release, and compare with it", commands: "measure only the commands" },
  switches: ["release", "commands"],
  measure,
});

/** `npm run bench -- start`: what a new isolate costs, and how soon the command starts, beside the last release. */
import { statSync } from "node:fs";
import { join } from "node:path";
import { bundleWorker } from "../src/launcher/bundle.ts";
import { findPort } from "../src/launcher/ports.ts";
import { CommandError } from "../src/program/errors.ts";
import { checkoutOf, MissingHistory } from "../test/released/checkout.ts";
import { released, type Release } from "../test/released/versions.ts";
import type { Resources } from "../test/support/measuring/resources.ts";
import { inTurns, type Turn } from "./comparison.ts";
import { progress, runBenchmark, times, type Report, type Run } from "./run.ts";
import { commandTable, type Packages } from "./start/command.ts";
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
import { bindingTable, sharesTable, timesTable, type Measured } from "./start/tables.ts";

async function buildPackages(resources: Resources, version: Release): Promise<Packages> {
  const checkout = await checkoutOf(version).catch((error: unknown) => {
    throw error instanceof MissingHistory ? new CommandError(error.message) : error;
  });
  const packages = { own: resources.subdirectory("own"), release: resources.subdirectory("release") };
  await buildPackageOf(repository, packages.own);
  await buildPackageOf(checkout, packages.release);
  return packages;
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

async function measure(run: Run): Promise<Report> {
  if (process.platform !== "linux") throw new CommandError("this benchmark needs Linux, for exact processor times");
  const { resources, rounds } = run;
  const version = released.at(-1) ?? released[0];
  progress(`building this version and ${version}`);
  const packages = await buildPackages(resources, version);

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
  const pairOf = async (title: string, template: "standalone" | "app"): Promise<readonly [Contender, Contender]> => {
    const project = (side: keyof Packages): Subject =>
      projectOf(packages[side], template, resources.subdirectory(`${side}-${template}`));
    return [await contenderOf(title, project("own")), await contenderOf(`${title} of ${version}`, project("release"))];
  };

  progress("bundling the Workers, and storing their data");
  const hono = await contenderOf("Hono with one object", await minimalApp(resources.directory));
  const standalone = await pairOf("`init --standalone`", "standalone");
  const embedded = await pairOf("`init`", "app");
  const pairs = [standalone, embedded];
  // This app has no Durable Object, so the time to set one up must not be subtracted from its load.
  const withoutClass = new Installation(site, { ...emptyWorker(resources.directory), classes: [] }, "rest", copies);
  const measureBound = prepareLoads(site, boundApp(packages.own, resources.subdirectory("bound")), withoutClass);

  const boundLoadsMs: number[] = [];
  const boundTurn = async (round: number): Promise<void> => {
    progress(`round ${round + 1}: the client and a binding`);
    boundLoadsMs.push(await measureBound(round));
  };
  await inTurns(rounds, [...[hono, ...pairs.flat()].map(({ turn }) => turn), boundTurn]);

  return {
    tables: {
      isolates: timesTable([hono, ...pairs.map(([own]) => own)]),
      binding: bindingTable(boundLoadsMs, embedded[0]),
      start: sharesTable(version, pairs),
      command: await commandTable(run, packages, version),
    },
  };
}

await runBenchmark({
  name: "start",
  method: `The projects of \`synod init\` run in workerd, with an API token and stored data. Each request meets only new isolates.
A cell with three figures gives the gateway, the nearest acceptors and the nearest replicas, which each have a process.
The load is the time of a start above that of an empty Worker. First requests include a small relay between the processes.`,
  rounds: 5,
  measure,
});

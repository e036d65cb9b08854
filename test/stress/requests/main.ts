/**
 * `npm run suite -- requests`: sends generated requests to the whole HTTP API of a local Synod.
 *
 *   --seed N           default: SYNOD_SEED, or 1
 *   --seconds S        how long requests are generated (150). The search for limits ends, however long that takes
 *   --release VERSION  run a release, such as 0.14.0, instead of this checkout
 *   --checkout DIR     run another checkout
 *   --only PATTERN     only the routes that match, such as "GET /services". Such a run need not reach everything
 */
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import type { ApiDocument } from "../../../scripts/api/document.ts";
import { checkoutOf } from "../../releases/recorded/checkout.ts";
import { launch, type Launched } from "../../releases/recorded/launch.ts";
import { commits, type Release } from "../../releases/recorded/versions.ts";
import { leaveDeveloperSettings } from "../../support/developer-settings.ts";
import { keepTemporaryFilesInMemory } from "../../support/memory-directory.ts";
import { firstSeed } from "../../support/seed.ts";
import { checkBackup, checkLists, checkNeighbours } from "./aftermath.ts";
import { compatRoutes } from "./compat-routes.ts";
import { Driver, numberOf } from "./driver.ts";
import type { Field } from "./fields.ts";
import { sendPatiently } from "./judge.ts";
import { routesOf, type Route } from "./routes.ts";
import { stageOf, validRequest, type Stage } from "./stage.ts";
import { Tally } from "./tally.ts";

const text = { type: "string" } as const;
const { values: flags } = parseArgs({
  options: { seed: text, seconds: text, release: text, checkout: text, only: text },
});
const seed = Number(flags.seed ?? firstSeed);
const seconds = Number(flags.seconds ?? 150);
if (!Number.isInteger(seed) || !(seconds > 0))
  throw new Error("--seed needs an integer, and --seconds a positive number");
if (flags.release !== undefined && !Object.hasOwn(commits, flags.release))
  throw new Error(`there is no release ${flags.release}`);
const checkout =
  flags.release === undefined
    ? resolve(flags.checkout ?? join(import.meta.dirname, "../../.."))
    : await checkoutOf(flags.release as Release);

/** Each stage sends one generated request at a time, so that a neighbour's failure has one suspect. */
const stageCount = 3;

const tally = new Tally((failure) => console.log(`\nFAILED with --seed ${seed}: ${failure}`));

const report = (line: string): void => console.log(`${Math.round(performance.now() / 1000)} s: ${line}`);

async function drive(url: string, stage: Stage, routes: readonly Route[]): Promise<void> {
  const driver = new Driver(url, stage, seed, tally);
  const endsAt = performance.now() + seconds * 1000;
  const hasTime = (): boolean => performance.now() < endsAt;

  for (const route of routes) await driver.sendRandom(route, 0, 4);

  for (const route of routes) {
    // Most routes share their headers, so the seed picks the routes at which each header is searched.
    const isChosen = ({ at }: Field): boolean => at[0] !== "header" || numberOf(seed, route.name, at[1]) % 8 === 0;
    await driver.searchLimits(route, isChosen);
  }

  for (let round = 1; hasTime() && routes.length > 0; round += 1)
    for (const route of routes) if (hasTime()) await driver.sendRandom(route, round, Math.min(40, route.fields.length));
}

// Health checks, pushes and issuers can name only this listener.
const listener = createServer((request, response) => request.resume().on("end", () => response.end("{}")));
await once(listener.listen(0, "127.0.0.1"), "listening");
const sender = { namespace: "default", secret: randomUUID(), port: (listener.address() as AddressInfo).port };
process.env["SYNOD_TOKEN"] = sender.secret;
leaveDeveloperSettings();
keepTemporaryFilesInMemory();
const directory = mkdtempSync(join(tmpdir(), "synod-requests-"));
const start = async (): Promise<Launched> => launch(checkout, join(directory, "data"), ["--checks", "private"]);

let server = await start();
try {
  const { url } = server;
  const document = await sendPatiently(url, validRequest(sender, "GET", "/openapi.json"));
  const all = [...routesOf(JSON.parse(document.text) as ApiDocument), ...(await compatRoutes())];
  const routes = all
    .filter(({ name }) => new RegExp(flags.only ?? "").test(name))
    .toSorted((a, b) => numberOf(seed, a.name) - numberOf(seed, b.name));
  if (routes.length === 0) throw new Error("--only matches no route");
  const stages = await Promise.all(
    Array.from({ length: stageCount }, async (_, at) => stageOf(url, { ...sender, namespace: `stage-${at}` })),
  );

  report(`seed ${seed}, ${routes.length} routes, for ${seconds} s`);
  await Promise.all(
    stages.map(async (stage, at) =>
      drive(
        url,
        stage,
        routes.filter((_, index) => index % stageCount === at),
      ),
    ),
  );
  report(tally.summary());
  if (flags.only === undefined)
    for (const gap of tally.gaps(all.map(({ name }) => name))) tally.fail("the run reached too little", () => gap);

  for (const stage of stages) await checkLists(url, stage, all, tally, "after the run");
  report("the lists have been read");
  await Promise.all(
    stages.map(async (stage) => checkBackup(url, stage, all, tally, checkout, join(directory, "backups"))),
  );
  report("the backups have been restored");

  await server.stop();
  server = await start();
  for (const stage of stages) {
    await checkNeighbours(server.url, stage, tally, "after the restart");
    await checkLists(server.url, stage, all, tally, "after the restart");
  }
} catch (error) {
  tally.fail("the run ended early", () => (error as Error).stack ?? "");
} finally {
  await server.stop();
  listener.close().closeAllConnections();
  rmSync(directory, { recursive: true, force: true });
}

for (const [title, count] of tally.failures) console.log(`${count} times ${title}`);
console.log(
  tally.failures.size === 0
    ? `Seed ${seed} found nothing`
    : `To repeat: npm run suite -- requests ${[...process.argv.slice(2), ...(flags.seed ? [] : ["--seed", seed])].join(" ")}`,
);
// After an early end, other stages may still be sending.
process.exit(tally.failures.size === 0 ? 0 : 1);

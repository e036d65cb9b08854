/**
 * `npm run suite -- rude`: sends clients that leave at bad moments, or stop reading, to every route of a real Synod.
 *
 *   --seed N         default: SYNOD_SEED, or 1
 *   --minutes M      about how long the run lasts, for all sites together. Such a run has at least 13 rounds at each
 *                    site, and checks memory. Default: two rounds at each site
 *   --site NAME      only `single`, `cluster` or `app`
 *   --only PATTERN   only the routes that match, such as "GET /watch"
 *   --checkout DIR   run another checkout, with its own workerd
 */
import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { numberOf } from "../requests/driver.ts";
import { leaveDeveloperSettings } from "../../support/developer-settings.ts";
import { keepTemporaryFilesInMemory } from "../../support/memory-directory.ts";
import { firstSeed } from "../../support/seed.ts";
import { served } from "../../support/served.ts";
import { run } from "./run.ts";
import { openSite, siteNames, type SiteName } from "./sites.ts";
import { allTargets } from "./targets.ts";

const text = { type: "string" } as const;
const { values: flags } = parseArgs({ options: { seed: text, minutes: text, site: text, only: text, checkout: text } });
const seed = Number(flags.seed ?? firstSeed);
const minutes = Number(flags.minutes ?? 0);
if (!Number.isInteger(seed) || !Number.isFinite(minutes) || minutes < 0)
  throw new Error("--seed needs an integer, and --minutes a number from 0");
const names = siteNames.filter((name) => name === (flags.site ?? name));
if (names.length === 0) throw new Error(`--site must be one of ${siteNames.join(", ")}`);
const targets = (await allTargets()).filter(({ route }) => new RegExp(flags.only ?? "").test(route.name));
if (targets.length === 0) throw new Error("--only matches no route");
const checkout = resolve(flags.checkout ?? join(import.meta.dirname, "../../.."));

/**
 * Synod logs JSON, so any other line is workerd's. A late alarm only shows that the machine is busy. A restart fails the
 * run too, because it would hide a stopped object.
 */
const isFault = (line: string): boolean =>
  !/^(\w+: )?\{|SQLite alarm overdue/.test(line) || /"message":"(\w+ stops|unexpected error)/.test(line);

// Health checks and pushes can name only this listener.
const calls = new Set<string>();
const listener = await served(
  createServer((request, response) => {
    calls.add(request.url ?? "");
    request.resume().on("end", () => response.end("{}"));
  }),
);
const root = { namespace: "default", secret: randomUUID(), port: Number(new URL(listener.url).port) };

async function runAt(name: SiteName): Promise<void> {
  const report = (line: string): void => console.log(`${Math.round(performance.now() / 1000)} s, ${name}: ${line}`);
  const fault = Promise.withResolvers<Error>();
  const log = (line: string): void => {
    report(line.slice(0, 500));
    if (isFault(line)) fault.resolve(new Error(`the server has logged: ${line}`));
  };

  const site = await openSite(name, { checkout, secret: root.secret, log });
  try {
    const plan = {
      seed: numberOf(seed, name),
      targets,
      shift: siteNames.indexOf(name),
      seconds: (minutes * 60) / names.length,
      calls,
      report,
    };
    const logged = await Promise.race([run(site, root, plan), fault.promise]);
    if (logged !== undefined) throw logged;
  } finally {
    await site.stop();
  }
}

leaveDeveloperSettings();
keepTemporaryFilesInMemory();
for (const name of names) {
  try {
    await runAt(name);
  } catch (error) {
    const again = Object.entries({ ...flags, seed, site: name, minutes: minutes / names.length });
    console.log(`\nFAILED at the site "${name}": ${(error as Error).message}`);
    console.log(`To repeat: npm run suite -- rude ${again.map(([flag, value]) => `--${flag} '${value}'`).join(" ")}`);
    // Scenes may still be running.
    process.exit(1);
  }
}
await listener.stop();
console.log(`Seed ${seed} found nothing`);

/** Counts what one kind of operation costs the app of `worker/app.ts`. Used by `npm run cost` and its test. */
import { join } from "node:path";
import { build, type Plugin } from "esbuild";
import { bundleClient } from "../../../scripts/package/bundles.ts";
import { withApiDocument } from "../../../src/launcher/api-document.ts";
import { withConsole } from "../../../src/launcher/console.ts";
import { startSingle } from "../../../src/launcher/single.ts";
import { Client, inTurn, together } from "./client.ts";
import { Counted } from "./counted.ts";
import { difference, wrote, type Counts } from "./counts.ts";

export const appOperations = ["decision", "lookup", "get", "put", "lock", "limit", "job", "step", "firing"] as const;
/**
 * A put whose key expires after 30 s, a job that snoozes for 60 s, and a job whose handler waits for 0.3 s. The counts of
 * the first two hold for one call a minute.
 */
export const timedOperations = ["ttl", "snooze", "waiting"] as const;
export type AppOperation = (typeof appOperations | typeof timedOperations)[number];

/** How often the handler runs for each call. The workflow has three steps. */
const handlerRuns: Partial<Record<AppOperation, number>> = { job: 1, step: 3, firing: 1, snooze: 1, waiting: 1 };

export interface Traffic {
  readonly callers: number;
  /** The calls of each caller. */
  readonly calls: number;
  /** From the start of one call to that of the next. With 0, each call follows the last one at once. */
  readonly everyMs: number;
}

export interface AppCost {
  /** They include the later deletion of each row that was added. */
  readonly counts: Counts;
  readonly times: number;
  /** Of all objects together. */
  readonly awakeMs: number;
  /** The number of objects that were awake, on average. */
  readonly awakeObjects: number;
}

/** Builds the library as for the package, and bundles the app with it. @returns the app's file. */
export async function buildApp(directory: string): Promise<string> {
  await bundleClient("index", directory);
  const [source, outfile] = [join(import.meta.dirname, "worker/app.ts"), join(directory, "app.js")];
  const builtLibrary: Plugin = {
    name: "built-library",
    setup: (bundler) =>
      bundler.onResolve({ filter: /client\/index\.ts$/ }, ({ importer }) =>
        importer === source ? { path: join(directory, "index.js") } : null,
      ),
  };
  const [external, plugins] = [
    ["cloudflare:*", "node:*"],
    [withConsole, withApiDocument, builtLibrary],
  ];
  await build({ entryPoints: [source], outfile, bundle: true, format: "esm", external, plugins });
  return outfile;
}

/** @param entry from `buildApp`. Each count has a Synod of its own. */
export async function countApp(entry: string, operation: AppOperation, traffic: Traffic): Promise<AppCost> {
  const synod = new Counted(await startSingle({ dataDir: null, port: 0, entry }), 300);
  try {
    const client = new Client(synod.url, "default");
    await client.put("first");
    // A schedule's interval is a whole number of seconds.
    const every = Math.max(1, Math.round(traffic.everyMs / 1000));
    if (operation === "lookup")
      await client.ask("PUT", "/services/web/web-1", { address: "127.0.0.1", port: 80, ttl: 86_400 });
    if (operation === "snooze") await client.ask("POST", "/queues/poll/jobs", {});
    if (operation !== "firing") return await count(synod, operation, traffic);
    await together(traffic.callers, async (at) =>
      client.ask("PUT", `/schedules/s-${at}`, { every, job: { queue: "work" } }),
    );
    return await count(synod, operation, { ...traffic, everyMs: every * 1000 });
  } finally {
    await synod.single.stop();
  }
}

async function count(synod: Counted, operation: AppOperation, traffic: Traffic): Promise<AppCost> {
  // The first calls create what all later ones use, such as the queue.
  await run(synod, operation, { ...traffic, calls: 3 });
  const [rowsBefore, before] = [await rowsToDelete(synod), await synod.reading()];
  const ms = await run(synod, operation, traffic);
  const { counts: called, awakeMs } = await synod.reading();
  const deletions = difference(await rowsToDelete(synod), rowsBefore);
  // Counting the rows has written those that were held back. Its calls are not the app's.
  const written = Object.entries((await synod.reading()).counts).filter(([name]) => name.startsWith("wrote replica"));
  const counts = { ...difference({ ...called, ...Object.fromEntries(written) }, before.counts), ...deletions };
  const awake = Object.values(difference(awakeMs, before.awakeMs)).reduce((sum, one) => sum + one, 0);
  return {
    counts,
    times: counts["handled"] ?? traffic.callers * traffic.calls,
    awakeMs: awake,
    awakeObjects: awake / ms,
  };
}

/** Makes the calls, and waits for their handlers. @returns the time that has passed for the app, in ms. */
async function run(synod: Counted, operation: AppOperation, { callers, calls, everyMs }: Traffic): Promise<number> {
  /** @returns the app's time. */
  const ask = async (path: string): Promise<number> => {
    const response = await fetch(`${synod.url}/app/${path}`);
    if (!response.ok) throw new Error(`${path}: ${await response.text()}\n${synod.single.lastOutput()}`);
    return Number(await response.text());
  };
  const handled = async (): Promise<number> => (await synod.reading()).counts["handled"] ?? 0;
  const expected = (await handled()) + callers * calls * (handlerRuns[operation] ?? 0);
  const began = await ask("until/0");
  if (operation !== "firing" && operation !== "snooze") {
    await together(callers, async (caller) =>
      inTurn(calls, async (at) => {
        await ask(`${operation}/name-${caller}`);
        if (everyMs > 0) await ask(`until/${began + (at + 1) * everyMs}`);
      }),
    );
  }
  let now = await ask("until/0");
  // Under load, the last reports and the followers need a moment.
  if (everyMs === 0) now = await ask(`until/${now + 1000}`);
  while ((await handled()) < expected) {
    if (now > began + 2 * calls * everyMs + 600_000) throw new Error("the handlers do not run");
    now = await ask(`until/${now + Math.max(everyMs, 1000)}`);
  }
  return now - began;
}

/** The rows that the replicas will delete some day, as counts of deletions. */
async function rowsToDelete(synod: Counted): Promise<Counts> {
  const counts: Record<string, number> = {};
  for (const [table, rows] of (await synod.expiring()).flatMap((tables) => Object.entries(tables))) {
    const name = wrote("replica", table, "DELETE-LATER");
    counts[name] = (counts[name] ?? 0) + rows;
  }
  return counts;
}

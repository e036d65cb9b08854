/** Runs one case with the server, the library and the simulator of a given checkout, and prints its figures as JSON. */
import { registerHooks } from "node:module";
import { pathToFileURL } from "node:url";
import type { CaseName } from "./cases.ts";
import type { Tally } from "./site.ts";

export interface Figures {
  /** Null if the observed clients have not finished. */
  readonly delayMs: number | null;
  readonly observed: Tally;
  readonly others: Tally;
  readonly peakBytes: number;
}

const [checkout, name] = process.argv.slice(2) as [string, CaseName];

registerHooks({
  resolve(specifier, context, next) {
    const isFromHere = context.parentURL?.startsWith(new URL(".", import.meta.url).href) === true;
    if (!isFromHere || !specifier.startsWith("../../")) return next(specifier, context);
    return next(pathToFileURL(specifier.replace("../..", checkout)).href, context);
  },
});
const { cases } = await import("./cases.ts");
const { Site } = await import("./site.ts");

function liveBytes(): number {
  globalThis.gc?.();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

const site = new Site();
const samples: number[] = [];
site.onSample = () => void samples.push(liveBytes());

const delayMs = await site.run(cases[name].run);
const peakBytes = Math.max(...samples) - (samples[0] ?? 0);
const figures: Figures = { delayMs, observed: site.observed, others: site.others, peakBytes };
process.stdout.write(JSON.stringify(figures));

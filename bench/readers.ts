/** `npm run bench -- readers [DIR] [DIR]`: what slow and stalled readers do to the other clients of their gateway. */
import { execFileSync } from "node:child_process";
import { basename, join, resolve } from "node:path";
import { cases } from "./readers/cases.ts";
import type { Figures } from "./readers/child.ts";
import type { Tally } from "./readers/site.ts";
import { keysOf, progress, runBenchmark, whole, type Report, type Run } from "./run.ts";

const thisCheckout = resolve(import.meta.dirname, "..");

function runCase(checkout: string, name: string): Figures {
  const flags = ["--expose-gc", "--no-concurrent-array-buffer-sweeping"];
  const args = [...flags, join(import.meta.dirname, "readers/child.ts"), checkout, name];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: "utf8" })) as Figures;
}

function cellsOf({ delayMs, observed, others, peakBytes }: Figures): readonly string[] {
  const both = (count: keyof Tally): string => `${whole(observed[count])} + ${whole(others[count])}`;
  const delay = delayMs === null ? "unfinished" : (delayMs / 1000).toFixed(2);
  return [delay, both("refusals"), both("cutOff"), both("connections"), whole(peakBytes / 2 ** 20)];
}

async function measure({ words, choices }: Run<"only">): Promise<Report> {
  const checkouts = [...words.map((word) => resolve(word)), thisCheckout];
  const rows = [["Case", "Checkout", "Delay, s", "Refusals", "Cut off", "Connections", "Memory, MiB"]];

  for (const name of choices("only", keysOf(cases)) ?? keysOf(cases)) {
    progress(name);
    for (const checkout of checkouts) {
      const label = checkout === thisCheckout ? "this" : basename(checkout);
      rows.push([cases[name].title, label, ...cellsOf(runCase(checkout, name))]);
    }
  }
  return { tables: { readers: rows } };
}

await runBenchmark({
  name: "readers",
  words: ["[DIR]", "[DIR]"],
  method: `A gateway and a replica share one isolate, in virtual time. Each DIR is another checkout, after npm ci.
A slow client reads 200 kB/s. The delay is the longest of the clients that a case names first.
Each count is for these clients + all others. The memory is the largest growth of Node's live heap and buffers.`,
  flags: { only: `the cases, of ${keysOf(cases).join(", ")}` },
  measure,
});

/**
 * Counts the words of a large file on many machines: each job counts one range of bytes, and a last one adds the counts.
 * Words are separated by ASCII white space. All machines must see both files under the same paths.
 *
 *   node word-count.ts                       a worker; start as many as you like
 *   node word-count.ts text.txt counts.tsv   counts one file
 */
import { createReadStream } from "node:fs";
import { mkdtemp, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { Synod } from "synod";
import type { RunningJob, StepData } from "synod";

type CountJob = RunningJob<StepData<{ source: string; folder: string }, number>>;
type Counts = Map<string, { count: number }>;

const synod = new Synod(process.env["SYNOD_URL"] ?? "http://127.0.0.1:8787", { token: process.env["SYNOD_TOKEN"] });
const partBytes = 4_000_000;
/** One character for each byte. So positions are those of the file, and UTF-8 passes through unchanged. */
const encoding = "latin1";

function add(counts: Counts, word: string, count: number): void {
  const known = counts.get(word);
  if (known === undefined) counts.set(word, { count });
  else known.count += count;
}

/** Counts the words that begin in one part. The last one may end in the next part. */
async function countPart({ data: { input, item }, signal }: CountJob): Promise<Counts> {
  const counts: Counts = new Map();
  const [from, until] = [item * partBytes, (item + 1) * partBytes];
  // The byte before the part shows whether its first word began earlier.
  let at = Math.max(0, from - 1);
  let rest = "";
  for await (const text of createReadStream(input.source, { start: at, encoding, signal }) as AsyncIterable<string>) {
    const words = text.replace(/[\t-\r]/g, " ").split(" ");
    words[0] = `${rest}${words[0]}`;
    rest = words.pop() ?? "";
    for (const word of words) {
      if (at >= from && word !== "") add(counts, word, 1);
      at += word.length + 1;
      if (at >= until) return counts;
    }
  }
  if (at >= from && rest !== "") add(counts, rest, 1);
  return counts;
}

async function merge({ data }: CountJob): Promise<Counts> {
  const counts: Counts = new Map();
  for await (const { result } of synod.run(data.run).parts("count")) {
    const lines = await readFile(String(result), encoding);
    for (const [, count, word = ""] of lines.matchAll(/(\d+)\t(.+)/g)) add(counts, word, Number(count));
  }
  return new Map([...counts].sort(([, one], [, other]) => other.count - one.count));
}

/** @returns the file with the counts, which may be larger than the 64 KiB of a result. Each attempt has its own. */
async function doStep(job: CountJob): Promise<string> {
  const { step, index, input } = job.data;
  const counts = await (step === "count" ? countPart(job) : merge(job));
  const file = join(input.folder, `${index ?? step}-${job.token}`);
  await writeFile(file, Array.from(counts, ([word, { count }]) => `${count}\t${word}\n`).join(""), encoding);
  console.log(`${job.id}: ${step}`);
  return file;
}

async function countFile(source: string, target: string): Promise<void> {
  const parts = Math.ceil((await stat(source)).size / partBytes);
  const words = synod.workflow("words");
  await words.put({
    count: { queue: "words", each: "input.parts", attempts: 3 },
    merge: { queue: "words", after: ["count"], attempts: 3 },
  });
  const folder = await mkdtemp(`${target}.parts-`);
  const run = await words.start({ source, folder, parts });
  console.log(run.id);
  const { state, error = state, steps } = await run.ended();
  if (state === "done") await rename(String(steps["merge"]?.result), target);
  await rm(folder, { recursive: true });
  if (state !== "done") throw new Error(error);
}

const [source, target] = process.argv.slice(2);
if (source === undefined) synod.work("words", { onError: console.error }, doStep);
else if (target === undefined) throw new Error("usage: node word-count.ts TEXT COUNTS.tsv");
else await countFile(resolve(source), resolve(target));

/** Finds the programs that the README, the guides, the examples and the templates teach, and those that may keep running. */
import { globSync, readFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { blocksOf } from "../../../e2e/support/manual-page.ts";

export const root: string = resolve(import.meta.dirname, "../../../..");
export const read = (file: string): string => readFileSync(join(root, file), "utf8");

/** A file of `examples`, or a block of a page. */
export interface Source {
  readonly file: string;
  readonly text: string;
}

/** Names a file, or the block of a page that contains `marker`. */
export interface Place {
  readonly file: string;
  readonly marker?: string;
}

const sourcesIn = (file: string): readonly Source[] =>
  file.endsWith(".md") ? blocksOf(file).map(({ text }) => ({ file, text })) : [{ file, text: read(file) }];

export const isAt = (source: Source, { file, marker = "" }: Place): boolean =>
  source.file === file && source.text.includes(marker);

/** @throws {Error} unless the place names exactly one program. */
export function textAt(place: Place): string {
  const [source, second] = sourcesIn(place.file).filter((one) => isAt(one, place));
  if (source === undefined || second !== undefined)
    throw new Error(`${place.file} must have exactly one block with ${place.marker}`);
  return source.text;
}

/** Each makes requests, or keeps an object awake, although no visitor comes. */
const signsOfRunning: readonly RegExp[] = [
  /\.(work|register|watch|mirror|stand|leader|lease|clock|changes|cached)[<(]/,
  /\.schedule\(.*\)\.put\(|\bschedules: |"crons": \["|\bscheduled\b *[:(]/,
  /\b(setInterval|setAlarm)\(|\bwait: Infinity|\bmaxAge\b/,
  /\bfor \(; ?;|\bwhile \(|^\s*while .*[:;]|\bfor \{$|\bserve_forever\b/m,
  /\bsynod (check|work|watch|dns|ntp) /,
];

export const mayKeepRunning = (text: string): boolean => signsOfRunning.some((sign) => sign.test(text));

/** Tests run against a local Synod, which costs nothing. */
const isTest = (file: string): boolean => file === "docs/guides/testing.md" || file.includes("/test/");

export function runningSources(): readonly Source[] {
  const patterns = ["README.md", "docs/guides/*.md", "examples/**/*.{go,html,js,jsonc,md,mjs,py,service,sh,ts,yaml}"];
  const exclude = (path: string): boolean => ["node_modules", ".wrangler"].includes(basename(path));
  return globSync(patterns, { cwd: root, exclude })
    .filter((file) => !isTest(file))
    .toSorted()
    .flatMap(sourcesIn)
    .filter(({ text }) => mayKeepRunning(text));
}

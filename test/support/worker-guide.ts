/** Reads the steps for an existing Worker from docs/guides/worker.md, so that tests follow the guide's own text. */
import { readFileSync } from "node:fs";

const guide = readFileSync(new URL("../../docs/guides/worker.md", import.meta.url), "utf8");

/** @returns the pattern's first group. @throws {Error} if the guide has no match. */
export function findInGuide(pattern: RegExp): string {
  const found = pattern.exec(guide)?.[1];
  if (found === undefined) throw new Error(`the guide lacks ${pattern}`);
  return found;
}

/** The arguments with which the guide starts wrangler. */
export const devArguments: string = findInGuide(/`npx wrangler (dev .*?)`/);

/** The flags that the guide asks of a Worker with this compatibility date. */
export const flagsFor = (date: string): readonly string[] =>
  [...guide.matchAll(/a date before (\S+) \|.* the flag `(\w+)`/g)]
    .filter(([, before = ""]) => date < before)
    .map(([, , flag = ""]) => flag);

/** What the guide adds to the `wrangler.jsonc` of a Worker with this compatibility date. */
export const entriesFor = (date: string): object => ({
  ...(JSON.parse(findInGuide(/```jsonc\n([^`]+)```/).replaceAll(/\/\/.*|,(?=\n\})/g, "")) as object),
  compatibility_date: date,
  compatibility_flags: flagsFor(date),
});

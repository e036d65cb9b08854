/** The files that mutants change: the source that is tested. A mutant still finds its code after its file was moved. */
import { existsSync, globSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { placesOf } from "./anchor.ts";
import type { Edit } from "./mutant.ts";

export const root = fileURLToPath(new URL("../../..", import.meta.url));

export const sourceOf = (file: string): string => readFileSync(`${root}/${file}`, "utf8");

export const sources = (): readonly string[] => globSync("{src,workers,scripts}/**/*.ts", { cwd: root });

/** @returns the file that the edit names, or the only one that has its code. @throws {Error} when there is no such file. */
export function fileOf({ file, find }: Edit): string {
  if (existsSync(`${root}/${file}`)) return file;
  const having = sources().filter((one) => placesOf(find, sourceOf(one)).length > 0);
  const [only] = having;
  if (only !== undefined && having.length === 1) return only;
  throw new Error(`${file} does not exist, and ${having.length} files have: ${find}`);
}

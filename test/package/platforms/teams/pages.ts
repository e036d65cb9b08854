/** Reads commands and files from the manual, and changes them only as the manual tells its reader to. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { blocksOf } from "../../../e2e/support/manual-page.ts";
import { root, type Files } from "../project.ts";

export const deployingPage: string = "docs/operating/deploying.md";
export const environmentsPage: string = "docs/guides/worker.md";

/** @returns the first block of code that contains this text. */
export function blockOf(page: string, part: string | RegExp): string {
  const block = blocksOf(page).find(({ text }) => (typeof part === "string" ? text.includes(part) : part.test(text)));
  if (block === undefined) throw new Error(`${page} has no block with ${String(part)}`);
  return block.text;
}

/** @returns the blocks whose first line is a comment with one of these paths, by path. */
export function filesOf(page: string, paths: readonly string[]): Files {
  const startsWithPath = (path: string): string => blockOf(page, new RegExp(`^(//|#) ${path}(:|\n)`));
  return Object.fromEntries(paths.map((path) => [path, startsWithPath(path)]));
}

/** @returns the first piece of code within a sentence that contains this text. */
export function inlineCodeOf(page: string, part: string): string {
  const pieces = readFileSync(join(root, page), "utf8").match(/(?<=[ (]`)[^`\n]+(?=`)/g) ?? [];
  const piece = pieces.find((one) => one.includes(part));
  if (piece === undefined) throw new Error(`${page} has no code with ${part}`);
  return piece;
}

export const dryRunOf = (page: string): string => String(/^.*--dry-run.*$/m.exec(blockOf(page, "--dry-run"))?.[0]);

/** The commands after the login. The mock needs none, because its variables have an API token. */
export const firstDeploymentOf = (page: string): string =>
  String(/(?<=^npx wrangler login\n)[^]*?^rm .*\n/m.exec(blockOf(page, "wrangler login"))?.[0]);

export const withPnpm = (commands: string): string =>
  commands
    .replaceAll("npx ", "pnpm exec ")
    .replaceAll("npm install ", "pnpm add ")
    .replaceAll(/\bnpm run/g, "pnpm run");

export const forStaging = (commands: string): string =>
  commands.replaceAll(/wrangler .*/g, "$& --env staging").replaceAll(/(?<= )token(?=[ )])/g, ".env.staging-token");

/** @param entries members of a JSON object, each with its comma. */
export const withEntries = (config: string, entries: string): string => config.replace(/\}\s*$/, `${entries}}\n`);

/** Reads the files, commands and tables of docs/guides/frameworks.md, so that the tests follow the guide's own text. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { blocksOf } from "../../../e2e/support/manual-page.ts";
import { root } from "../project.ts";

const page = "docs/guides/frameworks.md";
export const guide: string = readFileSync(join(root, page), "utf8");

function required(found: string | undefined, what: string): string {
  if (found === undefined) throw new Error(`the guide lacks ${what}`);
  return found;
}

/** @returns the first block of code that contains this text. */
export const blockWith = (part: string): string =>
  required(blocksOf(page).find(({ text }) => text.includes(part))?.text, `a block with ${part}`);

/** @returns the commands of a block, without those that set a variable or start a server. The tests do that themselves. */
export const setupWith = (part: string): string => blockWith(part).replaceAll(/^(export .*|npm run dev)\n/gm, "");

/** @returns the pieces of code in the table's row that begins with this text. */
export function codeInRow(start: string): readonly string[] {
  const row = guide.split("\n").find((line) => line.startsWith(`| ${start}`));
  return required(row, `the row ${start}`).match(/(?<=[ ]`)[^`]+(?=`)/g) ?? [];
}

/** The arguments of `synod` that create the app's API token. */
export const tokenCommand: string = required(/^ +(synod token create .*)$/m.exec(guide)?.[1], "the API token");

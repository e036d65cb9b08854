/** Reads a page of the manual: its programs, and its commands with the output that it shows. */
import { globSync, readFileSync } from "node:fs";
import { resolve } from "node:path";

const root = resolve(import.meta.dirname, "../../..");

interface Block {
  /** What follows the opening fence: the language, and `start` on commands that install, start or deploy something. */
  readonly kind: string;
  readonly text: string;
}

/** The pages that users read. */
export const manualPages: readonly string[] = globSync(
  ["README.md", "docs/*.md", "docs/{guides,reference,operating}/**/*.md"],
  { cwd: root },
).toSorted();

export function blocksOf(page: string): readonly Block[] {
  const text = readFileSync(resolve(root, page), "utf8");
  return [...text.matchAll(/^```(.+)\n([^]*?)^```$/gm)].map(([, kind = "", body = ""]) => ({ kind, text: body }));
}

/** Each `@example` of a file of declarations, as a module. Only the client and the package's main names are given. */
export function commentExamplesIn(declarations: string): readonly string[] {
  return (declarations.match(/(?<=@example)[^]*?(?=\*\/)/g) ?? []).map((comment) => {
    const code = comment.replaceAll(/^ *\* ?(```.*)?/gm, "");
    const client = code.includes("const synod =") ? "" : "declare const synod: Synod;";
    return ['import { json, op, Synod, SynodError } from "synod";', code, client].join("\n");
  });
}

/** The commands that a reader types and that end by themselves, block by block. */
export function commandsOf(page: string): readonly (readonly string[])[] {
  return blocksOf(page)
    .filter(({ kind }) => kind === "sh")
    .map(({ text }) => text.trim().split("\n"));
}

/** The file name in the first line of a complete program for Node, such as `// lock.ts: takes a lock.` */
export const programName = ({ kind, text }: Block): string | undefined =>
  kind === "ts" ? /^\/\/ ([\w-]+\.ts):/.exec(text)?.[1] : undefined;

/** Something that a reader runs, and the output that the page shows for it. */
export interface Example {
  readonly command: string;
  readonly output: string;
}

/**
 * The examples of a page, in its order: each program whose next block is `text output`, and each command of a `console`
 * block. There, a command begins with `$ `, and continues on the next line after a backslash.
 */
export function examplesOf(page: string): readonly Example[] {
  return blocksOf(page).flatMap((block, at, blocks): readonly Example[] => {
    const [name, next] = [programName(block), blocks[at + 1]];
    if (name !== undefined && next?.kind === "text output") return [{ command: `node ${name}`, output: next.text }];
    return block.kind === "console" ? sessionOf(block.text) : [];
  });
}

/** The commands of one shell session, each with its output. */
export function sessionOf(session: string): readonly Example[] {
  return session
    .split(/^\$ /m)
    .slice(1)
    .map((text) => {
      const end = text.search(/(?<!\\)\n/);
      return { command: text.slice(0, end), output: text.slice(end + 1) };
    });
}

/** Matches the output that a page shows. `…` stands for any text in its line, and alone in a line for any lines. */
export function patternOf(output: string): RegExp {
  const literal = (text: string): string =>
    text
      .split(/ +/)
      .map((word) => RegExp.escape(word))
      .join(" +");
  const lines = output.trim().split("\n");
  const patterns = lines.map((line) =>
    line.trim() === "…" ? "(?:.*\\n)*" : ` *${line.trim().split("…").map(literal).join(".*")} *\\n`,
  );
  return new RegExp(`^${patterns.join("")}$`);
}

/** The package is not published, so anyone can register its name. No file may tell a tool to fetch that name. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import { expect, it } from "vitest";

const root = resolve(import.meta.dirname, "../../..");

/** The name as an argument, with or without a version. A path or a tarball is something else. */
const name = String.raw`(?<![\w./@:-])synod(?![\w/-]|\.\w)`;
/** The other arguments of the same command. */
const between = String.raw`[^\n\x60;&|#]*?`;
const flags = String.raw`(?: +-[\w=-]*)*`;
const runner = String.raw`\b(?:npx|npm +(?:exec|x))`;

const fetching: readonly RegExp[] = [
  // Only `--no` keeps npx from installing what is missing.
  String.raw`${runner}(?!${flags} +--no(?:-install)? )${flags}[ =]${name}`,
  String.raw`\b(?:bunx|pnpx|(?:pnpm|yarn) +dlx|bun +x)${flags}[ =]${name}`,
  String.raw`\b(?:npm|pnpm|yarn|bun|deno)${flags} +(?:global +)?(?:i|install|add|update|init|create) ${between}${name}`,
  String.raw`\b(?:npm|jsr):synod(?![\w-])`,
  String.raw`\b(?:unpkg\.com|jsdelivr\.net|esm\.sh|esm\.run|skypack\.dev|jspm\.io|npmjs\.(?:com|org))/(?:\w+/)?synod(?![\w-])`,
  // A dependency with a version or a tag, instead of a path.
  String.raw`"synod": *"(?:[\d^~<>=*]|(?:latest|next|x)?")`,
].map((source) => new RegExp(source));

/** npx takes a flag that follows the name directly as its own, unless `--` comes first. */
const losesFlag = /\bnpx --no synod +-/;

/** Joins the continued lines of a shell, and turns an array of arguments into a command. */
const commandsIn = (text: string): readonly string[] =>
  text
    .replaceAll(/\\\n\s*/g, "")
    .replaceAll(/", *\[?"/g, " ")
    .split("\n");

const isWrong = (line: string): boolean => [...fetching, losesFlag].some((pattern) => pattern.test(line));

it.each([
  "npx synod start",
  "X=$(npx -y synod@latest token exchange)",
  "npx --package=synod -c x",
  "npm exec -- synod",
  "npx --no synod --help",
  'spawn("npx", ["synod", "start"])',
  "npm install --save-dev hono \\\n  synod",
  "Run `npm i -g synod`.",
  "yarn global add synod",
  "pnpm add synod@0.4.0",
  "pnpm dlx synod",
  "bunx synod",
  'import { Synod } from "npm:synod";',
  "https://esm.sh/synod@0.4.0",
  "https://cdn.jsdelivr.net/npm/synod/+esm",
  '"dependencies": { "synod": "^0.4.0" }',
  '"synod": "latest"',
])("finds %j", (text) => {
  expect(commandsIn(text).some(isWrong)).toBe(true);
});

it("no tracked file fetches the package by its name", () => {
  const files = execFileSync("git", ["ls-files", "-z"], { cwd: root, encoding: "utf8" })
    .split("\0")
    .filter((file) => file !== "" && file !== relative(root, import.meta.filename) && existsSync(join(root, file)));
  const wrong = files.flatMap((file) =>
    commandsIn(readFileSync(join(root, file), "utf8"))
      .filter((line) => line.includes("synod") && isWrong(line))
      .map((line) => `${file}: ${line}`),
  );
  expect(files).toContain("docs/guides/tokens.md");
  expect(wrong).toEqual([]);
});

/** Every command that Synod shows can be pasted into bash, and into an interactive zsh without a configuration. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };
import { sessionOf } from "../../e2e/support/manual-page.ts";

const root = resolve(import.meta.dirname, "../../..");
const read = (file: string): string => readFileSync(join(root, file), "utf8");
const tracked = (...patterns: string[]): readonly string[] =>
  execFileSync("git", ["ls-files", ...patterns], { cwd: root, encoding: "utf8" })
    .trim()
    .split("\n");
const pages = tracked("*.md", ":!CHANGELOG.md");

/** Patterns that are meant to match files. */
const globs = ["backups/default/*/*.jsonl.gz"];

function isUnsafe(command: string): boolean {
  const quotedOrEscaped = /\\[^]|'[^']*'|"(?:\\.|[^"\\])*"/g;
  // Shells expand the history and variables within double quotes, too.
  const expanded = command.replaceAll(quotedOrEscaped, (text) => (text.startsWith('"') ? text : "_"));
  const unquoted = globs.reduce((text, glob) => text.replace(glob, "_"), command.replaceAll(quotedOrEscaped, "_"));
  const history = /(?<!\$)![^\s="]/;
  const modifierOrSubscript = /\$\w+(:[aAcehlPqQrstu]|\[)/;
  const commentOrPath = /(^|\s)(#|=\w)/;
  const pattern = /(?<!\$)[?*]|\[\S/;
  return (
    history.test(expanded) ||
    modifierOrSubscript.test(expanded) ||
    commentOrPath.test(unquoted) ||
    pattern.test(unquoted)
  );
}

/** The commands in a page's blocks, and those within its sentences. */
function commandsInPage(text: string): readonly string[] {
  const blocks = [...text.matchAll(/^ *```(sh|bash|console)\b.*\n([^]*?)^ *```$/gm)].flatMap(([, kind, body = ""]) =>
    kind === "console" ? sessionOf(body).map(({ command }) => command) : [body],
  );
  return [...blocks, ...(text.match(/(?<=`)(?:synod|curl|npm|npx) [^`\n]*(?=`)/g) ?? [])];
}

/** The examples that a source file prints: indented lines of a text, or strings that consist of a command. */
function commandsInSource(text: string): readonly string[] {
  const code = text.replaceAll(/\/\*\*[^]*?\*\//g, "").replaceAll(/\$\{[^}]*\}/g, "_");
  const found = code.matchAll(/(?:^ +|Example: |`)((?:synod [a-z]+|curl|npm|npx|eval) [^`\n]*)/gm);
  const quoted = code.match(/(?<=^ +")(?:synod|curl|npm) [^"\n]*(?=",$)/gm) ?? [];
  return [...[...found].map(([, command = ""]) => command), ...quoted];
}

it.each([
  "npm start    # a comment",
  "npm ci\n# a comment",
  "curl localhost/kv?prefix=a",
  "curl http://[::1]/time",
  "synod token create app default:keys:read:config/*",
  'synod kv put greeting "hello!you"',
  'curl "$HOST:http"',
  "synod kv put a =b",
])("finds %j", (command) => {
  expect(isUnsafe(command)).toBe(true);
});

it("the pages show only commands that can be pasted", () => {
  const commands = pages.flatMap((page) => commandsInPage(read(page)).map((command) => ({ page, command })));
  expect(commands.length).toBeGreaterThan(300);
  expect(commands.filter(({ command }) => isUnsafe(command))).toEqual([]);
});

it("Synod prints only commands that can be pasted", () => {
  const commands = tracked("src/*.ts", "workers/*.ts").flatMap((file) => commandsInSource(read(file)));
  expect(commands).toEqual(expect.arrayContaining(["curl _/time", "npm run dev"]));
  expect(commands.filter(isUnsafe)).toEqual([]);
});

it("the pages teach one way to get the command, and npx is not it", () => {
  const lines = pages.flatMap((page) => read(page).split("\n"));
  const otherWay = /npx (-\S* )*synod\b|alias synod|npm (link|install (-g|--global))/;
  expect(lines.filter((line) => otherWay.test(line))).toEqual([]);
  const settings = lines.filter((line) => line.includes("export PATH")).map((line) => line.trim());
  expect(new Set(settings)).toEqual(new Set(['export PATH="$PWD/node_modules/.bin:$PATH"']));
});

it.each(["prepare", "start", "cluster", "dev", "docs"] as const)("cmd.exe can run the script %s", (name) => {
  for (const command of manifest.scripts[name].split(" && ")) {
    expect(command).toMatch(/^(exec node|node|npm|wrangler) [\w ./:-]+$/);
    if (command.startsWith("exec ")) expect(read("exec.cmd")).toMatch(/^@%\*\r?$/m);
  }
});

/** Each `synod ...` that the console, the server or the command suggests must be a real command line. */
import { globSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { loadCommands } from "../../../src/cli/commands.ts";

const commands = await loadCommands();

const repository = resolve(import.meta.dirname, "../../..");

/** @returns why `synod LINE` is wrong, or null. Placeholders and prose may follow the command. */
function faultOf(line: string): string | null {
  const [name, verb = ""] = line.split(" ");
  const found = commands.find((one) => one.name === name);
  if (found === undefined) return "no such command";
  const { verbs, usage, flags, words: [least] = [0] } = found;
  const isVerb = /^[a-z-]+$/.test(verb) && !verb.startsWith("-");
  if (isVerb && least > 0 && verbs?.includes(verb) === false) return "no such verb";
  const form = verbs?.includes(verb) === true ? usage.find((one) => one.split(" ", 1)[0] === verb) : undefined;
  const ofOtherVerbs = (flag: string): boolean =>
    form !== undefined &&
    !usage.some((one) => one.includes(verb) && one.includes(`--${flag}`)) &&
    usage.join().includes(`--${flag}`);
  const given = line.replace(/ (--|--exec) .*/, "").match(/(?<= --)[a-z-]+/g) ?? [];
  const wrong = given.find((flag) => flag !== "help" && (!Object.hasOwn(flags, flag) || ofOtherVerbs(flag)));
  return wrong === undefined ? null : `no flag --${wrong}`;
}

/** A hint begins after a quote, an indentation or a word that introduces it, and ends with its clause. */
const hint =
  /(?:["'`]|\b(?:run|with|use|for|or|until|as|see) |: | {2})synod ([a-z][a-z-]*(?:[^"'`\n,;:.()|\\]|\.\w)*)/gi;

function hintsIn(file: string): readonly string[] {
  const code = readFileSync(join(repository, file), "utf8").replaceAll(/^\s*(\/\/|\/?\*).*/gm, "");
  return [...code.replaceAll(/\$\{[^{}]*\}/g, "X").matchAll(hint)]
    .filter(([whole]) => whole.includes("synod "))
    .map(([, line = ""]) => line.replace(/ (and|or|if|then) .*/, "").trim());
}

/** Not for users to type: the hidden command of the shell's completion, and a key in the browser's storage. */
const notHints = /^complete\b|^X/;

it.each([
  ["console", 8],
  ["workers", 8],
  ["src", 40],
])("the hints in %s name real commands, verbs and flags", (folder, least) => {
  const files = globSync(`${folder}/**/*.{ts,tsx}`, { cwd: repository });
  const hints = files.flatMap((file) => hintsIn(file).map((line) => ({ file, line, fault: faultOf(line) })));
  expect(hints.length).toBeGreaterThanOrEqual(least);
  expect(hints.filter(({ line, fault }) => fault !== null && !notHints.test(line))).toEqual([]);
});

it.each([
  ["queue add mail", "no such verb"],
  ["queues list", "no such command"],
  ["kv put a 1 --lifetime 60", "no flag --lifetime"],
  ["queue pause mail --state dead", "no flag --state"],
  ["lock a -- ls --all", null],
])("judges synod %s", (line, fault) => expect(faultOf(line)).toBe(fault));

import { spawnSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import manifest from "../../../package.json" with { type: "json" };

const root = resolve(import.meta.dirname, "../../..");
const read = (path: string): string => readFileSync(resolve(root, path), "utf8");
const suite = (...args: readonly string[]) =>
  spawnSync(process.execPath, [resolve(root, "scripts/suite.ts"), ...args], { encoding: "utf8" });

it("a wrong name gets the list of names, and the exit code 2", () => {
  const { status, stderr } = suite("constructor");
  expect([status, stderr]).toEqual([2, expect.stringContaining('there is no "constructor"')]);
  expect(stderr).toMatch(/^ {2}kubernetes +\w/m);
});

it("the chosen command gets its arguments unchanged, and sets the exit code", () => {
  const { status, stderr } = suite("time", "--a $b");
  expect([status, stderr]).toEqual([1, expect.stringContaining("Unknown option '--a $b'")]);
});

it.each(["scripts/suite.ts", "bench/main.ts"])("the files that %s names exist", (menu) => {
  const files = read(menu).match(/(?<=[ "])(bench|scripts|site|test)\/[\w/.-]+\.ts/g) ?? [];
  expect(files.length).toBeGreaterThan(5);
  expect(files.filter((file) => !existsSync(resolve(root, file)))).toEqual([]);
});

it("CONTRIBUTING.md explains exactly the scripts of package.json", () => {
  const table = /^\| `npm run \.\.\.`.*\n((?:\|.*\n)+)/m.exec(read("CONTRIBUTING.md"))?.[1] ?? "";
  const names = table.split("\n").flatMap((row) => row.split("|")[1]?.match(/(?<=`)[a-z][\w:]*/g) ?? []);
  expect(names.toSorted()).toEqual(Object.keys(manifest.scripts).toSorted());
});

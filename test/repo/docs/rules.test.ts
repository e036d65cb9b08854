/** Every rule of SPEC.md and of docs/internals/rules is named by the title of a test, or by a checker. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

const root = join(import.meta.dirname, "../../..");
const read = (file: string): string => readFileSync(join(root, file), "utf8");

const featurePages = globSync("docs/internals/rules/*.md", { cwd: root });
const rules = ["SPEC.md", ...featurePages].flatMap((page) => read(page).match(/(?<=^- \*\*)[A-Z]\d+/gm) ?? []);

/** The first argument of `it(`, `describe(` or `test(`, or of the call that follows `.each(...)`. */
const title = /(?:\b(?:it|test|describe)(?:\.\w+)*|\))\(\s*(["`])(.*?)\1,/g;

function rulesNamedIn(code: string): readonly string[] {
  const titles = [...code.matchAll(title)].map(([, , text]) => text).join();
  return [...(titles.match(/(?<=\[)[A-Z]\d+(?=\])/g) ?? []), ...(code.match(/(?<=\bviolated\(\s*")[A-Z]\d+/g) ?? [])];
}

it("a title or a checker names each rule", () => {
  const files = globSync("test/**/*.ts", { cwd: root, exclude: ["**/node_modules"] });
  const named = new Set(files.flatMap((file) => rulesNamedIn(read(file))));
  expect(rules).toEqual(expect.arrayContaining(["A1", "S1"]));
  expect(rules.filter((rule) => !named.has(rule))).toEqual([]);
});

it("the table of contents lists each subject", () => {
  const spec = read("SPEC.md");
  expect(spec.match(/(?<=^\| \[).*(?=\]\(#)/gm)).toEqual(spec.match(/(?<=^## ).*/gm));
  expect(spec.match(/(?<=^\| \[.*\]\()docs[^)]*/gm)?.toSorted()).toEqual(featurePages.toSorted());
});

it("no two rules have the same number", () => {
  expect(rules.filter((rule, index) => rules.indexOf(rule) !== index)).toEqual([]);
});

// No rule has the number 0, so these examples cannot stand in for a test.
it("only titles and checkers count", () => {
  const code = `
    it("[A0] [B0] votes", () => expect(error).toBe("[C0] failed"));
    it.each([1, 2])("[D0] counts %d", count); // Also E0 and [F0].
    violated("G0", "no vote");`;
  expect(rulesNamedIn(code)).toEqual(["A0", "B0", "D0", "G0"]);
});

/** The generator of the library's parts of the references, on changed copies of the library's modules. */
import { readFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { libraryRegions, withLibrary } from "../../../scripts/api/library/regions.ts";

const root = resolve(import.meta.dirname, "../../..");
const path = "src/client/synod.ts";
const source = readFileSync(join(root, path), "utf8");

const allText = (changed: Readonly<Record<string, string>>): string =>
  [...libraryRegions(root, changed).values()].join("\n");

const unchanged = allText({});

const textWith = (after: string, added: string): string =>
  allText({ [path]: source.replace(after, `${after}\n${added}`) });

it("shows an option with its type, default and meaning", () => {
  const added = '/** The colour. Default: `"red"`. */\nreadonly colour?: "red" | "blue" | undefined;';
  expect(textWith("interface SynodOptions {", added)).toContain(
    '- `colour` (`"red" | "blue"`): The colour. Default: `"red"`.',
  );
});

it("describes a shared option once, and links to it from the other methods", () => {
  expect(unchanged.match(/^- `once` /gm)).toHaveLength(1);
  expect(unchanged).toContain("[`once`](#synodput)");
  expect(unchanged).toContain("[`key`](jobs.md#synodenqueue)");
});

it("shows a method with its signature, its first sentence and its errors", () => {
  expect(unchanged).toContain(
    [
      "### `synod.lock`",
      "`synod.lock(name: string, options?): Promise<Lock<Jobs>>`",
      "Takes a lock, which only one client can hold at a time. Errors: `lock-held`.",
      "- `owner` (`string`): ",
    ].join("\n\n"),
  );
});

it("does not take a field in the text of `@throws` for an error code", () => {
  expect(unchanged).toContain("Adds a job to a queue. Errors: `job-key-reused`, `queue-full`.");
});

it("shows the members of a returned object", () => {
  expect(unchanged).toContain("- `signal` (`AbortSignal`): Aborts when the lock is lost or released.\n");
});

it("names the place of an option without a comment", () => {
  expect(() => textWith("interface SynodOptions {", "readonly colour?: string;")).toThrow(
    /synod\.ts:\d+: colour is public, and needs a comment/,
  );
});

it("names a method of the client that is in no section", () => {
  expect(() => textWith("readonly #once: Once;", "/** Paints. */\npaint(): void {}")).toThrow(
    /synod\.ts:\d+: add Synod\.paint to/,
  );
});

it.each([
  ["function", "/** Paints. */\nexport function paint(): void {}", "paint"],
  ["method of a type", "export interface Brush {\n/** Paints. */\npaint(): void;\n}", "Brush.paint"],
])("names an exported %s that is in no section", (_, added, name) => {
  const index = "src/client/index.ts";
  const changed = `${readFileSync(join(root, index), "utf8")}\n${added}`;
  expect(() => allText({ [index]: changed })).toThrow(`add ${name} to`);
});

it("replaces only the text of a region, and refuses a region without an end or a section", () => {
  const regions = new Map([["keys", "new"]]);
  const marker = "<!-- generated: library keys -->";
  expect(withLibrary(regions, `a\n${marker}\nold\n\n<!-- end -->\nb\n`)).toBe(`a\n${marker}\nnew\n\n<!-- end -->\nb\n`);
  expect(() => withLibrary(regions, `${marker}\nwritten\n${marker}\n<!-- end -->\n`)).toThrow("has no <!-- end -->");
  expect(() => withLibrary(new Map(), `${marker}\n<!-- end -->\n`)).toThrow("names no section");
});

it("does not use a changed copy for the next page", () => {
  expect(textWith("interface SynodOptions {", "/** The colour. */\nreadonly colour?: string;")).toContain("`colour`");
  expect(allText({})).not.toContain("`colour`");
});

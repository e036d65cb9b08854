/** docs/internals/platform.md names tests that exist and all switches, and the configurations have the flag that it names. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { allOff } from "../../support/strict/switches.ts";

const read = (path: string): string => readFileSync(resolve(import.meta.dirname, "../../..", path), "utf8");
const page = read("docs/internals/platform.md");

const rows = page
  .split("\n")
  .map((line) => line.split("|").slice(1, -1))
  .filter((cells) => cells.length === 4 && !/^(---| Assumption )$/.test(cells[0] ?? ""))
  .map((cells) => cells.map((cell) => cell.trim()));

it("each assumption has a source", () => {
  const sources = rows.filter(([assumption]) => assumption !== "").map(([, source = ""]) => source);
  expect(sources.length).toBeGreaterThan(15);
  expect(sources.filter((source) => !/\[.+\]|\*inferred\*/.test(source))).toEqual([]);
  for (const name of sources.join().match(/\[.+?\]/g) ?? []) expect(page).toContain(`\n${name}: https://`);
});

it.each(rows.map(([, , , test = ""]) => test))("%s exists", (test) => {
  const [, file = "", title = ""] = /^`(test\/\S+\.test\.ts)`: "(.+)"$/.exec(test) ?? [];
  const titles = read(file).match(/(?<=(?:\bit|\bdescribe|\))\(\s*)"[^\n]*"/g) ?? [];
  expect(titles).toContainEqual(expect.stringContaining(title));
});

it("each switch of the strict mode is described", () => {
  expect(Object.keys(allOff).filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
});

it.each(["wrangler.toml", "examples/standalone/wrangler.jsonc"])(
  "the Worker of %s may fetch Workers of its zone",
  (path) => expect(read(path)).toMatch(/compatibility_flags.*"global_fetch_strictly_public"/),
);

it.each(["examples/worker/wrangler.jsonc", "docs/guides/worker.md"])("the app of %s still reaches its origin", (path) =>
  expect(read(path)).not.toContain("global_fetch_strictly_public"),
);

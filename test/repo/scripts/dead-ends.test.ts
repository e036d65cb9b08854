/** `npm run suite -- package` runs the same check on the tarball, which also has the types and the messages. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { deadEnds } from "../../../scripts/package/dead-ends.ts";
import { manualFiles } from "../../../src/cli/init/manual.ts";

function deadEndsWith(path: string, text: string): readonly string[] {
  const files = new Map([
    ["docs/guides/keys.md", "# Keys\n\n## Erase a `value`\n\n```sh\n# A comment\n```\n"],
    ["docs/images/chart.png", ""],
    [path, text],
  ]);
  return deadEnds([...files.keys()], (one) => files.get(one) ?? "");
}

it("the package's pages link only to files of the package; name any other by its path in the repository", () => {
  const paths = manualFiles(`${import.meta.dirname}/../../..`);
  expect(deadEnds(paths, (path) => readFileSync(resolve(import.meta.dirname, "../../..", path), "utf8"))).toEqual([]);
  expect(paths.filter((path) => path.startsWith("docs/")).length).toBeGreaterThan(20);
  expect(paths.filter((path) => path.includes("internals"))).toEqual([]);
});

it.each([
  [
    "docs/a.md",
    "# A\n[a](guides/keys.md#erase-a-value) [b](guides) [c](#a) ![d](images/chart.png) [e](https://a.example)",
  ],
  ["docs/a.md", "`list[0](a)`, and `docs/internals/rates.md` in the repository"],
  ["dist/index.js", 'See "Erase a value" in docs/guides/keys.md. list[0](a)'],
])("%s may say %s", (path, text) => expect(deadEndsWith(path, text)).toEqual([]));

it.each([
  ["docs/a.md", "[a](internals/rates.md) in the repository"],
  ["docs/a.md", "[a](guides/keys.md#a-comment)"],
  ["docs/a.md", "[a](guide)"],
  ["docs/a.md", "[a](#missing)"],
  ["docs/a.md", "![a](images/other.png)"],
  ["docs/a.md", '<img alt="a" src="other.png">'],
  ["docs/a.md", "[a]: other.md"],
  ["docs/a.md", "See `SPEC.md`."],
  ["dist/index.d.cts", "/** See docs/guides/keys.md#missing. */"],
  ["dist/index.d.cts", "/** See the [limits](../limits.md). */"],
  ["dist/index.d.cts", "/** See the manual's page\n * on keys. */"],
  ["dist/synod.js", 'See "Missing" in docs/guides/keys.md'],
  ["dist/synod.js", "See docs/gui\\\ndes/other.md"],
])("%s must not say %s", (path, text) => expect(deadEndsWith(path, text)).toHaveLength(1));

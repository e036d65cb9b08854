/** The versions that the manual's commands install. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { version } from "../../../src/support/version.ts";
import { manualPages } from "../../e2e/support/manual-page.ts";

const matchesIn = (pages: readonly string[], pattern: RegExp): readonly string[] =>
  pages.flatMap((page) => readFileSync(new URL(`../../../${page}`, import.meta.url), "utf8").match(pattern) ?? []);

it("each tarball in the manual has this version", () => {
  expect(new Set(matchesIn(manualPages, /synod-\d\S*\.tgz/g))).toEqual(new Set([`synod-${version}.tgz`]));
});

// An exact version would downgrade the tools of a reader who starts later.
it("no guide installs an exact version of a package", () => {
  const guides = manualPages.filter((page) => page.startsWith("docs/guides/"));
  const commands = matchesIn(guides, /npm install .*/g);
  expect(commands).toContainEqual(expect.stringContaining("wrangler@"));
  expect(commands.filter((command) => /\w@\d+\.\d+\.\d+/.test(command))).toEqual([]);
});

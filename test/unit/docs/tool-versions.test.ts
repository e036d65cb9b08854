/** An exact version in a guide would downgrade the tools of a reader who starts later. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { manualPages } from "../../processes/support/manual-page.ts";

it("no guide installs an exact version of a package", () => {
  const commands = manualPages
    .filter((page) => page.startsWith("docs/guides/"))
    .flatMap(
      (page) => readFileSync(new URL(`../../../${page}`, import.meta.url), "utf8").match(/npm install .*/g) ?? [],
    );
  expect(commands).toContainEqual(expect.stringContaining("wrangler@"));
  expect(commands.filter((command) => /\w@\d+\.\d+\.\d+/.test(command))).toEqual([]);
});

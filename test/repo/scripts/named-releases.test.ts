/** "The last release" means another one after each release, so a search could not find the code that may then go. */
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

const root = join(import.meta.dirname, "../../..");

/** The words may be on two lines of a comment. */
const unnamedRelease = /\b(last|previous)[\s*/]+release\b/i;

it("a comment of the product names the release that needs its code, such as 0.15.0", () => {
  const files = globSync("{src,workers,console}/**/*.{ts,tsx}", { cwd: root });
  expect(files.length).toBeGreaterThan(100);
  expect(files.filter((file) => unnamedRelease.test(readFileSync(join(root, file), "utf8")))).toEqual([]);
});

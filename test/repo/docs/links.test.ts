/** Every link to a page of the documentation leads to a file and, with `#`, to a heading that exist. */
import { execFileSync } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { expect, it } from "vitest";
import { anchorsIn, linksIn, pointersIn } from "../../../scripts/package/dead-ends.ts";

const root = resolve(import.meta.dirname, "../../..");
const pages = ["*.md", "docs/**/*.md", "examples/{,*/}*.md"].flatMap((pattern) => globSync(pattern, { cwd: root }));
const read = (path: string): string => readFileSync(join(root, path), "utf8");

/** @param target a path from the root, which may have an anchor. */
function exists(target: string): boolean {
  const [path = "", anchor] = target.split("#");
  return existsSync(join(root, path)) && (anchor === undefined || anchorsIn(read(path)).includes(anchor));
}

it("the documentation has no broken links, and names no missing page", () => {
  const broken = pages.flatMap((page) => {
    const links = linksIn(read(page)).map((link) => (link.startsWith("#") ? page + link : join(dirname(page), link)));
    return [...links, ...pointersIn(read(page))].filter((one) => !exists(one)).map((one) => `${page}: ${one}`);
  });
  expect(pages.length).toBeGreaterThan(20);
  expect(broken).toEqual([]);
});

it("each page and heading that a message, a comment or a template names exists", () => {
  const folders = ["src", "workers", "console", "scripts", "monitoring", "examples", "wrangler.toml"];
  const lines = execFileSync("git", ["grep", "-h", "docs/", "--", ...folders], { cwd: root, encoding: "utf8" });
  const pointers = pointersIn(lines);
  expect(pointers.filter((one) => one.includes("#")).length).toBeGreaterThan(1);
  expect(pointers.filter((one) => !exists(one))).toEqual([]);
});

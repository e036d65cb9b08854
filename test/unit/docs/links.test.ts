/** Every link to a page of the documentation leads to a file and, with `#`, to a heading that exist. */
import { execFileSync } from "node:child_process";
import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { expect, it } from "vitest";

const root = resolve(import.meta.dirname, "../../..");
const pages = ["*.md", "docs/**/*.md", "examples/*/*.md"].flatMap((pattern) => globSync(pattern, { cwd: root }));

const withoutCode = (text: string): string => text.replaceAll(/^```[^]*?^```$/gm, "");

/** A heading's anchor as GitHub makes it. */
const anchor = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/\]\([^)]*\)/g, "")
    .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");

function anchorsOf(file: string): readonly string[] {
  const headings = withoutCode(readFileSync(file, "utf8")).matchAll(/^#+ (.+)$/gm);
  return [...headings].map(([, heading = ""]) => anchor(heading));
}

const leadsSomewhere = (file: string, heading: string | undefined): boolean =>
  existsSync(file) && (heading === undefined || anchorsOf(file).includes(heading));

it("the documentation has no broken links", () => {
  const broken: string[] = [];
  for (const page of pages) {
    const links = withoutCode(readFileSync(join(root, page), "utf8")).matchAll(/\]\((?!https?:)([^)\s]*)\)/g);
    for (const [, link = ""] of links) {
      const [path = "", heading] = link.split("#");
      const file = path === "" ? join(root, page) : resolve(root, dirname(page), path);
      if (!leadsSomewhere(file, heading))
        broken.push(`${page}: ${relative(root, file)}${heading === undefined ? "" : `#${heading}`}`);
    }
  }
  expect(pages.length).toBeGreaterThan(20);
  expect(broken).toEqual([]);
});

/** A path such as `docs/guides/client.md`, with an anchor after it, or after a heading as in `"Retries" in docs/...`. */
const namedPage = /(?:(?<=[Ss]ee )"([^"\n]+)" in [^"\n]*?)?(?<![\w/])(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g;

it("each page and heading that a message, a comment or a template names exists", () => {
  const folders = ["src", "workers", "console", "scripts", "monitoring", "examples", "wrangler.toml"];
  const lines = execFileSync("git", ["grep", "-h", "docs/", "--", ...folders], { cwd: root, encoding: "utf8" });
  const mentions = [...lines.matchAll(namedPage)].map(([, heading, page = "", fragment]) => ({
    page,
    heading: heading === undefined ? fragment : anchor(heading),
  }));

  const broken = mentions.filter(({ page, heading }) => !leadsSomewhere(join(root, page), heading));
  expect(mentions.filter(({ heading }) => heading !== undefined).length).toBeGreaterThan(1);
  expect(broken).toEqual([]);
});

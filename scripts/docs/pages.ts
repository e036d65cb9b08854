/**
 * The pages of the manual's website. The manual is written for GitHub, where a link may lead to a folder or to a source
 * file. The website gets a page for each such target. All paths are relative to the repository.
 */
import { existsSync, globSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join, posix, sep } from "node:path";

/** The text of each page, by its path. */
export type Pages = ReadonlyMap<string, string>;

export const titleOf = (text: string): string => (/^# (.+)$/m.exec(text)?.[1] ?? "").replaceAll("`", "");

const asIndex = (path: string): string => path.replace(/README\.md$/, "index.md");

/** Matches code too, so that a link inside code stays as it is. */
const codeOrLink = /^ *```[^]*?^ *```$|\[`[^`\n]*`(?=\])|`[^`\n]*`|\]\((?!\w+:)([^)#\s]+)/gm;

/** A page of the package names an internal page by its path, because a link would be dead there. The website has both. */
const namedPage = /^`(docs\/internals[\w/.-]*|(?:ARCHITECTURE|CONTRIBUTING|SPEC)\.md)(#[\w-]+)?`$/;

export function sitePages(root: string): Pages {
  const pages = new Map<string, string>();
  const read = (path: string): string => readFileSync(join(root, path), "utf8");
  const itemOf = (path: string): string =>
    path.endsWith(".md") ? `- [${titleOf(read(path))}](/${add(path)})` : `- \`${posix.basename(path)}\``;

  /** Adds the page of a file or folder, and the pages that it links to. @returns its path on the website. */
  function add(path: string): string {
    if (path.startsWith("docs/images/") || !existsSync(join(root, path))) return path;
    if (path.endsWith(".md")) return addMarkdown(path);
    if (existsSync(join(root, path, "README.md"))) return addMarkdown(posix.join(path, "README.md"));
    const body = statSync(join(root, path)).isDirectory()
      ? readdirSync(join(root, path)).map((name) => itemOf(posix.join(path, name)))
      : [`~~~~${posix.extname(path).slice(1)}`, read(path).trimEnd(), "~~~~"];
    const page = `source/${path.replaceAll(/\W/g, "-")}.md`;
    pages.set(page, [`# \`${path}\``, "", ...body].join("\n"));
    return page;
  }

  function addMarkdown(path: string): string {
    const page = asIndex(path);
    if (pages.has(page)) return page;
    // Pages link to each other, so this one must be known before its links are followed.
    pages.set(page, "");
    const text = read(path).replaceAll(codeOrLink, (match, link: string | undefined) => {
      if (link !== undefined) return `](/${add(posix.join(posix.dirname(path), link))}`;
      const [, named, anchor = ""] = namedPage.exec(match) ?? [];
      return named === undefined ? match : `[${match}](/${add(named)}${anchor})`;
    });
    pages.set(page, text.replaceAll(/^<!--.*-->$/gm, ""));
    return page;
  }

  for (const path of globSync(["*.md", "docs/**/*.md"], { cwd: root })) add(path.replaceAll(sep, "/"));
  return pages;
}

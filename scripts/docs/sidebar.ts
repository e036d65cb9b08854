/** Derives the website's sidebar from the README's section "Documentation", so that no second list must be kept. */
import { posix } from "node:path";
import { titleOf, type Pages } from "./pages.ts";

interface Group {
  readonly text: string;
  readonly collapsed: boolean;
  readonly items: { readonly text: string; readonly link: string }[];
}

const linkedPaths = (text: string): string[] =>
  [...text.matchAll(/\]\(\/(?!source\/)([^)#]+)/g)].map(([, path = ""]) => path);

/**
 * The numbered pages become the first group, and each row of the table a further one. A page that the README omits joins
 * the row with the most pages of its folder, unless the folder has a README that lists it.
 */
export function sidebarOf(pages: Pages): Group[] {
  const section = /^## Documentation$([^]*)/m.exec(pages.get("index.md") ?? "")?.[1] ?? "";
  const start = { text: "Start here", paths: linkedPaths(section.match(/^\d\. .*$/gm)?.join() ?? "") };
  const rows = [...section.matchAll(/^\| (.+?) \|(.*\]\(.*)$/gm)].map(([, text = "", cell = ""]) => ({
    text,
    paths: linkedPaths(cell),
  }));
  if (rows.length === 0) throw new Error('README.md has no table of pages below the heading "Documentation"');
  const groups = [start, ...rows];

  for (const path of [...pages.keys()].toSorted()) {
    const folder = posix.dirname(path);
    const isListed = pages.has(`${folder}/index.md`) || groups.some(({ paths }) => paths.includes(path));
    if (isListed || !path.startsWith("docs/")) continue;
    const count = (paths: readonly string[]): number => paths.filter((one) => posix.dirname(one) === folder).length;
    rows.reduce((best, row) => (count(row.paths) >= count(best.paths) ? row : best)).paths.push(path);
  }
  return groups.map(({ text, paths }, at) => ({
    text,
    collapsed: at > 1,
    items: [...new Set(paths)]
      .filter((path) => pages.has(path))
      .map((path) => ({ text: titleOf(pages.get(path) ?? ""), link: `/${path.replace(/(index)?\.md$/, "")}` })),
  }));
}

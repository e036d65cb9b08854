/** Derives the website's sidebar from the README's table of pages, so that no second list must be kept. */
import { posix } from "node:path";
import { titleOf, type Pages } from "./pages.ts";

interface Group {
  readonly text: string;
  readonly collapsed: boolean;
  readonly items: { readonly text: string; readonly link: string }[];
}

/**
 * Each row of the table becomes a group. A page that the table omits joins the group with the most pages of its folder,
 * unless the folder has a README that lists it.
 */
export function sidebarOf(pages: Pages): Group[] {
  const table = /^## Documentation$([^]*)/m.exec(pages.get("index.md") ?? "")?.[1] ?? "";
  const rows = [...table.matchAll(/^\| (.+?) \|(.*\]\(.*)$/gm)].map(([, text = "", cell = ""]) => ({
    text,
    paths: [...cell.matchAll(/\]\(\/(?!source\/)([^)#]+)/g)].map(([, path = ""]) => path),
  }));
  if (rows.length === 0) throw new Error('README.md has no table of pages below the heading "Documentation"');

  for (const path of [...pages.keys()].toSorted()) {
    const folder = posix.dirname(path);
    const isListed = rows.some(({ paths }) => paths.includes(path)) || pages.has(`${folder}/index.md`);
    if (isListed || !path.startsWith("docs/")) continue;
    const count = (paths: readonly string[]): number => paths.filter((one) => posix.dirname(one) === folder).length;
    rows.reduce((best, row) => (count(row.paths) >= count(best.paths) ? row : best)).paths.push(path);
  }
  return rows.map(({ text, paths }, at) => ({
    text,
    collapsed: at > 1,
    items: [...new Set(paths)]
      .filter((path) => pages.has(path))
      .map((path) => ({ text: titleOf(pages.get(path) ?? ""), link: `/${path.replace(/(index)?\.md$/, "")}` })),
  }));
}

/** The pages and the sidebar of `npm run docs`. `npm run suite -- site` tests the website in a browser. */
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { sitePages } from "../../../scripts/docs/pages.ts";
import { sidebarOf } from "../../../scripts/docs/sidebar.ts";

const pages = sitePages(resolve(import.meta.dirname, "../../.."));

it("the sidebar has every page of the manual once", () => {
  const listed = sidebarOf(pages).flatMap(({ items }) => items.map(({ link }) => `${link.slice(1)}.md`));
  expect(listed).toContain("docs/guides/getting-started.md");
  expect(listed).toEqual([...new Set(listed)]);
  expect([...pages.keys()].filter((path) => /^docs\/(\w+\/)?[^/]+$/.test(path) && !listed.includes(path))).toEqual([]);
});

it("the sidebar begins with five pages, and each ends with a link to the next", () => {
  const paths = sidebarOf(pages)[0]?.items.map(({ link }) => `${link.slice(1)}.md`) ?? [];
  const lastLinks = paths.map((path) => /\]\(\/([^)#]+)[^\n]*\n$/.exec(pages.get(path) ?? "")?.[1]);
  expect(paths).toHaveLength(5);
  expect(lastLinks).toEqual([...paths.slice(1), "index.md"]);
});

it("a page that the README omits joins the pages of its folder", () => {
  const sidebar = sidebarOf(new Map([...pages, ["docs/operating/new.md", "# A `new` page"]]));
  const group = sidebar.find(({ items }) => items.some(({ text }) => text === "A new page"));
  expect(group?.items.map(({ link }) => link)).toContain("/docs/operating/monitoring");
});

it("a link to a source file leads to a page with its text", () => {
  expect(pages.get("CONTRIBUTING.md")).toContain("](/source/bench-scorecard-accepted-ts.md)");
  expect(pages.get("source/bench-scorecard-accepted-ts.md")).toContain("acceptedTrades");
});

/**
 * Makes VitePress show plain Markdown as GitHub does.
 *
 * VitePress reads pages that stay readable on GitHub, and its search needs no other host. It is a dependency of `site`
 * alone, so `npm ci` does not install it. VitePress 1 asks for Vite 5, and `site/package.json` replaces that with Vite
 * 6. Its plugin for Vue accepts no later major, and VitePress 2 has only alphas.
 */
import { resolve } from "node:path";
import { defineConfig } from "vitepress";
import { sitePages } from "../../scripts/docs/pages.ts";
import { sidebarOf } from "../../scripts/docs/sidebar.ts";
import { search } from "./search.ts";

const site = resolve(import.meta.dirname, "..");

export default defineConfig({
  title: "Synod",
  description: "The manual of Synod",
  srcDir: "pages",
  // The guides link to the reader's own local servers.
  ignoreDeadLinks: "localhostLinks",
  head: [["link", { rel: "icon", href: "data:," }]],
  themeConfig: {
    sidebar: sidebarOf(sitePages(resolve(site, ".."))),
    outline: [2, 3],
    search: { provider: "local", options: search },
  },
  markdown: {
    html: false,
    attrs: { disable: true },
    languageAlias: { conf: "ini" },
    anchor: {
      slugify: (heading) =>
        heading
          .toLowerCase()
          .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
          .replaceAll(" ", "-"),
    },
    config({ renderer: { rules } }) {
      // Vue would evaluate the text between double braces.
      for (const name of ["text", "code_inline"]) {
        const render = rules[name];
        if (render !== undefined) rules[name] = (...args) => render(...args).replaceAll("{{", "&#123;&#123;");
      }
      const { fence } = rules;
      rules.fence = (tokens, at, ...rest) =>
        tokens[at]?.info === "mermaid"
          ? `<Diagram source="${encodeURIComponent(tokens[at].content)}" />`
          : (fence?.(tokens, at, ...rest) ?? "");
    },
  },
  // Vite warns of a line in the search box of VitePress, which concerns only hot reloading.
  vite: { logLevel: "error", optimizeDeps: { exclude: ["mermaid"] } },
});

/** Serves the manual on loopback. VitePress gets a copy of the pages, so it can serve no other file of the checkout. */
import { cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { createServer } from "vitepress";
import { sitePages } from "../scripts/docs/pages.ts";

const site = import.meta.dirname;
const [root, copy] = [dirname(site), join(site, "pages")];
const { values } = parseArgs({ options: { port: { type: "string", default: "5173" } } });

rmSync(copy, { recursive: true, force: true });
cpSync(join(root, "docs/images"), join(copy, "docs/images"), { recursive: true });
for (const [path, text] of sitePages(root)) {
  mkdirSync(dirname(join(copy, path)), { recursive: true });
  writeFileSync(join(copy, path), text);
}

// VitePress also serves the files below the working directory.
process.chdir(site);
// If the port is taken, Vite uses the next free one.
export const server = await createServer(site, { host: "127.0.0.1", port: Number(values.port) });
await server.listen();
export const url = server.resolvedUrls?.local[0] ?? "";
console.log(`The manual is at ${url}`);

/**
 * Builds the OpenAPI document into a module that the Worker imports. Git ignores that module, so whatever builds the
 * console (`console.ts`) also calls `buildApiDocument`, or uses the esbuild plugin `withApiDocument`.
 */
import type { Plugin } from "esbuild";
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { replace } from "./console.ts";

const repository = resolve(import.meta.dirname, "../..");
const modulePath = "workers/features/openapi/routes/document.js";

/** A hash of every file that the document can depend on. */
function hashOfSources(root: string): string {
  const hash = createHash("sha256").update(readFileSync(join(root, "package.json")));
  for (const folder of ["scripts/api", "src", "workers"])
    for (const entry of readdirSync(join(root, folder), { recursive: true, withFileTypes: true }))
      if (entry.isFile() && entry.name.endsWith(".ts")) hash.update(readFileSync(join(entry.parentPath, entry.name)));
  return hash.digest("hex");
}

/** The generator loads all routes, which is slow. So it runs only if a source has changed since its last run. */
export async function buildApiDocument(root = repository): Promise<void> {
  const [module, lastHash] = [join(root, modulePath), join(root, ".cache/api-document")];
  const hash = hashOfSources(root);
  if (existsSync(module) && existsSync(lastHash) && readFileSync(lastHash, "utf8") === hash) return;
  const { stdout } = await promisify(execFile)(process.execPath, [join(root, "scripts/api/print-module.ts")], {
    maxBuffer: Infinity,
  });
  replace(module, stdout);
  mkdirSync(dirname(lastHash), { recursive: true });
  replace(lastHash, hash);
}

/** Builds the document of the checkout that is being bundled. */
export const withApiDocument: Plugin = {
  name: "api-document",
  setup: (bundler) =>
    bundler.onResolve({ filter: /^\.\/document\.js$/ }, async ({ resolveDir }) => {
      const [root, path] = [resolve(resolveDir, "../../../.."), join(resolveDir, "document.js")];
      if (path !== join(root, modulePath)) return null;
      await buildApiDocument(root);
      return { path };
    }),
};

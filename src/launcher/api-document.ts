/**
 * Builds the OpenAPI document into a module that the Worker imports. Git ignores that module, so whatever builds the
 * console (`console.ts`) also calls `buildApiDocument`, or uses the esbuild plugin `withApiDocument`.
 */
import type { Plugin } from "esbuild";
import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { generating, replace } from "./console.ts";
import { keptBuild } from "./kept-build.ts";

const repository = resolve(import.meta.dirname, "../..");
const modulePath = "workers/features/openapi/routes/document.js";

/**
 * The generator loads all routes, which is slow. So it runs only if a source or a package has changed since its last run.
 * @returns the module's text.
 */
export async function buildApiDocument(root = repository): Promise<string> {
  const bytes = await keptBuild(root, "api-document", async () => {
    const args = [join(root, "scripts/api/print-module.ts")];
    const { stdout } = await promisify(execFile)(process.execPath, args, { encoding: "buffer", maxBuffer: Infinity });
    return { output: stdout, inputs: [] };
  });
  const module = new TextDecoder().decode(bytes);
  replace(join(root, modulePath), module);
  return module;
}

export const withApiDocument: Plugin = generating(modulePath, buildApiDocument);

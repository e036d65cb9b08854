/**
 * Builds the OpenAPI document into a module that the Worker imports. Git ignores that module, so whatever builds the
 * console (`console.ts`) also calls `buildApiDocument`, or uses the esbuild plugin `withApiDocument`.
 */
import type { Plugin } from "esbuild";
import { execFile } from "node:child_process";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { generating, replace, type Generated } from "./console.ts";
import { keptBuild, type Built } from "./kept-build.ts";

const repository = resolve(import.meta.dirname, "../..");
const modulePath = "workers/features/openapi/routes/document.js";

/** The generator loads all routes, which is slow. So it runs only if a file that it loads may have changed. */
export async function buildApiDocument(root = repository): Promise<Generated> {
  const { output, inputs } = await keptBuild(root, "api-document", async () => runGenerator(root));
  const module = new TextDecoder().decode(output);
  replace(join(root, modulePath), module);
  return { module, inputs };
}

async function runGenerator(root: string): Promise<Built> {
  const reporter = new URL("loaded-files.ts", import.meta.url).href;
  const args = ["--import", reporter, join(root, "scripts/api/print-module.ts")];
  const options = { encoding: "buffer", maxBuffer: Infinity } as const;
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, options);
  const urls = stderr.toString().match(/^file:\S+$/gm) ?? [];
  return { output: stdout, inputs: urls.map((url) => fileURLToPath(url)) };
}

export const apiDocumentPlugin = (inputs?: string[]): Plugin => generating(modulePath, buildApiDocument, inputs);

export const withApiDocument: Plugin = apiDocumentPlugin();

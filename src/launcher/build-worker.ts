/** Bundles a Worker and its imports into one module, with esbuild. Modules that the runtime provides are left out. */
import { build } from "esbuild";
import { resolve } from "node:path";
import { apiDocumentPlugin } from "./api-document.ts";
import { consolePlugin } from "./console.ts";
import { LauncherError } from "./errors.ts";
import type { Built } from "./kept-build.ts";

export async function buildWorker(entry: string): Promise<Built> {
  const inputs: string[] = [];
  const { outputFiles, metafile } = await build({
    entryPoints: [entry],
    write: false,
    metafile: true,
    bundle: true,
    format: "esm",
    target: "es2024",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
    plugins: [consolePlugin(inputs), apiDocumentPlugin(inputs)],
    logLevel: "silent",
  }).catch((error: unknown) => {
    throw new LauncherError(`the worker does not build: ${(error as Error).message}`);
  });
  const [module] = outputFiles;
  if (module === undefined) throw new Error("one module is built");
  return { output: module.contents, inputs: [...inputs, ...Object.keys(metafile.inputs).map((path) => resolve(path))] };
}

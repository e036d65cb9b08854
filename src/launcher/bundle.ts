/** Bundles `workers/gateway.ts` and its imports into one module. Modules that the runtime provides are left out. */
import { build } from "esbuild";
import { hash, randomUUID } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { withApiDocument } from "./api-document.ts";
import { withConsole } from "./console.ts";
import { LauncherError } from "./errors.ts";
import { writeFile } from "./files.ts";

const root = new URL("../../", import.meta.url);

/** The entry of the deployed Worker, which a cluster runs too. */
export const gatewayEntry: string = fileURLToPath(new URL("workers/gateway.ts", root));

/** The Worker of `synod start`, as options of `startSingle`. */
export const localWorker: { readonly entry: string; readonly imports: readonly string[] } = {
  entry: fileURLToPath(new URL("workers/local/server.ts", root)),
  imports: [],
};

export async function bundleWorker(entry: string, outfile: string): Promise<void> {
  const shared = sharedBundleOf(entry);
  if (shared === null) return writeFile(outfile, await bundleOf(entry));
  if (!existsSync(shared)) {
    const draft = `${shared}.${randomUUID()}`;
    writeFileSync(draft, await bundleOf(entry));
    renameSync(draft, shared);
  }
  writeFile(outfile, readFileSync(shared));
}

/** A run of the tests keeps bundles in a folder of its own, but only those whose sources no test changes. */
function sharedBundleOf(entry: string): string | null {
  const builds = process.env["SYNOD_TEST_BUILDS"];
  if (builds === undefined) return null;
  const isConstant = [fileURLToPath(new URL("workers/", root)), builds].some((folder) => entry.startsWith(folder));
  return isConstant ? join(builds, `${hash("sha256", entry)}.js`) : null;
}

async function bundleOf(entry: string): Promise<Uint8Array> {
  const { outputFiles } = await build({
    entryPoints: [entry],
    write: false,
    bundle: true,
    format: "esm",
    target: "es2024",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
    plugins: [withConsole, withApiDocument],
    logLevel: "silent",
  }).catch((error: unknown) => {
    throw new LauncherError(`the worker does not build: ${(error as Error).message}`);
  });
  const [module] = outputFiles;
  if (module === undefined) throw new Error("one module is built");
  return module.contents;
}

/** The compatibility date of the deployment, which determines the behaviour of the runtime. */
export function compatibilityDate(): string {
  const text = readFileSync(new URL("wrangler.toml", root), "utf8");
  const date = /^compatibility_date = "(\d{4}-\d{2}-\d{2})"$/m.exec(text)?.[1];
  if (date === undefined) throw new LauncherError("wrangler.toml names no compatibility_date");
  return date;
}

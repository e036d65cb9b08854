/** Gives a launcher its Worker as one module. A Worker of the checkout is built again only after a change. */
import { hash, randomUUID } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { join, relative, sep } from "node:path";
import { fileURLToPath } from "node:url";
import { LauncherError } from "./errors.ts";
import { writeFile } from "./files.ts";
import { keptBuild, type Built } from "./kept-build.ts";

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

export async function bundleOf(entry: string, checkout = fileURLToPath(root)): Promise<Uint8Array> {
  // Loading esbuild takes time, and most starts do not need it.
  const build = async (): Promise<Built> => (await import("./build-worker.ts")).buildWorker(entry);
  const path = relative(checkout, entry).split(sep);
  const { output } = path[0] === "workers" ? await keptBuild(checkout, path.join("+"), build) : await build();
  return output;
}

/** The compatibility date of the deployment, which determines the behaviour of the runtime. */
export function compatibilityDate(): string {
  const text = readFileSync(new URL("wrangler.toml", root), "utf8");
  const date = /^compatibility_date = "(\d{4}-\d{2}-\d{2})"$/m.exec(text)?.[1];
  if (date === undefined) throw new LauncherError("wrangler.toml names no compatibility_date");
  return date;
}

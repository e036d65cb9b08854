/** A folder in which the package `synod` is installed, for the pages that use the library. */
import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll } from "vitest";
import { bundleClient, bundleWorkerModule } from "../../../scripts/package/bundles.ts";

const root = resolve(import.meta.dirname, "../../..");
let project: Promise<string> | undefined;

/** Makes a fresh build, because the clone's `dist` may be stale. */
async function createProject(): Promise<string> {
  const directory = mkdtempSync(join(tmpdir(), "synod-pages-"));
  const installed = join(directory, "node_modules/synod");
  await bundleWorkerModule(join(installed, "dist/worker.js"));
  await bundleClient("index", join(installed, "dist"));
  cpSync(join(root, "package.json"), join(installed, "package.json"));
  for (const name of ["miniflare", "hono"]) {
    symlinkSync(join(root, "node_modules", name), join(directory, "node_modules", name));
  }
  return directory;
}

/** All tests share the folder. */
export const projectWithPackage = async (): Promise<string> => (project ??= createProject());

afterAll(async () => {
  if (project !== undefined) rmSync(await project, { recursive: true, maxRetries: 5 });
});

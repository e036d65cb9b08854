/** Builds that all test files of one run share. `bundle-once.ts` creates their folder. */
import { randomUUID } from "node:crypto";
import { existsSync, linkSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";

/** `bundleWorker` bundles a Worker in this folder only once. So no file in it may change. */
export function buildsFolder(): string {
  const folder = process.env["SYNOD_TEST_BUILDS"];
  if (folder === undefined) throw new Error("only the tests of the project `processes` share builds");
  return folder;
}

/** @param build writes the file, unless a test has done so. @returns the file's path. */
export async function builtOnce(name: string, build: (outfile: string) => Promise<unknown>): Promise<string> {
  const file = join(buildsFolder(), name);
  if (existsSync(file)) return file;

  const draft = join(buildsFolder(), `${randomUUID()}-${name}`);
  await build(draft);
  try {
    linkSync(draft, file);
  } catch (error) {
    // Another test may have made the same build at the same time.
    if (!existsSync(file)) throw error;
  }
  rmSync(draft);
  return file;
}

/** Loading the build's tools takes time, and most calls need none. */
const bundles = async () => import("../../scripts/package/bundles.ts");

/** The path of the built `synod`, which starts twice as fast as its sources. It cannot run `synod start`. */
const builtCommand = async (): Promise<string> =>
  builtOnce("synod.mjs", async (outfile) => (await bundles()).bundleCommand(outfile));

/** The built `synod` in a test, and its sources in a script, which shares no builds. */
export const commandOrSources = async (): Promise<string> =>
  process.env["SYNOD_TEST_BUILDS"] === undefined ? join(import.meta.dirname, "../../src/cli/main.ts") : builtCommand();

/** Makes `path` a link to the built `synod`. Node follows the link, so all tests share the compiled code. */
export const linkCommand = async (path: string): Promise<void> => symlinkSync(await builtCommand(), path);

/** Lets the built `synod` run `synod etcd`. */
export async function buildEtcdServer(): Promise<void> {
  await builtOnce("etcd.js", async (outfile) => (await bundles()).bundleEtcd(outfile));
}

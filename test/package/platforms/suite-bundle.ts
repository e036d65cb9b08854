/** Puts `suite/` into a user's project, whose own tools then resolve the installed package. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { build } from "esbuild";
import { onTestFinished } from "vitest";
import { startFaultControl } from "./fault-control.ts";

/** @param project has the installed package. @param folder gets the file `suite.js`. */
export async function bundleSuite(project: string, folder = project): Promise<void> {
  await build({
    entryPoints: [join(import.meta.dirname, "suite/main.ts")],
    outfile: join(folder, "suite.js"),
    bundle: true,
    format: "esm",
    target: "es2022",
    // Each runtime resolves the installed package itself. The second copy is part of the bundle.
    external: ["synod"],
    alias: { "synod-copy": join(project, "node_modules/synod/dist/index.js") },
    tsconfigRaw: {},
  });
}

/** Starts a Synod for the current test. @returns the first argument of `runSuite` and `runRestart`. */
export async function controlUrlIn(folder: string): Promise<string> {
  const control = await startFaultControl(mkdtempSync(join(folder, "data-")));
  onTestFinished(control.stop);
  return control.url;
}

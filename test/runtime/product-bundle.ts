/**
 * Bundles the Worker together with each module of `src` and `workers` that these tests import. `worker-import.ts` loads the
 * bundle. Vitest's own loader asks its main process for each of about a thousand modules, which costs every runtime several
 * seconds. This file runs in that main process.
 */
import { build, type Plugin } from "esbuild";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import type { TestProject } from "vitest/node";

declare module "vitest" {
  interface ProvidedContext {
    /** The bundle's file. Null if Vitest must load the modules itself. */
    readonly productBundle: string | null;
  }
}

/** @returns the paths below `root` of the product's modules that the test files import, also through their helpers. */
async function importedModules({ config: { root, include, setupFiles } }: TestProject): Promise<readonly string[]> {
  const found = new Set<string>();
  const collector: Plugin = {
    name: "collector",
    setup: (bundler) =>
      bundler.onResolve({ filter: /^\.\.\// }, ({ path, resolveDir }) => {
        const module = relative(root, resolve(resolveDir, path));
        if (!/^(src|workers)\//.test(module)) return null;
        found.add(module);
        return { external: true };
      }),
  };
  await build({
    absWorkingDir: root,
    entryPoints: [...include, ...setupFiles],
    outdir: "unused",
    write: false,
    bundle: true,
    format: "esm",
    packages: "external",
    plugins: [collector],
  });
  return [...found];
}

/** The default export of the bundle has the exports of each module, by its path. */
async function writeBundle(project: TestProject, outfile: string): Promise<void> {
  const paths = await importedModules(project);
  const imports = paths.map((path, at) => `import * as module${at} from "./${path}";`);
  const entries = paths.map((path, at) => `"${path}": module${at}`);
  await build({
    stdin: {
      contents: `${imports.join("\n")}\nexport default { ${entries.join(", ")} };`,
      resolveDir: project.config.root,
    },
    outfile,
    bundle: true,
    format: "esm",
    target: "es2024",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
    sourcemap: true,
    sourcesContent: false,
  });
}

/** @returns a function that removes the bundle. */
export async function provideProductBundle(project: TestProject): Promise<() => void> {
  const directory = mkdtempSync(join(tmpdir(), "synod-product-"));
  // Only Vitest's loader can add the counters for coverage, and load a changed file again.
  const { coverage, watch } = project.vitest.config;
  const file = coverage.enabled || watch ? null : join(directory, "product.mjs");
  if (file !== null) await writeBundle(project, file);
  project.provide("productBundle", file);
  return () => rmSync(directory, { recursive: true });
}

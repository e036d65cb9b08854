/**
 * Builds the web console into `workers/console/files.js`, which the Worker imports. Git ignores that module, so
 * whatever bundles the Worker builds it first: the launchers with the esbuild plugin `withConsole`, and the package's
 * build, wrangler and vitest by calling `buildConsole`.
 */
import { build, type Metafile, type Plugin } from "esbuild";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { basename, extname, join, resolve } from "node:path";

const repository = resolve(import.meta.dirname, "../..");
const consoleModule = "workers/console/files.js";

const types: Readonly<Record<string, string>> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
};

const fileOf = (extension: string, text: string) => ({
  name: `${createHash("sha256").update(text).digest("hex").slice(0, 16)}${extension}`,
  type: types[extension],
  text,
});

/** @param root the checkout whose console is built. @returns the inputs of the bundle, for their licences. */
export const buildConsole = async (root = repository): Promise<Metafile> => (await buildModule(root)).metafile;

async function buildModule(root: string): Promise<{ readonly module: string; readonly metafile: Metafile }> {
  const { outputFiles, metafile } = await build({
    absWorkingDir: root,
    entryPoints: ["console/main.tsx", "console/style.css", "console/icon.svg"],
    loader: { ".svg": "copy" },
    outdir: "out",
    write: false,
    metafile: true,
    bundle: true,
    minify: true,
    format: "iife",
    target: "es2024",
    legalComments: "none",
    // `root` may be a checkout of a release, which has no `node_modules`.
    nodePaths: [join(repository, "node_modules")],
    logLevel: "silent",
  });
  const files = outputFiles.map(({ path, text }) => fileOf(extname(path), text));
  const html = readFileSync(join(root, "console/index.html"), "utf8").replaceAll(
    /\?console=\w+(\.\w+)/g,
    (_, extension: string) => `?console=${files.find(({ name }) => name.endsWith(extension))?.name}`,
  );
  const page = fileOf(".html", html);
  const module = `export const page = ${JSON.stringify(page)};\nexport const files = ${JSON.stringify(files)};\n`;
  replace(join(root, consoleModule), module);
  return { module, metafile };
}

/**
 * Writes only a changed file, because `wrangler dev` rebuilds after each write. Writes atomically, because several
 * processes may build at once.
 */
export function replace(path: string, text: string): void {
  if (existsSync(path) && readFileSync(path, "utf8") === text) return;
  const draft = `${path}.${process.pid}`;
  writeFileSync(draft, text);
  renameSync(draft, path);
}

export interface Generated {
  readonly module: string;
  /** The files from which the module was built. */
  readonly inputs: readonly string[];
}

/**
 * A plugin that builds a generated module of the checkout that is being bundled. The bundle gets the text of this
 * build, because a concurrent build of earlier sources may overwrite the file.
 * @param modulePath relative to the checkout. The module's importer is in the same folder.
 * @param inputs the plugin appends the module's inputs, which esbuild does not know.
 */
export const generating = (
  modulePath: string,
  generate: (root: string) => Promise<Generated>,
  inputs?: string[],
): Plugin => ({
  name: modulePath,
  setup(bundler) {
    const name = basename(modulePath).replace(".", String.raw`\.`);
    bundler.onResolve({ filter: new RegExp(String.raw`^\./${name}$`) }, async ({ resolveDir }) => {
      const path = join(resolveDir, basename(modulePath));
      const root = resolve(path, ...modulePath.split("/").map(() => ".."));
      if (path !== join(root, modulePath)) return null;
      const generated = await generate(root);
      inputs?.push(...generated.inputs);
      return { path, pluginData: { [modulePath]: generated.module } };
    });
    bundler.onLoad({ filter: new RegExp(`${name}$`) }, ({ pluginData }) => {
      const contents = (pluginData as Readonly<Record<string, string>> | undefined)?.[modulePath];
      return contents === undefined ? null : { contents };
    });
  },
});

async function generateConsole(root: string): Promise<Generated> {
  const { module, metafile } = await buildModule(root);
  return { module, inputs: Object.keys(metafile.inputs).map((path) => resolve(root, path)) };
}

export const consolePlugin = (inputs?: string[]): Plugin => generating(consoleModule, generateConsole, inputs);

export const withConsole: Plugin = consolePlugin();

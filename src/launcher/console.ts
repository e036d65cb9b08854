/**
 * Builds the web console into `workers/console/files.js`, which the Worker imports. Git ignores that module, so
 * whatever bundles the Worker builds it first: the launchers with the esbuild plugin `withConsole`, and the package's
 * build, wrangler and vitest by calling `buildConsole`.
 */
import { build, type Metafile, type Plugin } from "esbuild";
import { createHash } from "node:crypto";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { extname, join, resolve } from "node:path";

const repository = resolve(import.meta.dirname, "../..");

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
export async function buildConsole(root = repository): Promise<Metafile> {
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
  replace(join(root, "workers/console/files.js"), module);
  return metafile;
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

/** Builds the console of the checkout that is being bundled. */
export const withConsole: Plugin = {
  name: "console",
  setup: (bundler) =>
    bundler.onResolve({ filter: /^\.\/files\.js$/ }, async ({ resolveDir }) => {
      const root = resolve(resolveDir, "../..");
      if (resolveDir !== join(root, "workers/console")) return null;
      await buildConsole(root);
      return { path: join(resolveDir, "files.js") };
    }),
};

/** Builds the Workers that `bench/start.ts` measures. Those of Synod are built as their users build them. */
import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { buildPackage } from "../../scripts/package/build.ts";
import type { Files, Templates } from "../../src/cli/init/project.ts";
import { bundleWorker, compatibilityDate } from "../../src/launcher/bundle.ts";

export const repository: string = resolve(import.meta.dirname, "../..");

export interface Subject {
  /** The file of the Worker's only module. */
  readonly bundle: string;
  readonly date: string;
  readonly flags: readonly string[];
  readonly classes: readonly string[];
  /** The path below which the Worker serves the API. */
  readonly mount: string;
}

/** Builds the package of a checkout with that checkout's own script. */
export async function buildPackageOf(checkout: string, directory: string): Promise<void> {
  const script = pathToFileURL(join(checkout, "scripts/package/build.ts")).href;
  const scripts = (await import(script)) as { readonly buildPackage: typeof buildPackage };
  await scripts.buildPackage(join(directory, "dist"));
  cpSync(join(checkout, "package.json"), join(directory, "package.json"));
}

/** Writes a project of `synod init` into `directory`, and bundles it with wrangler. */
export function projectOf(builtPackage: string, template: keyof Templates, directory: string): Subject {
  const templates = JSON.parse(readFileSync(join(builtPackage, "dist/templates.json"), "utf8")) as Templates;
  return {
    ...bundleProject(builtPackage, templates[template], directory),
    classes: ["Acceptor", "Replica", "Clock", "Checker"],
    mount: template === "app" ? "/synod" : "",
  };
}

/** An app that has only the client and a service binding. It keeps wrangler's defaults, as a framework's app does. */
export function boundApp(builtPackage: string, directory: string): Subject {
  const config = `{
    "name": "bound-app",
    "main": "index.ts",
    "compatibility_date": "${compatibilityDate()}",
    "compatibility_flags": [],
    "services": [{ "binding": "SYNOD", "service": "my-synod" }],
  }`;
  const source = readFileSync(join(repository, "bench/worker/bound-app.ts"), "utf8");
  const files = { "wrangler.jsonc": config, "index.ts": source.replace("../../src/client/index.ts", "synod") };
  return { ...bundleProject(builtPackage, files, directory), classes: [], mount: "" };
}

function bundleProject(
  builtPackage: string,
  files: Files,
  directory: string,
): Pick<Subject, "bundle" | "date" | "flags"> {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
  cpSync(builtPackage, join(directory, "node_modules/synod"), { recursive: true });
  symlinkSync(join(repository, "node_modules/hono"), join(directory, "node_modules/hono"));

  const wrangler = join(repository, "node_modules/wrangler/bin/wrangler.js");
  execFileSync(process.execPath, [wrangler, "deploy", "--dry-run", "--outdir", "out"], {
    cwd: directory,
    stdio: "pipe",
    env: {
      ...process.env,
      // The banner would ask the registry for a newer version.
      WRANGLER_HIDE_BANNER: "true",
      WRANGLER_SEND_METRICS: "false",
      WRANGLER_SEND_ERROR_REPORTS: "false",
      WRANGLER_LOG_PATH: join(directory, "log"),
    },
  });

  const config = readFileSync(join(directory, "wrangler.jsonc"), "utf8");
  return {
    bundle: join(directory, "out/index.js"),
    date: settingIn(config, "compatibility_date") as string,
    flags: settingIn(config, "compatibility_flags") as readonly string[],
  };
}

/** Reads a setting that has a line of its own. */
function settingIn(config: string, name: string): unknown {
  const value = new RegExp(`^ *"${name}": (.*),$`, "m").exec(config)?.[1];
  if (value === undefined) throw new Error(`wrangler.jsonc has no line with ${name}`);
  return JSON.parse(value);
}

export async function minimalApp(directory: string): Promise<Subject> {
  const bundle = join(directory, "minimal-app.js");
  await bundleWorker(join(repository, "bench/worker/minimal-app.ts"), bundle);
  return { bundle, date: compatibilityDate(), flags: [], classes: ["Acceptor"], mount: "" };
}

/** A Worker without code. Its start is subtracted from that of the others. */
export function emptyWorker(directory: string): Subject {
  const bundle = join(directory, "empty.js");
  writeFileSync(bundle, "export default { fetch: () => new Response() }; export class Acceptor {}");
  return { bundle, date: compatibilityDate(), flags: [], classes: ["Acceptor"], mount: "" };
}

/** The shell of a user who has npm, pnpm and the command `synod`. It reaches only a registry and the mock of Cloudflare. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { delimiter, join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { afterAll } from "vitest";
import { freePort } from "../../../interop/etcd/servers.ts";
import { served } from "../../../support/served.ts";
import otherTools from "../other-tools/package.json" with { type: "json" };
import { installedProject, run, toolEnvironment, write } from "../project.ts";
import type { CloudflareApi } from "./cloudflare-api.ts";

/** The names for which npm and pnpm have asked the registry. */
export const requestedPackages: Set<string> = new Set();

const realRegistry = execFileSync("npm", ["config", "get", "registry"], { encoding: "utf8" }).trim().replace(/\/$/, "");
const registry = await served(
  createServer(({ url = "" }, response) => {
    const [, name = ""] = url.split(/[/?]/);
    requestedPackages.add(name);
    // Anyone can register this name, so such a request must not reach the real registry.
    if (name === "synod") response.writeHead(404).end();
    else response.writeHead(307, { location: realRegistry + url }).end();
  }),
);
afterAll(registry.stop);

const { project: clone } = await installedProject();
const tools = toolEnvironment();
const { pnpm } = otherTools.devDependencies;
write(clone, { "tools/package.json": JSON.stringify({ dependencies: { pnpm }, allowScripts: { pnpm: true } }) });
await run(join(clone, "tools"), ["npm", "install"], tools);

/** For commands that install packages. */
export const online: NodeJS.ProcessEnv = {
  ...tools,
  PATH: [join(clone, "node_modules/.bin"), join(clone, "tools/node_modules/.bin"), tools["PATH"]].join(delimiter),
  npm_config_registry: registry.url,
  pnpm_config_registry: registry.url,
};

const deadProxy = `http://127.0.0.1:${await freePort()}`;

/** For all other commands. After an error, wrangler looks for updates. A proxy that does not exist stops that request. */
export const offline = (api: CloudflareApi): NodeJS.ProcessEnv => ({
  ...online,
  ...api.env,
  HTTPS_PROXY: deadProxy,
  NO_PROXY: "127.0.0.1,localhost",
});

/** @returns both outputs, because wrangler warns on standard error. @throws {Error} if a command fails. */
export async function shell(cwd: string, script: string, env: NodeJS.ProcessEnv): Promise<string> {
  const child = spawn("sh", ["-ec", script], { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
  let printed = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk) => (printed += String(chunk)));

  const [code] = (await once(child, "close")) as [number | null];
  if (code !== 0) throw new Error(`${script}\nended with ${code}:\n${printed}`);
  return stripVTControlCharacters(printed);
}

/** Wrangler's warnings, such as of a binding that an environment lacks. */
export const warningsIn = (printed: string): readonly string[] =>
  printed.match(/\[WARNING\] (?!Proxy environment variables).*(\n.*){0,4}/g) ?? [];

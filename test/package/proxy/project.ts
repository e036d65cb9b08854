/** Writes the programs that the scenarios run into the project that has the installed package. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import type { Shell } from "../installed/installation.ts";

/** The guide names this major version, as a remedy for a proxy that hangs. */
export const recipePackages = ["undici@7.30.4"] as const;

/** The long timeout is for a busy machine. */
const plainClient = `import { Synod } from "synod";
const { SYNOD_URL: url, SYNOD_TOKEN: token, TIMEOUT = "300" } = process.env;
export const synod = new Synod(url, { token, timeout: Number(TIMEOUT) });`;

/** Node speaks HTTP/2 by default, but not every proxy does. */
const http1Client = `import { Agent, setGlobalDispatcher } from "undici";
setGlobalDispatcher(new Agent({ allowH2: false }));
${plainClient}`;

const pipeline = `import { existsSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Pipeline } from "synod/pipeline";
const { SYNOD_URL: url, SYNOD_TOKEN: token } = process.env;
const pipeline = new Pipeline({ url, token, resend: true, timeoutMs: 120_000 });
await pipeline.put("stock", "1");
console.log("connected");
while (!existsSync("reloaded")) await sleep(100);
await pipeline.put("stock", "2");
pipeline.close();`;

export function writePrograms(shell: Shell): void {
  const { directory } = shell;
  const entryPoints = [join(import.meta.dirname, "programs/*.ts")];
  buildSync({ entryPoints, outdir: directory, bundle: true, platform: "node", format: "esm" });
  cpSync(join(import.meta.dirname, "../../../examples/python"), directory, { recursive: true });

  shell.write("plain.js", plainClient);
  shell.write("http1.js", http1Client);
  shell.write("pipeline.js", pipeline);
}

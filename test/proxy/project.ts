/** Writes the programs that the scenarios run into the project that has the installed package. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { buildSync, transformSync } from "esbuild";
import type { Shell } from "../installed/installation.ts";
import { blocksOf } from "../processes/support/manual-page.ts";

/** What the guide's recipe imports, with the dependency of `p-limit`. undici 8 does not run on Node 20. */
export const recipePackages = ["undici@7.30.1", "p-limit@7.1.1", "yocto-queue@1.2.1"] as const;

/** The long timeout is for a busy machine. */
const plainClient = `import { Synod } from "synod";
const { SYNOD_URL: url, SYNOD_TOKEN: token, TIMEOUT = "300" } = process.env;
export const synod = new Synod(url, { token, timeout: Number(TIMEOUT) });`;

const http2Client = `import { Agent, setGlobalDispatcher } from "undici";
setGlobalDispatcher(new Agent({ allowH2: true }));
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
  buildSync({ entryPoints, outdir: directory, bundle: true, platform: "node", format: "esm", target: "node20" });
  cpSync(join(import.meta.dirname, "../../examples/python"), directory, { recursive: true });

  const recipe = blocksOf("docs/guides/client.md").find(({ text }) => text.includes('from "undici"'));
  if (recipe === undefined) throw new Error("the library's guide has no recipe with undici");
  shell.write("recipe.js", transformSync(`${plainClient}\n${recipe.text}`, { loader: "ts" }).code);
  shell.write("plain.js", plainClient);
  shell.write("http2.js", http2Client);
  shell.write("pipeline.js", pipeline);
}

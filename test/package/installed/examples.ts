/** Runs the library's examples, and the parts of the library that they leave out. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, globSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";
import { until } from "../../../scripts/package/new-project.ts";
import { expectedResponses, startInstances } from "../../support/http-libraries/instances.ts";
import type { Scenarios, Shell } from "./installation.ts";

const folder = join(import.meta.dirname, "../../../examples");

/** @returns the names of the programs. */
export function copyExamples({ directory }: Shell): readonly string[] {
  cpSync(join(folder, "javascript"), directory, { recursive: true });
  for (const name of globSync("*.ts", { cwd: folder })) cpSync(join(folder, name), join(directory, name));
  // The other programs import `connect.mjs`.
  return globSync("*.{ts,mjs}", { cwd: directory }).filter((name) => name !== "connect.mjs");
}

async function runUntil(shell: Shell, line: string, expected: RegExp): Promise<void> {
  const program = shell.start(line);
  await program.prints(expected);
  await program.stop();
}

const rest = `import { Pipeline } from "synod/pipeline";
import { httpTimeSource, SynodClock, usualPlatform } from "synod/time";
import { synod } from "./connect.mjs";
const { SYNOD_URL: url, SYNOD_TOKEN: token } = process.env;
const pipeline = new Pipeline({ url, token, timeoutMs: 120_000 });
await pipeline.put("stock", "3");
pipeline.close();
await synod.transact((transaction) => void transaction.add("stock", 1));
const [stock, once] = await Promise.all([synod.add("stock", 1), synod.once("once", { ttl: 60 }, () => "computed")]);
const platform = usualPlatform();
const withToken = (address, options) => fetch(address, { ...options, headers: { authorization: "Bearer " + token } });
const sourceIn = (region) => httpTimeSource({ url, region, fetch: withToken, random: platform.random });
const clock = new SynodClock({ sources: ["wnam", "enam", "weur"].map(sourceIn), platform });
clock.start();
await clock.waitUntilAfter(0);
clock.stop();
console.log(stock, once);`;

const libraries = `import { Synod } from "synod";
import { callThroughLibraries } from "./callers.mjs";
const registry = { fetch: async () => new Response(process.env.LIST) };
const newService = () => new Synod(registry).service("payments", { timeout: 600 });
console.log(JSON.stringify(await callThroughLibraries(newService)));`;

export const examples: Scenarios = {
  async "examples of locks"(shell) {
    await shell.run("node nightly.ts", /^cleaned up$/);
    await shell.run("node nightly.mjs 2026-12-24", /stored refunds/);
    for (const file of ["leader.ts", "leader.mjs"]) await runUntil(shell, `node ${file} ada`, /ada leads/);
  },

  async "examples of watches"(shell) {
    for (const key of ["config", "config/colour"]) await shell.run(`synod kv put ${key} blue`);
    for (const file of ["configuration.ts", "config.mjs"]) await runUntil(shell, `node ${file}`, /blue/);
  },

  async "examples of services"(shell) {
    const service = shell.start("node service.mjs");
    await runUntil(shell, "synod services hello --watch", /hello-\d/);
    // A lookup may be stale, and the example gives the service only 2 s.
    await until("the service", async () =>
      shell.run("node client.mjs", /hello from/).catch((error: unknown) => {
        if (String(error).includes("no instance of hello answers")) return false;
        throw error;
      }),
    );
    await service.stop();
  },

  async "example of a canary"(shell) {
    // The example above has a service of the same name.
    const apart = shell.with({ SYNOD_URL: `${shell.env["SYNOD_URL"]}/ns/canary` });
    await apart.run("node canary.ts", /^ada v1 in a\ngrace v2 in a\nada v1 in b\ngrace v2 in b$/);
  },

  async "HTTP libraries with service.fetch"(shell) {
    const entryPoints = [join(import.meta.dirname, "../../support/http-libraries/callers.ts")];
    buildSync({ entryPoints, bundle: true, format: "esm", outfile: join(shell.directory, "callers.mjs") });
    shell.write("libraries.mjs", libraries);
    const { list, stop } = await startInstances();
    const output = await shell
      .with({ LIST: JSON.stringify(list) })
      .run("node libraries.mjs")
      .finally(stop);
    assert.deepEqual(JSON.parse(output), expectedResponses);
  },

  async "examples of jobs"(shell) {
    await shell.run(`synod enqueue mail '{"userId":"ada"}'`);
    await runUntil(shell, "node mailer.mjs", /sent to ada/);
    await shell.run("node push.ts", /^sending a mail to user-17\ndone { sent: true }$/);
    shell.write("text.txt", "tea or tea");
    const worker = shell.start("node word-count.ts");
    await shell.run("node word-count.ts text.txt counts.tsv");
    await shell.run("cat counts.tsv", /^2\ttea\n1\tor$/);
    await worker.stop();
  },

  async "example with ffmpeg"(shell) {
    const worker = shell.start("node film.ts");
    if (spawnSync("ffmpeg", ["-version"]).status === 0) {
      await shell.run("ffmpeg -f lavfi -i color=s=64x48:r=2:d=2 -c:v ffv1 in.mkv");
      await shell.run("node film.ts in.mkv out.mp4");
      await shell.run("test -s out.mp4");
    } else {
      console.warn("WARNING: ffmpeg is not installed, so the example encodes no film");
    }
    await worker.stop();
  },

  async "rest of the library"(shell) {
    shell.write("rest.mjs", rest);
    // The pipeline needs WebSocket.
    await shell.run("node rest.mjs", /^5 computed$/);
  },
};

/** How the installed library reaches `waitUntil` in a Worker that calls a separate Synod. */
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { bundleClient } from "../../../scripts/package/bundles.ts";
import { servedSynod } from "../../support/served.ts";

const project = mkdtempSync(join(tmpdir(), "synod-wait-until-"));
beforeAll(async () => {
  await bundleClient("index", join(project, "node_modules/synod/dist"));
  cpSync(resolve(import.meta.dirname, "../../../package.json"), join(project, "node_modules/synod/package.json"));
});
afterAll(() => rmSync(project, { recursive: true }));

/** The first request ends while its work runs, as if its visitor had left. Only `waitUntil` lets that work finish. */
const app = `
  import { Synod } from "synod";
  export default {
    async fetch(request, env) {
      const started = Promise.withResolvers();
      const work = async () => {
        started.resolve("started");
        await scheduler.wait(300);
        return new URL(request.url).pathname;
      };
      const result = new Synod(env.SYNOD_URL).once("k", { ttl: 600 }, work).catch((error) => error.code);
      return Response.json(await Promise.race([started.promise, result]));
    },
  };`;

it.each([
  ["reaches waitUntil through Node.js compatibility", ["nodejs_compat"], ["started", "/first"]],
  ["refuses the call without waitUntil", [], ["invalid-argument", "invalid-argument"]],
])("[G56] the library %s", async (_, compatibilityFlags, results) => {
  const synod = await servedSynod();
  onTestFinished(synod.stop);
  const { outputFiles } = await build({
    stdin: { contents: app, resolveDir: project },
    bundle: true,
    format: "esm",
    write: false,
    // Nothing is external, so an import of `cloudflare:workers` would fail the build.
    conditions: ["workerd"],
  });
  const miniflare = new Miniflare(
    convertV4MiniflareOptions({
      modules: [{ type: "ESModule", path: join(project, "index.js"), contents: outputFiles[0]?.text ?? "" }],
      modulesRoot: project,
      // Node.js compatibility is not the default at this date.
      compatibilityDate: "2026-01-01",
      compatibilityFlags,
      bindings: { SYNOD_URL: synod.url },
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
  );
  onTestFinished(async () => miniflare.dispose());
  const ask = async (path: string): Promise<unknown> => (await fetch(new URL(path, await miniflare.ready))).json();
  expect([await ask("/first"), await ask("/second")]).toEqual(results);
});

/** Small apps in the real runtime, seen only from outside. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { expect, it, onTestFinished } from "vitest";
import { Synod } from "../../src/client/index.ts";
import { compatibilityDate } from "../../src/launcher/bundle.ts";
import { withConsole } from "../../src/launcher/console.ts";

/** Runs a Worker with this main module while `use` runs. */
async function deployed<Result>(
  contents: string,
  options: object,
  use: (url: string) => Promise<Result>,
): Promise<Result> {
  const { outputFiles } = await build({
    stdin: { contents, resolveDir: join(import.meta.dirname, "../..") },
    write: false,
    bundle: true,
    format: "esm",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*"],
    plugins: [withConsole],
  });
  const modules = outputFiles.map(({ text }) => ({ type: "ESModule" as const, path: "/app.js", contents: text }));
  const worker = { name: "app", modulesRoot: "/", modules, compatibilityDate: compatibilityDate(), ...options };
  const miniflare = new Miniflare({
    ...convertV4MiniflareOptions({ ...worker, host: "127.0.0.1", port: 0, cf: false }),
    telemetry: { enabled: false },
  });
  try {
    return await use((await miniflare.ready).origin);
  } finally {
    await miniflare.dispose();
  }
}

it("concurrent calls share a request through the platform's bindings, but not through a fetch that the app passes", async () => {
  const app = `
    import { Synod } from "./src/client/index.ts";
    export default {
      async fetch(request, env, ctx) {
        if (request.method === "POST") {
          const { operations } = await request.json();
          return Response.json({ results: operations.map(() => ({ status: 201, revision: 2, version: operations.length })) });
        }
        const wrapper = { fetch: (url, init) => env.SELF.fetch(url, init) };
        const sizes = [];
        for (const target of [env.SELF, ctx.exports.default, wrapper, { url: request.url, fetch }]) {
          const synod = new Synod(target, { timeout: 120 });
          sizes.push((await Promise.all([synod.put("a", ""), synod.put("b", "")]))[0].version);
        }
        return Response.json(sizes);
      },
    };`;
  const sizes = await deployed(app, { serviceBindings: { SELF: "app" } }, async (url) => (await fetch(url)).text());
  expect(sizes).toBe("[2,2,1,1]");
});

it("[J44] a new deployment finds the waiting job of its handler behind 1,250 other queues", async () => {
  const directory = mkdtempSync(join(tmpdir(), "synod-app-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const classes = ["Acceptor", "Replica", "Clock", "Checker"];
  const options = {
    resourcePersistencePath: directory,
    durableObjects: Object.fromEntries(
      classes.map((className) => [className.toUpperCase(), { className, useSQLite: true }]),
    ),
    bindings: { SYNOD_REGIONS: "wnam,enam,weur", SYNOD_CLUSTER: "synod", SYNOD_TRACE_URL: "" },
  };
  const appWith = (queue: string): string => `
    import { jobs, local } from "./workers/package.ts";
    export { ${classes.join(", ")} } from "./workers/package.ts";
    export const Jobs = jobs({ ${queue}: () => "ran" });
    export default { fetch: (request, env, ctx) => local(env, ctx).fetch(request.url, request) };`;
  const { id } = await deployed(appWith("other"), options, async (url) => {
    const synod = new Synod(url, { timeout: 120 });
    // Added first, because a restarted replica may learn of the latest writes from the log.
    const added = await synod.enqueue("last", null);
    for (let round = 0; round < 25; round += 1)
      await Promise.all(Array.from({ length: 50 }, async (_, at) => synod.enqueue(`a-${round}-${at}`, null)));
    return added;
  });
  const job = await deployed(appWith("last"), options, async (url) =>
    new Synod(url, { timeout: 120 }).job(id, { wait: 60 }),
  );
  expect(job).toMatchObject({ state: "done", result: "ran" });
});

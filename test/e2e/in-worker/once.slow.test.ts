/** `once` in workerd, against a real Synod. */
import { join } from "node:path";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { expect, it, onTestFinished } from "vitest";
import { compatibilityDate } from "../../../src/launcher/bundle.ts";
import { servedSynod } from "../../support/served.ts";

it("[G14] [G21] other requests of a Worker take over from one that has ended during its work", async () => {
  const synod = await servedSynod();
  onTestFinished(synod.stop);
  const path = join(import.meta.dirname, "once-app.ts");
  const { outputFiles } = await build({ entryPoints: [path], bundle: true, format: "esm", write: false });
  const miniflare = new Miniflare(
    convertV4MiniflareOptions({
      modules: [{ type: "ESModule", path, contents: outputFiles[0]?.text ?? "" }],
      modulesRoot: import.meta.dirname,
      compatibilityDate: compatibilityDate(),
      // So the library uses the app's `waitUntil`.
      compatibilityFlags: ["no_nodejs_compat", "no_nodejs_compat_v2"],
      bindings: { SYNOD_URL: synod.url },
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
  );
  onTestFinished(async () => miniflare.dispose());
  const ask = async (route: string): Promise<unknown> => (await fetch(new URL(route, await miniflare.ready))).json();
  expect(await ask("/leave/token")).toBe("left");
  const results = await Promise.all(Array.from({ length: 10 }, async () => ask("/call/token")));
  expect([...new Set(results)]).toEqual([expect.stringMatching(/^[\da-f-]{36}$/)]);
});

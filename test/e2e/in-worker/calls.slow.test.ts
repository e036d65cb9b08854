/** `service.fetch` in workerd, with real HTTP libraries and real servers. */
import { join } from "node:path";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare, Response } from "miniflare";
import { expect, it, onTestFinished } from "vitest";
import { expectedResponses, startInstances } from "../../support/http-libraries/instances.ts";

it("[S18] Hono's client, ky and forwarded requests fail over through a binding, and keep their length", async () => {
  const { list, stop } = await startInstances();
  onTestFinished(stop);
  const path = join(import.meta.dirname, "calls-app.ts");
  const { outputFiles } = await build({ entryPoints: [path], bundle: true, format: "esm", write: false });
  const miniflare = new Miniflare(
    convertV4MiniflareOptions({
      modules: [{ type: "ESModule", path, contents: outputFiles[0]?.text ?? "" }],
      modulesRoot: import.meta.dirname,
      compatibilityDate: "2025-01-01",
      serviceBindings: { SYNOD: () => Response.json(list), NETWORK: { network: { allow: ["local"] } } },
      outboundService: () => new Response("the global fetch was used"),
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
  );
  onTestFinished(async () => miniflare.dispose());
  const url = await miniflare.ready;
  const put = async (target: string, body: string): Promise<string> =>
    (await fetch(new URL(target, url), { method: "PUT", body })).text();

  expect(await put("/libraries", "")).toBe(JSON.stringify(expectedResponses));
  expect(await put("/small?a", "abc")).toBe("PUT /small?a 3 abc");
  expect(await put("/body", "abc")).toBe("PUT /body 3 abc");
  expect(await put("/large", "a".repeat(2_000_000))).toBe("PUT /large 2000000 aaaaaaaa");
});

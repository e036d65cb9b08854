/** Lookups in workerd without Node.js compatibility, where only the program can give the library `waitUntil`. */
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare, Response, type Request } from "miniflare";
import { expect, it, onTestFinished } from "vitest";

const listWith = (port: number): Response =>
  Response.json({
    index: port,
    revision: port,
    instances: [{ instance: "web", address: "127.0.0.1", port, meta: {}, weights: { passing: 1, warning: 1 } }],
  });

it("[S16] while Synod is slow, a refresh outlasts its request and its closed client", async () => {
  const end = Promise.withResolvers<void>();
  const hang = async (): Promise<number> => end.promise.then(() => 8003);
  /** Gives the port of the one instance that a lookup finds. */
  let lookUp = async (): Promise<number> => 8001;
  const path = join(import.meta.dirname, "lookups-app.ts");
  const { outputFiles } = await build({ entryPoints: [path], bundle: true, format: "esm", write: false });
  const miniflare = new Miniflare({
    ...convertV4MiniflareOptions({
      modules: [{ type: "ESModule", path, contents: outputFiles[0]?.text ?? "" }],
      modulesRoot: import.meta.dirname,
      compatibilityDate: "2025-01-01",
      serviceBindings: { SYNOD: async () => listWith(await lookUp()) },
      outboundService: ({ url }: Request) => new Response(new URL(url).port),
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
    handleStructuredLogs: () => undefined,
  });
  onTestFinished(async () => {
    end.resolve();
    await miniflare.dispose();
  });
  const calledPort = async (): Promise<string> => (await fetch(await miniflare.ready)).text();

  expect(await calledPort()).toBe("8001");
  lookUp = hang;
  expect(await calledPort()).toBe("8001");
  // A request that waited for this refresh would call the new instance.
  const responded = Promise.withResolvers<void>();
  lookUp = async () => pause(500, 8002).finally(responded.resolve);
  expect(await calledPort()).toBe("8001");
  await responded.promise;
  lookUp = hang;
  await expect.poll(calledPort).toBe("8002");
});

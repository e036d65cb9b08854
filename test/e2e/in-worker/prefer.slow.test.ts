/** The option `prefer` in workerd, against real servers. */
import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare, Response } from "miniflare";
import { expect, it, onTestFinished, vi } from "vitest";

/** @param kind the version and the zone, such as `2a`. The server responds with it. */
async function serverOf(kind: string): Promise<{ readonly server: Server; readonly instance: object }> {
  const server = createServer((_, response) => response.end(kind));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;
  const meta = { version: kind[0], zone: kind[1] };
  return { server, instance: { instance: kind, address: "127.0.0.1", port, meta, weights: { warning: 1 } } };
}

it("[S37] all requests share one lookup, and keep their version when their zone is dead", async () => {
  const servers = await Promise.all(["1a", "2a", "2a", "2a", "1b", "2b"].map(serverOf));
  const lookUp = vi.fn(async () => Response.json({ revision: 1, instances: servers.map(({ instance }) => instance) }));
  const path = join(import.meta.dirname, "prefer-app.ts");
  const { outputFiles } = await build({ entryPoints: [path], bundle: true, format: "esm", write: false });
  const miniflare = new Miniflare({
    ...convertV4MiniflareOptions({
      modules: [{ type: "ESModule", path, contents: outputFiles[0]?.text ?? "" }],
      modulesRoot: import.meta.dirname,
      compatibilityDate: "2025-01-01",
      serviceBindings: { SYNOD: lookUp },
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
    handleStructuredLogs: () => undefined,
  });
  onTestFinished(async () => miniflare.dispose());
  async function answersOf(method: string): Promise<readonly string[]> {
    const answers: string[] = [];
    for (const version of [1, 2, 2, 2]) {
      const url = new URL(`/${method}?version=${version}&zone=a`, await miniflare.ready);
      answers.push(await (await fetch(url)).text());
    }
    return answers;
  }

  for (const method of ["pick", "fetch"]) expect(await answersOf(method)).toEqual(["1a", "2a", "2a", "2a"]);
  for (const { server } of servers.slice(0, 4)) server.close();
  for (const method of ["fetch", "pick"]) expect(await answersOf(method)).toEqual(["1b", "2b", "2b", "2b"]);
  expect(lookUp).toHaveBeenCalledTimes(1);
});

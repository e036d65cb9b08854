/** A pipeline in Node and in a Worker sends its API token in the header that Cloudflare's logs hide. */
import { createServer, type IncomingHttpHeaders } from "node:http";
import { connect } from "node:net";
import { join, resolve } from "node:path";
import type { Duplex } from "node:stream";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { expect, it, onTestFinished } from "vitest";
import { Pipeline } from "../../src/client/pipeline.ts";
import { compatibilityDate } from "../../src/launcher/bundle.ts";
import { served, servedSynod } from "../support/served.ts";

/** A proxy before a Synod, which notes the headers of each upgrade. It refuses the first one, and cuts the second one. */
async function startProxy(): Promise<{ readonly url: string; readonly upgrades: readonly IncomingHttpHeaders[] }> {
  const synod = await servedSynod();
  onTestFinished(synod.stop);
  const { hostname, port } = new URL(synod.url);
  const [upgrades, sockets] = [[] as IncomingHttpHeaders[], [] as Duplex[]];

  const server = createServer().on("upgrade", ({ url, headers }, socket) => {
    const count = upgrades.push(headers);
    socket.on("error", () => undefined);
    if (count === 1) return void socket.end("HTTP/1.1 502 Bad Gateway\r\nContent-Length: 0\r\n\r\n");

    const upstream = connect(Number(port), hostname).on("error", () => undefined);
    sockets.push(socket, upstream);
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    upstream.write(`GET ${url} HTTP/1.1\r\n${lines.join("")}\r\n`);
    upstream.pipe(socket);
    if (count === 2) socket.once("data", () => socket.destroy());
    else socket.pipe(upstream);
  });
  const { url, stop } = await served(server);
  onTestFinished(stop);
  onTestFinished(() => sockets.forEach((socket) => socket.destroy()));
  return { url, upgrades };
}

async function inNode(url: string): Promise<unknown> {
  const pipeline = new Pipeline({ url, token: "secret", resend: true, timeoutMs: 60_000 });
  onTestFinished(() => pipeline.close());
  return (await pipeline.put("a", "1")).status;
}

async function inWorker(url: string): Promise<unknown> {
  const resolveDir = resolve(import.meta.dirname, "../../src/client");
  const contents = `
    import { Pipeline } from "./pipeline.ts";
    export default {
      async fetch() {
        const pipeline = new Pipeline({ url: ${JSON.stringify(url)}, token: "secret", resend: true, timeoutMs: 60_000 });
        return Response.json((await pipeline.put("a", "1").finally(() => pipeline.close())).status);
      },
    };`;
  const { outputFiles } = await build({ stdin: { contents, resolveDir }, bundle: true, format: "esm", write: false });
  const miniflare = new Miniflare(
    convertV4MiniflareOptions({
      modules: [{ type: "ESModule", path: join(resolveDir, "app.js"), contents: outputFiles[0]?.text ?? "" }],
      modulesRoot: resolveDir,
      compatibilityDate: compatibilityDate(),
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
  );
  onTestFinished(async () => miniflare.dispose());
  return (await fetch(await miniflare.ready)).json();
}

it.each([
  ["Node", inNode],
  ["a Worker", inWorker],
])("a pipeline in %s has its token only in Authorization, also when it connects again", async (_, put) => {
  const { url, upgrades } = await startProxy();
  expect(await put(url)).toBe(201);
  expect(upgrades.map((headers) => [headers.authorization, headers["sec-websocket-protocol"]])).toEqual(
    Array.from({ length: 3 }, () => ["Bearer secret", "synod"]),
  );
});

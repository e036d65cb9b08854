/** One client at module scope serves several requests of a Worker, in workerd. */
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare, Response, type Request } from "miniflare";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { compatibilityDate } from "../../../src/launcher/bundle.ts";

let miniflare: Miniflare;
/** The keys of each request that the client has sent. */
const received: string[][] = [];
/** A request gets its response when this has resolved. */
let gateOf: (keys: readonly string[]) => Promise<unknown> | undefined;
const end = Promise.withResolvers<void>();
/** Gives the one instance that a lookup finds. */
let lookUp: () => Promise<string>;

async function synod(request: Request): Promise<Response> {
  if (request.method === "GET")
    return Response.json({ index: 2, revision: 2, instances: [{ instance: await lookUp() }] });
  const { operations } = (await request.json()) as { operations: Record<string, { key: string }>[] };
  const keys = operations.map((one) => Object.values(one)[0]?.key ?? "");
  received.push(keys);
  await gateOf(keys);
  return Response.json({ results: keys.map((key) => ({ status: 200, key, revision: 2, modRevision: 2, version: 1 })) });
}

beforeAll(async () => {
  const path = join(import.meta.dirname, "app.ts");
  const { outputFiles } = await build({ entryPoints: [path], bundle: true, format: "esm", write: false });
  miniflare = new Miniflare({
    ...convertV4MiniflareOptions({
      modules: [{ type: "ESModule", path, contents: outputFiles[0]?.text ?? "" }],
      modulesRoot: import.meta.dirname,
      compatibilityDate: compatibilityDate(),
      serviceBindings: { SYNOD: synod },
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
    handleStructuredLogs: () => undefined,
  });
  await miniflare.ready;
});
afterAll(async () => {
  end.resolve();
  await miniflare.dispose();
});

const ask = async (path: string): Promise<unknown> => (await fetch(new URL(path, await miniflare.ready))).json();
const until = async (isSo: () => boolean): Promise<unknown> => vi.waitUntil(isSo, { timeout: 60_000 });
const written = Array.from({ length: 3 }, () => ({ revision: 2, version: 1 }));

it("[G14] the calls of one request share, and those of different requests do not", async () => {
  const names = Array.from({ length: 30 }, (_, at) => `r${at}`);
  // All requests stay open, so that a client outside a Worker would combine the later ones.
  gateOf = async () => until(() => received.flat().length === 3 * names.length);
  expect(await Promise.all(names.map(async (name) => ask(`/several/${name}`)))).toEqual(names.map(() => written));
  expect(received.filter((keys) => new Set(keys.map((key) => key.split("/")[0])).size > 1)).toEqual([]);
  expect(received.some((keys) => keys.length === 3)).toBe(true);
});

it("[G14] a write does not wait for a request that has ended", async () => {
  /** Never answers the write of this key. The Worker's read of `ready` ends when that write has arrived. */
  const holdBack = (key: string): void => {
    gateOf = async (keys) => (keys.includes(key) ? end.promise : until(() => received.flat().includes(key)));
  };
  holdBack("lost");
  expect(await ask("/abandon/lost")).toBe("abandoned");
  holdBack("-");
  expect(await ask("/leave/unfinished")).toBe("left");
  gateOf = () => undefined;
  received.length = 0;
  expect(await ask("/several/next")).toEqual(written);
  expect(received[0]).toEqual(["-"]);
});

it("[S16] while Synod is slow, a refresh outlasts its request, which gets the last list", async () => {
  lookUp = async () => "old";
  expect(await ask("/instances")).toEqual(["old"]);
  lookUp = async () => end.promise.then(() => "never");
  expect(await ask("/instances")).toEqual(["old"]);
  // A request that waited for this refresh would get the new list.
  const { promise: arrived, resolve: arrive } = Promise.withResolvers<void>();
  lookUp = async () => pause(100, "new").finally(arrive);
  expect(await ask("/instances")).toEqual(["old"]);
  await arrived;
  lookUp = async () => end.promise.then(() => "never");
  await expect.poll(async () => ask("/instances"), { timeout: 60_000 }).toEqual(["new"]);
});

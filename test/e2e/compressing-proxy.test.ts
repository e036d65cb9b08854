/** Streams behind Miniflare, which compresses JSON as `wrangler dev` and Cloudflare do. A compressed stream holds its lines back. */
import { readFileSync } from "node:fs";
import { dirname } from "node:path";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { afterAll, beforeAll, expect, it } from "vitest";
import { bundleWorker, compatibilityDate, gatewayEntry } from "../../src/launcher/bundle.ts";
import { builtOnce } from "../support/shared-builds.ts";

let miniflare: Miniflare;
let url: URL;

beforeAll(async () => {
  const path = await builtOnce("gateway.js", async (outfile) => bundleWorker(gatewayEntry, outfile));
  const objects = ["Acceptor", "Replica", "Clock", "Checker"].map(
    (name) => [name.toUpperCase(), { className: name, useSQLite: true }] as const,
  );
  miniflare = new Miniflare({
    ...convertV4MiniflareOptions({
      modules: [{ type: "ESModule", path, contents: readFileSync(path, "utf8") }],
      modulesRoot: dirname(path),
      compatibilityDate: compatibilityDate(),
      bindings: { SYNOD_REGIONS: "wnam,enam,weur", SYNOD_CLUSTER: "synod", SYNOD_OPEN: "true" },
      durableObjects: Object.fromEntries(objects),
      host: "127.0.0.1",
      port: 0,
      cf: false,
    }),
    handleStructuredLogs: () => undefined,
  });
  url = await miniflare.ready;
  await send("PUT", "/kv/first", {});
});
afterAll(async () => miniflare.dispose());

const send = async (method: string, path: string, body?: object): Promise<Response> =>
  fetch(new URL(path, url), {
    method,
    headers: { "accept-encoding": "gzip", "content-type": "application/json" },
    body: body === undefined ? null : JSON.stringify(body),
  });

/** Reads an open stream until it has this text. */
async function expectPart(response: Response, part: string): Promise<void> {
  expect([response.headers.get("content-encoding"), response.headers.get("cache-control")]).toEqual([
    "identity",
    "no-store, no-transform",
  ]);
  let text = "";
  for await (const more of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    if ((text += more).includes(part)) return;
  }
  expect.fail(`the stream ended after ${text}`);
}

it("compresses an ordinary response", async () => {
  expect((await send("GET", "/kv?prefix=first")).headers.get("content-encoding")).toBe("gzip");
});

it("does not compress etcd's watch", async () => {
  await expectPart(
    await send("POST", "/v3/watch", { create_request: { key: btoa("first"), start_revision: 1 } }),
    '"events"',
  );
});

it("does not compress an event stream", async () => {
  await expectPart(await send("GET", "/watch?prefix=first&revision=1"), "first");
});

it("does not compress the spaces that keep a wait for etcd's lock open", async () => {
  const lock = async (): Promise<Response> => {
    const { ID } = (await (await send("POST", "/v3/lease/grant", { TTL: 600 })).json()) as { ID: string };
    return send("POST", "/v3/lock/lock", { name: btoa("l"), lease: ID });
  };
  await (await lock()).text();
  await expectPart(await lock(), " ");
});

it("does not compress the line by which a waiter's connection is tested before it gets a lock", async () => {
  await (await send("POST", "/locks/handed", { ttl: 1 })).text();
  await expectPart(await send("POST", "/locks/handed", { ttl: 60, wait: 60 }), '"token"');
});

it("leaves a large response its length, although the gateway sends it in parts", async () => {
  const value = "x".repeat(200_000);
  await (await fetch(new URL("/kv/large", url), { method: "PUT", body: value })).text();
  const response = await fetch(new URL("/v1/kv/large?raw", url), { headers: { "accept-encoding": "identity" } });
  expect([response.headers.get("content-length"), await response.text()]).toEqual(["200000", value]);
});

/**
 * Runs an app in workerd, with visitors who can leave. `wrangler dev` and Miniflare's usual port hide a disconnect, so the
 * visitors connect to the Worker's own socket. workerd notices only a reset, and no ordinary close.
 */
import { hash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { connect } from "node:net";
import { join, resolve } from "node:path";
import { build } from "esbuild";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";
import { withApiDocument } from "../../../../src/launcher/api-document.ts";
import { withConsole } from "../../../../src/launcher/console.ts";
import { builtOnce } from "../../../support/shared-builds.ts";

const root = resolve(import.meta.dirname, "../../../..");
const workerFolder = join(import.meta.dirname, "worker");

export const arrangements = ["embedded", "service binding"] as const;
export type Arrangement = (typeof arrangements)[number];

/** The app with the routes of the table and of the opposite cases. */
export const testApp: string = join(workerFolder, "app.ts");

interface OpenRequest {
  /** Resets the connection. */
  readonly leave: () => void;
  /** The status of the response. It stays pending if the visitor leaves first. */
  readonly status: Promise<number>;
}

export interface Site {
  readonly url: string;
  /** A visitor who waits for the response. @returns its JSON. */
  readonly visit: (path: string) => Promise<unknown>;
  /** A visitor who can leave. Resolves when its POST request is sent. */
  readonly request: (path: string, body?: string) => Promise<OpenRequest>;
  /** Runs the app's cron trigger. @returns its outcome. */
  readonly cron: () => Promise<string>;
  readonly stop: () => Promise<void>;
}

/** Bundles a Worker with Synod's objects, and with Cloudflare's limit of `waitUntil`. */
async function bundleApp(entry: string, outfile: string): Promise<void> {
  const contents = `
    import app from ${JSON.stringify(entry)};
    import { withLimitedWaitUntil } from "./wait-until.ts";
    export * from ${JSON.stringify(entry)};
    export { Acceptor, Checker, Clock, Replica } from "./distant-objects.ts";
    export default withLimitedWaitUntil(app);`;
  await build({
    stdin: { contents, resolveDir: workerFolder },
    alias: { synod: join(root, "src/client/index.ts"), "synod/worker": join(root, "workers/package.ts") },
    nodePaths: [join(root, "node_modules")],
    bundle: true,
    outfile,
    format: "esm",
    target: "es2024",
    conditions: ["workerd", "worker", "browser"],
    external: ["cloudflare:*", "node:*"],
    plugins: [withConsole, withApiDocument],
  });
}

async function modulesOf(entry: string): Promise<object> {
  // Some tests write their own apps, so the name depends on the text too.
  const name = `app-${hash("sha256", entry + readFileSync(entry, "utf8"))}.js`;
  const contents = readFileSync(await builtOnce(name, async (outfile) => bundleApp(entry, outfile)), "utf8");
  const modules = [{ type: "ESModule", path: join(workerFolder, "index.js"), contents }];
  return { modules, modulesRoot: workerFolder };
}

const objectsOf = (classNames: readonly string[]): object =>
  Object.fromEntries(classNames.map((className) => [className.toUpperCase(), { className, useSQLite: true }]));

/** The workers of an arrangement. The first is the app. */
async function workersOf(
  entry: string,
  arrangement: Arrangement,
  ownClasses: readonly string[],
): Promise<readonly object[]> {
  const common = {
    compatibilityDate: "2026-11-17",
    bindings: { SYNOD_OPEN: "true", SYNOD_TRACE_URL: "", SYNOD_AUDIT: "false" },
  };
  const synodClasses = ["Acceptor", "Checker", "Clock", "Replica"];
  const app = { ...common, ...(await modulesOf(entry)), name: "app", unsafeDirectSockets: [{ host: "127.0.0.1" }] };
  if (arrangement === "embedded") return [{ ...app, durableObjects: objectsOf([...synodClasses, ...ownClasses]) }];

  const synod = await modulesOf(join(root, "examples/standalone/src/index.ts"));
  return [
    { ...app, durableObjects: objectsOf(ownClasses), serviceBindings: { SYNOD: "synod" } },
    { ...common, ...synod, name: "synod", durableObjects: objectsOf(synodClasses) },
  ];
}

async function openRequest({ host, hostname, port }: URL, path: string, body: string): Promise<OpenRequest> {
  const socket = connect(Number(port), hostname);
  await once(socket, "connect");
  const head = [`POST ${encodeURI(path)} HTTP/1.1`, `Host: ${host}`, `Content-Length: ${Buffer.byteLength(body)}`];
  await new Promise((sent) => socket.write(`${head.join("\r\n")}\r\n\r\n${body}`, sent));

  socket.on("error", () => undefined);
  const status = new Promise<number>((got) => socket.once("data", (bytes) => got(Number(String(bytes).split(" ")[1]))));
  return { leave: () => void socket.resetAndDestroy(), status };
}

/**
 * @param entry the path of the app's main module.
 * @param ownClasses the app's own Durable Objects.
 */
export async function startSite(
  entry: string,
  arrangement: Arrangement,
  ownClasses: readonly string[] = entry === testApp ? ["Room"] : [],
): Promise<Site> {
  const options = { workers: await workersOf(entry, arrangement, ownClasses), host: "127.0.0.1", port: 0, cf: false };
  const miniflare = new Miniflare({
    ...convertV4MiniflareOptions(options as Parameters<typeof convertV4MiniflareOptions>[0]),
    handleStructuredLogs: () => undefined,
  });
  const url = await miniflare.unsafeGetDirectURL("app");
  return {
    url: url.origin,
    visit: async (path) => (await fetch(new URL(path, url), { method: "POST" })).json(),
    request: async (path, body = "") => openRequest(url, path, body),
    cron: async () => (await (await miniflare.getWorker("app")).scheduled({})).outcome,
    stop: async () => miniflare.dispose(),
  };
}

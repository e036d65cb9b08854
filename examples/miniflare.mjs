// miniflare.mjs [PORT] [DIRECTORY]: runs Synod in Miniflare, tries the three main jobs, and serves until Ctrl-C.
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";

const [ownPort = "8787", directory = ".wrangler/miniflare"] = process.argv.slice(2);
const token = process.env.SYNOD_TOKEN ?? "";
const worker = fileURLToPath(import.meta.resolve("synod/worker"));

// A restart without the variable must not open the data that a token has protected.
const mark = join(directory, "needs-token");
if (token === "" && existsSync(mark)) throw new Error(`Set SYNOD_TOKEN. To open this data to all, delete ${mark}.`);
mkdirSync(directory, { recursive: true });
if (token !== "") writeFileSync(mark, "");

const miniflare = new Miniflare(
  convertV4MiniflareOptions({
    name: "synod", // The stored data belongs to this name.
    host: "127.0.0.1",
    port: Number(ownPort),
    resourcePersistencePath: directory,
    cf: false, // Otherwise Miniflare fetches this machine's location from the internet.
    modulesRoot: dirname(worker),
    modules: [{ type: "ESModule", path: worker }],
    compatibilityDate: "2026-12-08",
    compatibilityFlags: ["no_web_socket_compression", "no_nodejs_global_timers"],
    durableObjects: {
      ACCEPTOR: { className: "Acceptor", useSQLite: true },
      REPLICA: { className: "Replica", useSQLite: true },
      CLOCK: { className: "Clock", useSQLite: true },
      CHECKER: { className: "Checker", useSQLite: true },
    },
    bindings: {
      SYNOD_TOKEN: token,
      SYNOD_OPEN: String(token === ""),
      // These four are as under `npm start`.
      SYNOD_HOME: "wnam",
      SYNOD_DATACENTER: "local",
      SYNOD_CHECK_ADDRESSES: "true",
      SYNOD_RENEWALS_WAIT: "never",
    },
  }),
);
const { origin } = await miniflare.ready;

/** @param {string} path @param {RequestInit} [options] */
async function send(path, options) {
  const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
  const response = await fetch(`${origin}/ns/example${path}`, { ...options, headers });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

const { value, yours } = await send("/decisions/first-start", { method: "PUT", body: new Date().toISOString() });
console.log(`first start: ${value} (${yours ? "this one" : "an earlier one"})`);

const instance = { address: "127.0.0.1", port: 8080, ttl: 600 };
await send("/services/web/web-1", { method: "PUT", body: JSON.stringify(instance) });
const { instances } = await send("/services/web");
for (const { address, port } of instances) console.log(`web: ${address}:${port}`);

const t1 = Date.now();
const { t2, t3 } = await send("/time");
const t4 = Date.now();
console.log(`offset: ${(t2 - t1 + (t3 - t4)) / 2} ms, delay: ${t4 - t1 - (t3 - t2)} ms`);

console.log(`Synod listens on ${origin}`);

// start.mjs [SECONDS] [PORT]: starts a Synod and the app's Worker in Miniflare, for a sale that closes after SECONDS.
// Each start has empty storage, so the ticket is for sale again.
import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { convertV4MiniflareOptions, Miniflare } from "miniflare";

const [seconds = "120", port = "8000"] = process.argv.slice(2);
const appUrl = `http://127.0.0.1:${port}`;
const rootToken = process.env.SYNOD_TOKEN || randomBytes(32).toString("hex");

/** @param {string} specifier */
const read = (specifier) => readFileSync(new URL(import.meta.resolve(specifier)), "utf8");
/** @param {string} name @param {string} specifier */
const moduleOf = (name, specifier) => ({ type: "ESModule", path: `/${name}`, contents: read(specifier) });

/** @param {object} options @returns the Worker's origin. */
async function startWorker(options) {
  // Without `cf: false`, Miniflare fetches this machine's location from the internet.
  const common = { host: "127.0.0.1", cf: false, modulesRoot: "/", compatibilityDate: "2026-12-08" };
  return (await new Miniflare(convertV4MiniflareOptions({ ...common, ...options })).ready).origin;
}

const synodUrl = await startWorker({
  modules: [moduleOf("worker.js", "synod/worker")],
  compatibilityFlags: ["no_web_socket_compression", "no_nodejs_global_timers"],
  durableObjects: {
    ACCEPTOR: { className: "Acceptor", useSQLite: true },
    REPLICA: { className: "Replica", useSQLite: true },
    CLOCK: { className: "Clock", useSQLite: true },
    CHECKER: { className: "Checker", useSQLite: true },
  },
  bindings: { SYNOD_TOKEN: rootToken, SYNOD_ORIGINS: appUrl, SYNOD_HOME: "wnam", SYNOD_DATACENTER: "local" },
});

/** Does what `synod token create` does. @param {object} token @returns {Promise<string>} the token's secret. */
async function createToken(token) {
  const headers = { authorization: `Bearer ${rootToken}`, "content-type": "application/json" };
  const response = await fetch(`${synodUrl}/tokens`, { method: "POST", headers, body: JSON.stringify(token) });
  if (!response.ok) throw new Error(await response.text());
  return /** @type {{ secret: string }} */ (await response.json()).secret;
}

/** The rule that the command writes as `default:decisions:VERB:ticket`. @param {string} verb */
const onTicket = (verb) => ({ ns: "default", on: "decisions", name: "ticket", may: [verb] });

const files = new Map([
  ["/", { type: "text/html", text: read("./page.html") }],
  ["/synod.js", { type: "text/javascript", text: read("synod") }],
]);

/** Stands for the static assets of a deployed Worker. @param {{ url: string }} request */
function serveFile(request) {
  const file = files.get(new URL(request.url).pathname);
  return file ? new Response(file.text, { headers: { "content-type": file.type } }) : new Response(null, { status: 404 });
}

await startWorker({
  port: Number(port),
  modules: [moduleOf("worker.mjs", "./worker.mjs"), moduleOf("synod", "synod")],
  serviceBindings: { ASSETS: serveFile },
  bindings: {
    SYNOD_URL: synodUrl,
    PAGE_TOKEN: await createToken({ name: "sale-page", rules: [onTicket("read")] }),
    WORKER_TOKEN: await createToken({ name: "sale-worker", rules: [onTicket("write")] }),
    CLOSES_AT: Date.now() + 1000 * Number(seconds),
  },
});

console.log(`The sale closes in ${seconds} s. Open ${appUrl}`);

/**
 * Builds workerd's configuration (Cap'n Proto text) for one process: the Worker, its Durable Objects, its sockets, and
 * the other regions as external services. Pure.
 *
 * Startup snapshots stay off. workerd takes a new one in each process, which costs more than the Worker's only load.
 */
import { rootCertificates } from "node:tls";
import { peerBinding } from "./regions.ts";

export interface RuntimeConfig {
  readonly compatibilityDate: string;
  /** The bundled Worker, relative to the configuration file. */
  readonly module: string;
  /** The modules that it imports, in the same directory. */
  readonly imports?: readonly string[];
  readonly bindings: Readonly<Record<string, string>>;
  readonly sockets: readonly SocketConfig[];
  /** The addresses of the other regions: `host:port`. */
  readonly peers: Readonly<Record<string, string>>;
}

export interface SocketConfig {
  readonly name: string;
  readonly address: string;
  /** The name of the entrypoint to serve. Default: the default export. */
  readonly entrypoint?: string;
}

/** Makes a socket use Cap'n Proto RPC instead of HTTP. The host name is required, but never resolved. */
export const remoteCalls = `http = (capnpConnectHost = "synod-door")`;

/**
 * Flags for V8. The first two make garbage collections of young objects rarer and single-threaded. Under load that
 * saves about 5 % of the processor time, and costs 15 MB in each process. Turbofan is off because each full collection
 * discards most optimized code, so optimizing costs more than it saves.
 */
const engineFlags = `v8Flags = ["--min-semi-space-size=8", "--no-parallel-scavenge", "--no-turbofan"]`;

/**
 * The runtime trusts the certificate authorities of the system, and those that come with Node. Without Node's, it would
 * refuse to start on a system that has none, such as a slim container.
 */
const tlsOptions = `tlsOptions = (trustBrowserCas = true, trustedCertificates = ${JSON.stringify(rootCertificates)})`;

/** The name of the storage directory in the configuration. The command line contains its path. */
export const storageName = "objects";

const objects: readonly (readonly [binding: string, className: string, uniqueKey: string])[] = [
  ["ACCEPTOR", "Acceptor", "synod-acceptor"],
  ["REPLICA", "Replica", "synod-replica"],
  ["CLOCK", "Clock", "synod-clock"],
  ["CHECKER", "Checker", "synod-checker"],
];

export function writeConfig(config: RuntimeConfig): string {
  const peers = Object.entries(config.peers);
  const imports = (config.imports ?? []).map((name) => `, (name = ${quote(name)}, esModule = embed ${quote(name)})`);
  return `using Workerd = import "/workerd/workerd.capnp";

const config :Workerd.Config = (
  ${engineFlags},
  services = [
    (name = "main", worker = .worker),
    (name = ${quote(storageName)}, disk = (path = "objects", writable = true)),
    # For health checks, pushes and the keys of JWT issuers.
    (name = "internet", network = (allow = [${reachable(config.bindings).map(quote).join(", ")}], ${tlsOptions})),
${peers.map(([region, address]) => `    (name = ${quote(`peer-${region}`)}, external = (address = ${quote(address)}, ${remoteCalls})),\n`).join("")}  ],
  sockets = [
${config.sockets.map(writeSocket).join("")}  ],
);

const worker :Workerd.Worker = (
  modules = [(name = "gateway", esModule = embed ${quote(config.module)})${imports.join("")}],
  compatibilityDate = ${quote(config.compatibilityDate)},
  # As in wrangler.toml.
  compatibilityFlags = ["no_web_socket_compression", "no_nodejs_global_timers", "global_fetch_strictly_public"],
  durableObjectNamespaces = [
${objects.map(([, className, key]) => `    (className = ${quote(className)}, uniqueKey = ${quote(key)}, enableSql = true),\n`).join("")}  ],
  durableObjectStorage = (localDisk = ${quote(storageName)}),
  bindings = [
${objects.map(([binding, className]) => `    (name = ${quote(binding)}, durableObjectNamespace = ${quote(className)}),\n`).join("")}${peers.map(([region]) => `    (name = ${quote(peerBinding(region))}, service = ${quote(`peer-${region}`)}),\n`).join("")}${Object.entries(
    config.bindings,
  )
    .map(([name, text]) => `    (name = ${quote(name)}, text = ${quote(text)}),\n`)
    .join("")}  ],
);
`;
}

/**
 * The networks that the Worker may connect to. The runtime checks the address after resolving a name, so a name cannot
 * get around this list.
 */
const reachable = (bindings: RuntimeConfig["bindings"]): readonly string[] =>
  bindings["SYNOD_CHECK_PRIVATE"] === "true" ? ["public", "private", "local"] : ["public"];

function writeSocket({ name, address, entrypoint }: SocketConfig): string {
  const service = entrypoint === undefined ? '"main"' : `(name = "main", entrypoint = ${quote(entrypoint)})`;
  return `    (name = ${quote(name)}, address = ${quote(address)}, ${entrypoint === undefined ? "http = ()" : remoteCalls}, service = ${service}),\n`;
}

/** A Cap'n Proto string literal. Only for printable ASCII, where the escapes of JSON and Cap'n Proto are the same. */
function quote(text: string): string {
  if (!/^[\x20-\x7e]*$/.test(text)) throw new Error(`not printable ASCII: ${JSON.stringify(text)}`);
  return JSON.stringify(text);
}

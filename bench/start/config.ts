/** The configuration of one workerd process of `bench/start.ts`, as text in the format of Cap'n Proto. Pure. */
import { times } from "../run.ts";
import type { Subject } from "./subjects.ts";

/** The measured roles. Each has a process. The acceptors and replicas are those of the gateway's region. */
export const roles = ["gateway", "acceptor", "replica"] as const;
/** The process `rest` runs all other objects. */
export const processNames = [...roles, "rest"] as const;
export type ProcessName = (typeof processNames)[number];

export const rootToken = "0123456789abcdef0123456789abcdef0123456789";

export interface Ports {
  /** Where each process receives calls of its objects. */
  readonly relays: Readonly<Record<ProcessName, number>>;
  /** Where the gateway of each copy receives requests. A process has one copy of the Worker for each of these. */
  readonly gateways: readonly number[];
}

const variables = {
  SYNOD_REGIONS: "wnam,enam,weur",
  SYNOD_CLUSTER: "synod",
  SYNOD_TOKEN: rootToken,
  SYNOD_TRACE_URL: "",
};

const relayCode = 'modules = [(name = "relay.js", esModule = embed "relay.js")], compatibilityDate = "2026-10-01"';
const receiver = '(name = "relay", entrypoint = "Receiver")';
const relayHttp = 'http = (capnpConnectHost = "relay")';

const list = (items: readonly string[]): string => `[${items.join(", ")}]`;

const objectBinding = (name: string, className: string, service: string): string =>
  `(name = "${name}", durableObjectNamespace = (className = "${className}", serviceName = "${service}"))`;

const namespacesOf = ({ classes }: Subject): string =>
  list(classes.map((name) => `(className = "${name}", uniqueKey = "${name}", enableSql = true)`));

/** A copy of the measured Worker, whose bindings lead to stand-ins. */
function copyService(subject: Subject, copy: number): string {
  const objects = subject.classes.map((name) => objectBinding(name.toUpperCase(), name, `stand-ins${copy}`));
  const texts = Object.entries(variables).map(([name, value]) => `(name = "${name}", text = "${value}")`);
  return `(name = "copy${copy}", worker = (
    modules = [(name = "index.js", esModule = embed "index.js")],
    compatibilityDate = "${subject.date}", compatibilityFlags = ${JSON.stringify(subject.flags)},
    durableObjectNamespaces = ${namespacesOf(subject)}, durableObjectStorage = (localDisk = "disk${copy}"),
    bindings = ${list([...objects, ...texts])}))`;
}

function standInService(subject: Subject, copy: number, own: ProcessName): string {
  const receivers = processNames.map(
    (name) => `(name = "${name}", service = ${name === own ? receiver : `"${name}"`})`,
  );
  return `(name = "stand-ins${copy}", worker = (${relayCode},
    durableObjectNamespaces = ${namespacesOf(subject)}, durableObjectStorage = (inMemory = void),
    bindings = ${list([`(name = "COPY", text = "${copy}")`, ...receivers])}))`;
}

function relayService({ classes }: Subject, copies: number): string {
  const bindings = times(copies, (copy) => classes.map((name) => objectBinding(`${name}${copy}`, name, `copy${copy}`)));
  return `(name = "relay", worker = (${relayCode}, bindings = ${list(bindings.flat())}))`;
}

/** The files `index.js` and `relay.js` must lie beside the configuration. @param data has a folder for each copy. */
export function configOf(subject: Subject, own: ProcessName, { relays, gateways }: Ports, data: string): string {
  const copies = gateways.length;
  const services = [
    '(name = "internet", network = (allow = []))',
    ...times(copies, (copy) => `(name = "disk${copy}", disk = (path = "${data}/${copy}", writable = true))`),
    ...times(copies, (copy) => copyService(subject, copy)),
    ...times(copies, (copy) => standInService(subject, copy, own)),
    ...processNames.map(
      (name) => `(name = "${name}", external = (address = "127.0.0.1:${relays[name]}", ${relayHttp}))`,
    ),
    relayService(subject, copies),
  ];

  const relaySocket = `(name = "relay", address = "127.0.0.1:${relays[own]}", ${relayHttp}, service = ${receiver})`;
  const gatewaySockets = gateways.map(
    (port, copy) => `(name = "copy${copy}", address = "127.0.0.1:${port}", http = (), service = "copy${copy}")`,
  );
  const sockets = own === "gateway" ? [relaySocket, ...gatewaySockets] : [relaySocket];

  return `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (services = ${list(services)}, sockets = ${list(sockets)});`;
}

/**
 * Keys and leases of the service registry in the store. All keys of a service form one contiguous range, so one range
 * is enough to find the service's last change or to watch it. A zero byte separates the names in a key. Names contain
 * none, so no key is ambiguous.
 */
import { leaseId, type ByteString, type LeaseId } from "../support/brand.ts";
import { byteString, bytesOf, textOf, utf8, utf8Length } from "../support/bytes.ts";
import { limits } from "../support/limits.ts";
import { serviceSpace } from "../store/shared/key-space.ts";
import { prefixRange, type KeyRange } from "../store/shared/transaction.ts";
import type { CheckName, InstanceName, InstanceRef, NodeName, ServiceName } from "./model.ts";

/** Whether `text` has at most `most` bytes and no control characters. Consul's clients use all other characters. */
export const isPrintable = (text: string, most: number): boolean =>
  /^[^\p{C}]+$/u.test(text) && utf8Length(text) <= most;

/**
 * @returns null unless `text` can name a service in Consul's API. A name must not begin with white space or `!`,
 * because `!` begins the registry's other keys.
 */
export function serviceName(text: string): ServiceName | null {
  const name = text.toLowerCase();
  return isPrintable(name, limits.services.serviceNameBytes) && !/^[\s!]/.test(name) ? (name as ServiceName) : null;
}

/** Whether DNS can name this service, and Synod's own API registers it: 1 to 63 letters, digits, `_` and inner hyphens. */
export const isDnsService = (text: string): boolean => /^[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?$/i.test(text);

export const instanceName = (text: string): InstanceName | null =>
  isPrintable(text, limits.services.instanceNameBytes) ? (text as InstanceName) : null;

/** @returns null for an invalid name. The limit also applies in lower case, which keys use and which can be longer. */
export function nodeName(text: string): NodeName | null {
  const fits =
    isPrintable(text, limits.services.nodeNameBytes) && utf8Length(text.toLowerCase()) <= limits.services.nodeNameBytes;
  return fits ? (text as NodeName) : null;
}

/** The rule of `nodeName`, for messages. */
export const nodeNameRule = `visible text of at most ${limits.services.nodeNameBytes} bytes`;

/** Whether DNS can name this node: 1 to 253 letters, digits, `_`, and inner dots and hyphens. */
export const isDnsNode = (text: string): boolean => /^[a-z0-9_]([a-z0-9._-]{0,251}[a-z0-9_])?$/i.test(text);

export const checkName = (text: string): CheckName | null =>
  isPrintable(text, limits.services.checkNameBytes) ? (text as CheckName) : null;

/** Whether Synod's own API registers this name of an instance or check. Its characters need no escaping in a path. */
export const isPlainName = (text: string, most: number): boolean =>
  /^[A-Za-z0-9._:@-]+$/.test(text) && text.length <= most;

/** The node of all instances that are registered without a node: through Synod's API or through Consul's agent. */
export const agentNode = "synod" as NodeName;

export const sameNode = (a: NodeName, b: NodeName): boolean => folded(a) === folded(b);
const folded = (node: NodeName): string => node.toLowerCase();
const key = (text: string): ByteString => text as ByteString;

/** A name as a part of a key: keys are bytes. */
const bytesIn = (name: string): string => (utf8Length(name) === name.length ? name : byteString(utf8(name)));
const nodeBytes = (node: NodeName): string => bytesIn(folded(node));
const nameIn = (part: string): string => (/^[\u0000-\u007f]*$/.test(part) ? part : (textOf(bytesOf(part)) ?? ""));

/** The next possible key. */
export const after = (stored: ByteString): ByteString => key(`${stored}\0`);

// --- keys of a service ---

/** The keys of all services. They sort after the registry's other keys, which begin with `!`. */
export const allServices: KeyRange = { key: key(`${serviceSpace}"`), end: key("t") };

/** Whether a service's name can begin with `text`. */
export const isServicePrefix = (text: string): boolean => text === "" || serviceName(text) === text;

/** All services whose names begin with `prefix`. */
export const servicesRange = (prefix: string): KeyRange =>
  prefix === "" ? allServices : prefixRange(key(`${serviceSpace}${bytesIn(prefix)}`));

const servicePrefix = (service: ServiceName): ByteString => key(`${serviceSpace}${bytesIn(service)}\0`);

/** @returns null unless `prefix` is that of all keys of a service. */
export const serviceOfPrefix = (prefix: ByteString): ServiceName | null =>
  serviceName(nameIn(prefix.slice(serviceSpace.length, -1)));

export const serviceRange = (service: ServiceName): KeyRange => prefixRange(servicePrefix(service));

/** A place after all keys of the service, and before those of the next service. */
export const endOfService = (service: ServiceName): ByteString =>
  serviceRange(service).end ?? serviceRange(service).key;

export const instancesPrefix = (service: ServiceName): ByteString => key(`${servicePrefix(service)}i`);

export const instanceKey = ({ service, node, instance }: InstanceRef): ByteString =>
  key(`${instancesPrefix(service)}${nodeBytes(node)}\0${bytesIn(instance)}`);

/** The prefix of the states of a service's instances on one node. */
export const statesOnNode = (service: ServiceName, node: NodeName): ByteString =>
  key(`${servicePrefix(service)}c${nodeBytes(node)}\0`);

const statesPrefix = ({ service, node, instance }: InstanceRef): ByteString =>
  key(`${statesOnNode(service, node)}${bytesIn(instance)}\0`);

/** The states of all checks of one instance. */
export const statesRange = (ref: InstanceRef): KeyRange => prefixRange(statesPrefix(ref));

export const stateKey = (ref: InstanceRef, check: CheckName): ByteString =>
  key(`${statesPrefix(ref)}${bytesIn(check)}`);

export type ServiceKey =
  | { readonly type: "instance"; readonly ref: InstanceRef }
  | { readonly type: "state"; readonly ref: InstanceRef; readonly check: CheckName };

/** @returns null when `stored` is not the key of an instance or of a check's state. */
export function serviceKeyOf(stored: ByteString): ServiceKey | null {
  if (!stored.startsWith(serviceSpace)) return null;
  const [own = "", nodePart = "", instancePart = "", checkPart, ...rest] = stored
    .slice(serviceSpace.length)
    .split("\0")
    .map(nameIn);
  const [service, node, instance] = [serviceName(own), nodeName(nodePart.slice(1)), instanceName(instancePart)];
  if (service === null || node === null || instance === null || rest.length > 0) return null;
  const ref = { service, node, instance };
  if (checkPart === undefined) return nodePart.startsWith("i") ? { type: "instance", ref } : null;
  const check = checkName(checkPart);
  return check !== null && nodePart.startsWith("c") ? { type: "state", ref, check } : null;
}

// --- keys of a node ---

export const allNodes: KeyRange = prefixRange(key(`${serviceSpace}!n`));

/** The definitions of the checks of all nodes. `allNodeStates` has their states. */
export const allNodeChecks: KeyRange = prefixRange(key(`${serviceSpace}!c`));
export const allNodeStates: KeyRange = prefixRange(key(`${serviceSpace}!t`));

export const nodeKey = (node: NodeName): ByteString => key(`${serviceSpace}!n${nodeBytes(node)}`);

export const nodeChecksRange = (node: NodeName): KeyRange => prefixRange(key(`${serviceSpace}!c${nodeBytes(node)}\0`));
export const nodeStatesRange = (node: NodeName): KeyRange => prefixRange(key(`${serviceSpace}!t${nodeBytes(node)}\0`));

export const nodeCheckKey = (node: NodeName, check: CheckName): ByteString =>
  key(`${serviceSpace}!c${nodeBytes(node)}\0${bytesIn(check)}`);

/** The state of a node's ttl check. It has its own key, because it expires while the definition stays. */
export const nodeStateKey = (node: NodeName, check: CheckName): ByteString =>
  key(`${serviceSpace}!t${nodeBytes(node)}\0${bytesIn(check)}`);

/** The key that marks a check of `agentNode` as original (SPEC S12). Lookups watch it through `nodeStatesRange`. */
export const originalCheckKey = (check: CheckName): ByteString => after(nodeStateKey(agentNode, check));

/** @returns null when `stored` is not the key of a node's check. */
export function nodeCheckOf(stored: ByteString): { readonly node: NodeName; readonly check: CheckName } | null {
  const [, own = "", of = ""] = /^s![ct]([^\0]*)\0([^\0]*)$/.exec(stored) ?? [];
  const [node, check] = [nodeName(nameIn(own)), checkName(nameIn(of))];
  return node === null || check === null ? null : { node, check };
}

const checkIndexPrefix: ByteString = key(`${serviceSpace}!k`);

export const checkIndexRange = (node: NodeName): KeyRange =>
  prefixRange(key(`${checkIndexPrefix}${nodeBytes(node)}\0`));

/** A key of the index that finds a check by its name alone. Its value names the instance that has the check. */
export const checkIndexKey = (node: NodeName, check: CheckName): ByteString =>
  key(`${checkIndexPrefix}${nodeBytes(node)}\0${bytesIn(check)}`);

/** @returns null when `stored` is not a key of this index. */
export const indexedCheck = (stored: ByteString): CheckName | null =>
  stored.startsWith(checkIndexPrefix) ? checkName(nameIn(stored.slice(stored.indexOf("\0") + 1))) : null;

/** The value of an index entry: the instance of the check. */
export const indexValue = ({ service, instance }: Omit<InstanceRef, "node">): Uint8Array =>
  utf8(`${service}\0${instance}`);

/** @returns null when the value was not written by `indexValue`. */
export const indexedInstance = (value: Uint8Array): InstanceName | null =>
  instanceName((textOf(value) ?? "").split("\0")[1] ?? "");

/** The check of an index entry, with its instance. @returns null for other entries. */
export function indexEntryOf(
  stored: ByteString,
  value: Uint8Array,
): { readonly ref: InstanceRef; readonly check: CheckName } | null {
  const check = indexedCheck(stored);
  if (check === null) return null;
  const node = nodeName(nameIn(stored.slice(checkIndexPrefix.length, stored.indexOf("\0"))));
  const [service, instance] = [serviceName((textOf(value) ?? "").split("\0")[0] ?? ""), indexedInstance(value)];
  return node === null || service === null || instance === null ? null : { ref: { service, node, instance }, check };
}

export const tiesPrefix: ByteString = key(`${serviceSpace}!s`);
export const tieKey = (lease: LeaseId): ByteString => key(`${tiesPrefix}${lease}`);

/** A key that is never stored. A command that requires this key is always refused. */
export const neverStored: ByteString = key(`${serviceSpace}!`);

/** The key of a region's takeover record, which names the other region that runs its health checks (SPEC S10). */
export const takeoverKey = (region: string): ByteString => key(`${serviceSpace}!r${region}`);

/** True for keys that change without a change of a registration: check states, takeover records, and `neverStored`. */
export const isStatusKey = (stored: ByteString): boolean =>
  stored === neverStored ||
  serviceKeyOf(stored)?.type === "state" ||
  stored.startsWith(allNodeStates.key) ||
  stored.startsWith(takeoverKey(""));

/** @returns the node, in lower case, if the key is that of its record, of one of its own checks, or of their states. */
export function nodeOfRow(stored: ByteString): string | null {
  const node = stored.startsWith(serviceSpace) ? /^.![nct]([^\0]+)/.exec(stored)?.[1] : undefined;
  return node === undefined ? null : nameIn(node);
}

// --- leases ---

/** Each instance has its own lease, which ends when that instance stops renewing. */
export const instanceLease = ({ node, instance }: Omit<InstanceRef, "service">): LeaseId =>
  leaseId(`${nodeLeases(node)}${instance}`);

/** The common beginning of the lease names of a node's instances. */
export const nodeLeases = (node: NodeName): string => `instance/${escaped(folded(node))}/`;

export const isInstanceLease = (lease: LeaseId): boolean => lease.startsWith("instance/");

export const checkLease = ({ node, instance }: Omit<InstanceRef, "service">, check: CheckName): LeaseId =>
  leaseId(`${checkLeases}${escaped(folded(node))}/${escaped(instance)}/${escaped(check)}`);

/** Escapes slashes, which separate the parts of a lease's name, so that different names never give the same lease. */
const escaped = (name: string): string => name.replaceAll("%", "%25").replaceAll("/", "%2F");

const checkLeases = "check/";

export const isCheckLease = (lease: LeaseId): boolean => lease.startsWith(checkLeases);

export const nodeCheckLease = (node: NodeName, check: CheckName): LeaseId =>
  leaseId(`node-check/${escaped(folded(node))}/${check}`);

/** Prefixes of all keys under an instance's lease. A key with another prefix belongs to another service's instance. */
export const leaseKeyPrefixes = (service: ServiceName): readonly ByteString[] => [
  servicePrefix(service),
  checkIndexPrefix,
];

// --- reserved names of checks ---

/** While this check exists, the instance is critical, whatever its other checks report. */
export const maintenanceCheck = (instance: InstanceName): CheckName => `_service_maintenance:${instance}` as CheckName;

export const nodeMaintenanceCheck = "_node_maintenance" as CheckName;

/** Whether no client may register a check with this name. */
export const isMaintenanceName = (text: string): boolean =>
  text === nodeMaintenanceCheck || text.startsWith("_service_maintenance:");

/** The default name of an instance's check. With several checks, each name ends with its number. */
export const ownCheck = (instance: InstanceName, number: number, of: number): CheckName =>
  (of === 1 ? `service:${instance}` : `service:${instance}:${number}`) as CheckName;

/** Whether the instance can be derived from the check's name, without the index. */
export const isOwnCheck = (instance: InstanceName, check: CheckName): boolean =>
  check === `service:${instance}` ||
  (check.startsWith(`service:${instance}:`) && /^[1-9][0-9]?$/.test(check.slice(`service:${instance}:`.length)));

/** The instances that a check with this name may belong to, as far as the name tells. */
export function instancesNamedBy(check: CheckName): readonly InstanceName[] {
  const [, own = ""] = /^(?:service|_service_maintenance):(.*)$/.exec(check) ?? [];
  const numbered = check.startsWith("service:") ? /^(.*):[1-9][0-9]?$/.exec(own)?.[1] : undefined;
  return [own, numbered ?? ""].map(instanceName).filter((one) => one !== null);
}

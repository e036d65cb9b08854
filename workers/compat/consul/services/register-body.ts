/**
 * Parses registrations of services and checks in Consul's form: lenient about the names of fields, strict about their
 * values. Validates the whole body before anything is written. Pure.
 */
import { regionName, type RegionName } from "../../../../src/support/brand.ts";
import { isLocationHint, locationHints } from "../../../../src/support/names/location-hints.ts";
import { limits } from "../../../../src/support/limits.ts";
import { isIpv4, isIpv6 } from "../../../../src/services/addresses.ts";
import { checkDefinition, checkState, checkStatuses } from "../../../../src/services/checks/checks.ts";
import {
  agentNode,
  checkName,
  instanceName,
  isMaintenanceName,
  ownCheck,
  sameNode,
  serviceName,
} from "../../../../src/services/keys.ts";
import type { Allowed } from "../../../../src/services/checks/check-target.ts";
import { awaitingState, checkFor } from "../../../../src/services/checks/probes.ts";
import { instanceRecord } from "../../../../src/services/records.ts";
import { isRejected } from "../../../../src/services/validation.ts";
import type {
  CheckDefinition,
  CheckName,
  CheckState,
  CheckStatus,
  InstanceName,
  InstanceRef,
  InstanceRecord,
  NodeName,
} from "../../../../src/services/model.ts";
import { kindOf } from "./check-kinds.ts";
import { millisecondsOf } from "../durations.ts";
import { ConsulError } from "../errors.ts";
import { isMeant, type Fields } from "../json.ts";
import { aliveCheck } from "./json-views.ts";

const bad = (text: string): ConsulError => new ConsulError(400, text);

/** A check with an initial state, which is used only if no state is stored yet. */
export interface NewCheck {
  readonly definition: CheckDefinition;
  readonly state: CheckState;
  /** If true, `state` also replaces a stored state. In the catalog's API, a registration sets the check's status. */
  readonly isStated: boolean;
}

export interface NewService {
  readonly ref: InstanceRef;
  /** The instance, without its checks. */
  readonly record: InstanceRecord;
  readonly checks: readonly NewCheck[];
  /** True if the body names a region. If not, an existing instance keeps its own, whichever gateway is called. */
  readonly namesRegion: boolean;
}

export interface RegistrationDefaults {
  readonly node: NodeName;
  /** The nearest region. The service may name any location hint instead. */
  readonly region: RegionName;
  /** The address of a service without one; "" means the address of its node. */
  readonly address: string;
  readonly allowed: Allowed;
}

// --- services ---

/** Fields of Consul's service mesh. Some clients send them empty. */
const mesh = ["Proxy", "Connect"] as const;

function refuseMesh(from: Fields): void {
  const kind = from.text("Kind") ?? "";
  if (kind !== "" && kind !== "typical")
    throw bad(`Invalid service Kind ${JSON.stringify(kind.slice(0, 80))}: Synod has no service mesh`);
  for (const name of mesh) {
    const entries = from.entries(name) ?? [];
    const meant = entries.filter(([, value]) => isMeant(value)).map(([field]) => field);
    if (meant.length > 0) throw bad(`Invalid ${name}.${meant[0]?.slice(0, 80)}: Synod has no service mesh (Connect)`);
  }
  const socket = from.text("SocketPath") ?? "";
  if (socket !== "") throw bad("SocketPath: Synod knows addresses and ports only");
}

function refuseDivisions(from: Fields): void {
  for (const name of ["Namespace", "Partition", "PeerName"]) {
    const value = from.text(name) ?? "";
    if (value !== "" && value !== "default") throw bad(`${name}: a Consul Enterprise feature that Synod does not have`);
  }
}

/**
 * @param nameField the field with the service's name: `Name` in the agent's API, `Service` in the catalog's.
 * @throws {ConsulError} 400 for the first error.
 */
export function serviceOf(from: Fields, nameField: "Name" | "Service", defaults: RegistrationDefaults): NewService {
  const name = from.text(nameField) ?? "";
  if (name === "") throw from.missing(nameField, `Missing service name${from.wrapperHint("service", "services")}`);
  const service = serviceName(name);
  if (service === null) {
    const rule = `visible text of at most ${limits.services.serviceNameBytes} bytes that does not begin with a space or !`;
    throw bad(`Invalid service name ${JSON.stringify(name.slice(0, 80))}: ${rule}`);
  }
  const id = from.text("ID") ?? "";
  const instance = instanceName(id === "" ? name : id);
  if (instance === null)
    throw bad(
      `Invalid service ID ${JSON.stringify(id.slice(0, 80))}: visible text of at most ${limits.services.instanceNameBytes} bytes`,
    );
  refuseMesh(from);
  refuseDivisions(from);
  const region = regionOf(from);
  const record = recordOf(from, defaults, region ?? defaults.region);
  const single = from.object("Check");
  const sent = [
    ...(single !== undefined && isMeant(from.value("Check")) ? [single] : []),
    ...(from.objects("Checks") ?? []),
  ];
  const owner = { instance, name: `Service '${name}' check` };
  const checks = sent.map((one, at) => {
    one.ignore("ServiceID");
    return checkOf(
      one,
      { ...owner, id: ownCheck(instance, at + 1, sent.length), node: defaults.node },
      defaults.allowed,
      record.address,
    );
  });
  refuseDuplicates(checks);
  from.ignore("CreateIndex", "ModifyIndex", "Datacenter", "ContentHash", "Token");
  from.end();
  const spelling = name === service ? {} : { spelling: name };
  return {
    ref: { service, node: defaults.node, instance },
    record: { ...record, ...spelling },
    checks,
    namesRegion: region !== null,
  };
}

export function refuseDuplicates(checks: readonly NewCheck[]): void {
  const names = new Set<string>();
  for (const { definition } of checks) {
    if (names.has(definition.check)) throw bad(`the check ${JSON.stringify(definition.check)} appears twice`);
    names.add(definition.check);
  }
  if (checks.length > limits.services.checksPerInstance)
    throw bad(`at most ${limits.services.checksPerInstance} checks`);
}

/** Clients send 0 and 0 for weights that are not set. A `Warning` of 0 is kept only if `Passing` is not 0. */
function weightsOf(from: Fields | undefined): InstanceRecord["weights"] {
  const [passing = 0, warning = 1] = [from?.whole("Passing"), from?.whole("Warning")];
  from?.end();
  return passing === 0 ? { passing: 1, warning: warning === 0 ? 1 : warning } : { passing, warning };
}

function recordOf(from: Fields, defaults: RegistrationDefaults, region: RegionName): InstanceRecord {
  // The brackets are removed, because some clients write IPv6 addresses as in a URL.
  const address = (from.text("Address") ?? "").trim().replace(/^\[(.+)\]$/, "$1");
  const record = instanceRecord({
    address: address === "" ? defaults.address : address,
    port: from.whole("Port") ?? 0,
    protocol: "tcp",
    // Empty tags are dropped: clients that split an empty text into tags send one.
    tags: (from.texts("Tags") ?? []).filter((tag) => tag !== ""),
    meta: from.textMap("Meta") ?? {},
    weights: weightsOf(from.object("Weights")),
    region,
    ttlMs: null,
    checks: [],
    taggedAddresses: taggedAddresses(from),
    enableTagOverride: from.flag("EnableTagOverride") ?? false,
  });
  if (isRejected(record)) throw bad(`Invalid service: ${record.reason}`);
  return record;
}

/** `Locality.Region`, which newer clients may send, or null. An instance may run far from all regions of the deployment. */
function regionOf(from: Fields): RegionName | null {
  const locality = from.object("Locality");
  const named = locality?.text("Region") ?? "";
  locality?.ignore("Zone");
  locality?.end();
  if (named === "") return null;
  const region = named.toLowerCase();
  if (isLocationHint(region)) return regionName(region);
  throw bad(
    `Invalid Locality.Region ${JSON.stringify(named.slice(0, 80))}: the regions here are ${locationHints.join(", ")}`,
  );
}

/** The tagged addresses that were sent. `json-views.ts` adds those that equal the address itself. */
function taggedAddresses(from: Fields): InstanceRecord["taggedAddresses"] {
  const tagged = from.object("TaggedAddresses");
  const names = (from.entries("TaggedAddresses") ?? []).filter(([, one]) => isMeant(one)).map(([name]) => name);
  const pairs = names.map((name) => {
    const one = tagged?.object(name);
    const pair = [name, { address: one?.text("Address") ?? "", port: one?.whole("Port") ?? 0 }] as const;
    one?.end();
    return pair;
  });
  return Object.fromEntries(pairs);
}

/** The address of the client, or 127.0.0.1 if it is unknown. */
export function callerOf(headers: Headers): string {
  const from = headers.get("cf-connecting-ip") ?? "";
  return isIpv4(from) || isIpv6(from) ? from : "127.0.0.1";
}

// --- checks ---

/** The owner of a check, and defaults for the check's id and name. */
export interface CheckOwner {
  readonly node: NodeName;
  /** Null for a check of the node. */
  readonly instance: InstanceName | null;
  readonly id: CheckName | null;
  readonly name: string;
}

/**
 * A check in the form of the agent's API. The caller has read the fields that do not belong to the check.
 * @param address the address of the check's instance, or "".
 * @throws {ConsulError} 400 for the first error.
 */
export function checkOf(from: Fields, owner: CheckOwner, allowed: Allowed, address: string): NewCheck {
  refuseDivisions(from);
  from.ignore("OutputMaxSize", "TLSServerName", "Token", "ExposedPort", "ProxyGRPC", "ProxyHTTP");
  const status = statusOf(from);
  const output = from.text("Output") ?? "";
  const definition = checkFor({ ...commonOf(from, owner), ...kindOf(from, owner.node) }, allowed);
  if (isRejected(definition)) throw bad(`Invalid check: ${definition.reason}`);
  const awaiting = awaitingState(definition, allowed, owner.node, address);
  return { definition, state: awaiting ?? stateOf(status, output), isStated: false };
}

export function stateOf(status: CheckStatus, output: string): CheckState {
  const state = checkState({ status, output: truncated(output) });
  if (isRejected(state)) throw bad(state.reason);
  return state;
}

/** Truncates the output of a check as Consul does. */
export function truncated(output: string): string {
  if (output.length <= limits.services.checkOutputCharacters) return output;
  const kept = output.slice(0, limits.services.checkOutputCharacters - 64).toWellFormed();
  return `Captured ${kept.length} of ${output.length} characters\n...\n${kept}`;
}

function statusOf(from: Fields): CheckStatus {
  const text = from.text("Status") ?? "";
  const status = text === "" ? "critical" : checkStatuses.find((one) => one === text);
  if (status === undefined) throw bad("Status for checks must 'passing', 'warning', 'critical'");
  return status;
}

function commonOf(from: Fields, { node, id, name }: CheckOwner) {
  const own = ["CheckID", "ID"].map((field) => from.text(field) ?? "").find((one) => one !== "") ?? "";
  const called = from.text("Name") ?? "";
  const check = own === "" ? (id ?? called) : own;
  if (checkName(check) === null) {
    throw bad(
      `Invalid check ID ${JSON.stringify(check.slice(0, 80))}: visible text of at most ${limits.services.checkNameBytes} bytes`,
    );
  }
  if (isMaintenanceName(check))
    throw bad(`Invalid check ID ${JSON.stringify(check.slice(0, 80))}: reserved for maintenance`);
  if (check === aliveCheck && sameNode(node, agentNode))
    throw bad(`Invalid check ID ${JSON.stringify(check)}: reserved`);
  const after = from.duration("DeregisterCriticalServiceAfter") ?? 0n;
  if (after < 0n) throw bad("Invalid check: DeregisterCriticalServiceAfter must not be negative");
  return {
    check,
    name: called === "" ? name : called,
    notes: from.text("Notes") ?? "",
    // A value below a second is usually a number without a unit. It is raised to Consul's minimum of one minute.
    deregisterAfterMs: after === 0n ? null : millisecondsOf(after) < 1000 ? 60_000 : millisecondsOf(after),
  };
}

// --- checks of the catalog ---

/**
 * A check in the form of the catalog's API. Its status changes only when it is registered again.
 * @returns the check and, by `ServiceID`, its instance; null for a check of the node.
 */
export function catalogCheckOf(
  from: Fields,
  node: NodeName,
): { readonly instance: InstanceName | null; readonly check: NewCheck } {
  const own = from.text("ServiceID") ?? "";
  const instance = own === "" ? null : instanceName(own);
  if (own !== "" && instance === null) throw bad(`Invalid ServiceID ${JSON.stringify(own.slice(0, 80))}`);
  const of = from.text("Node") ?? "";
  if (of !== "" && of.toLowerCase() !== node.toLowerCase()) {
    throw bad(`check node ${JSON.stringify(of.slice(0, 80))} does not match node ${JSON.stringify(node)}`);
  }
  refuseDivisions(from);
  const status = statusOf(from);
  const common = commonOf(from, { node, instance, id: null, name: "" });
  const definition = checkDefinition({ kind: "plain", ...common });
  if (isRejected(definition)) throw bad(`Invalid check: ${definition.reason}`);
  const state = stateOf(status, from.text("Output") ?? "");
  // Fields for Consul's external monitors, which Synod does not have.
  from.ignore("ServiceName", "ServiceTags", "Type", "Definition", "Interval", "Timeout", "ExposedPort");
  from.ignore("CreateIndex", "ModifyIndex");
  from.end();
  return { instance, check: { definition, state, isStated: true } };
}

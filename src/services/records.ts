/**
 * Validation and stored form of instances and nodes. Equal records have equal bytes, because a renewal is distinguished
 * from a change by comparing bytes.
 *
 * One record holds an instance and its checks, because they must change and end together (SPEC S8). Results have their
 * own keys. Otherwise each result would rewrite the outputs of all checks, and a `ttl` check could not have its own
 * lease.
 */
import { regionName } from "../support/brand.ts";
import { textOf, utf8 } from "../support/bytes.ts";
import { limits } from "../support/limits.ts";
import { parseJson } from "../support/json/json-shape.ts";
import { locationHints } from "../support/names/location-hints.ts";
import { checkDefinition, checkState, storedDefinition } from "./checks/checks.ts";
import { agentNode, isPrintable, nodeName, nodeNameRule, serviceName } from "./keys.ts";
import type { CheckDefinition, CheckState, InstanceRecord, NodeCheck, NodeRecord } from "./model.ts";
import { sortedByName, isList, isPlainRecord, isRejected, isText, isWhole, rejected, textPairs } from "./validation.ts";
import type { Rejected } from "./validation.ts";

/** A record whose fields have not been validated. */
export type Unvalidated<Record> = { readonly [Part in keyof Record]: unknown };

const ttlMsMin = limits.services.ttlSecondsMin * 1000;
const ttlMsMax = limits.services.ttlSecondsMax * 1000;

/** @returns a valid record, or the reason for its rejection. The order of names in the input does not matter. */
export function instanceRecord(input: Unvalidated<InstanceRecord>): InstanceRecord | Rejected {
  const { address, port, protocol, tags, weights, ttlMs, region, enableTagOverride, spelling, owner } = input;
  if (!isAddressText(address)) return rejected(`address must be ${addressRule}`);
  if (!isWhole(port, 0, 65_535)) return rejected("port must be a whole number from 0 to 65535");
  if (protocol !== "tcp" && protocol !== "udp") return rejected("protocol must be tcp or udp");
  if (!isTags(tags)) {
    return rejected(
      `tags must be at most ${limits.services.storedTags} texts of 1 to ${limits.services.storedTagCharacters} characters`,
    );
  }
  const pairs = metaPairs(input.meta);
  if (pairs === null) return rejected(metaRule);
  if (!isWeights(weights)) {
    return rejected(`weights must be {"passing","warning"}: whole numbers from 0 to ${limits.services.instanceWeight}`);
  }
  if (ttlMs !== null && !isWhole(ttlMs, ttlMsMin, ttlMsMax)) {
    return rejected(`ttl must be from ${limits.services.ttlSecondsMin} to ${limits.services.ttlSecondsMax} seconds`);
  }
  if (typeof region !== "string" || region.length > 32 || !/^[a-z]+(-[a-z]+)?$/.test(region))
    return rejected(`region is not a region's name: choose from ${locationHints.join(", ")}`);
  const checks = checksIn(input.checks, ttlMs);
  if (!isList(checks)) return checks;
  const tagged = taggedIn(input.taggedAddresses);
  if (tagged === null) return rejected("taggedAddresses must be a few addresses with ports, under short names");
  if (typeof enableTagOverride !== "boolean") return rejected("enableTagOverride must be true or false");
  if (spelling !== undefined && (typeof spelling !== "string" || serviceName(spelling) === null)) {
    return rejected("spelling must be a service's name");
  }
  if (owner !== undefined && !isAddressText(owner)) return rejected(`owner must be ${addressRule}`);
  return {
    address,
    port,
    protocol,
    tags,
    meta: Object.fromEntries(pairs),
    weights: { passing: weights.passing, warning: weights.warning },
    region: regionName(region),
    ttlMs,
    checks,
    taggedAddresses: Object.fromEntries(tagged),
    enableTagOverride,
    ...(spelling === undefined ? {} : { spelling }),
    ...(owner === undefined ? {} : { owner }),
  };
}

const metaRule =
  `meta must be at most ${limits.services.metaEntries} texts under names. A name has 1 to ` +
  `${limits.services.metaKeyCharacters} characters, and a text at most ${limits.services.metaValueCharacters}`;

const metaPairs = (meta: unknown) =>
  textPairs(meta, limits.services.metaEntries, limits.services.metaKeyCharacters, limits.services.metaValueCharacters);

function checksIn(input: unknown, ttlMs: number | null): readonly CheckDefinition[] | Rejected {
  if (!isList(input) || input.length > limits.services.checksPerInstance) {
    return rejected(`checks must be at most ${limits.services.checksPerInstance}`);
  }
  const checks: CheckDefinition[] = [];
  for (const one of input) {
    const check = checkDefinition(one);
    if (isRejected(check)) return check;
    if (checks.some((other) => other.check === check.check)) return rejected(`the check ${check.check} appears twice`);
    if (check.kind === "ttl" && check.deregisterAfterMs !== null && ttlMs !== null) {
      return rejected(
        `the ttl check ${check.check} cannot have deregisterAfter, because the instance has a ttl of its own. ` +
          "Leave out deregisterAfter: Synod removes the instance when the instance's ttl expires. " +
          "The library's register() always gives the instance a ttl",
      );
    }
    checks.push(check);
  }
  return checks;
}

function taggedIn(
  value: unknown,
): readonly (readonly [string, { readonly address: string; readonly port: number }])[] | null {
  if (!isPlainRecord(value)) return null;
  const pairs: (readonly [string, { readonly address: string; readonly port: number }])[] = [];
  for (const [name, one] of Object.entries(value)) {
    if (!isText(name, limits.services.metaKeyCharacters) || !isPlainRecord(one)) return null;
    const { address, port } = one;
    if (!isAddressText(address) || !isWhole(port, 0, 65_535) || Object.keys(one).length !== 2) return null;
    pairs.push([name, { address, port }]);
  }
  return pairs.length > limits.services.taggedAddresses ? null : sortedByName(pairs);
}

const isTags = (value: unknown): value is readonly string[] =>
  isList(value) &&
  value.length <= limits.services.storedTags &&
  value.every((tag) => isText(tag, limits.services.storedTagCharacters));

/**
 * Accepts any printable text, because Consul's clients also register URLs and `host:port` as addresses. Code that needs
 * an IP address or a host name must test for it.
 */
const isAddressText = (value: unknown): value is string =>
  typeof value === "string" && (value === "" || isPrintable(value, limits.services.addressBytes));

const addressRule = `visible text of at most ${limits.services.addressBytes} bytes`;

const isWeights = (value: unknown): value is InstanceRecord["weights"] =>
  isPlainRecord(value) &&
  Object.keys(value).length === 2 &&
  ["passing", "warning"].every((of) => isWhole(value[of], 0, limits.services.instanceWeight));

/** @returns a valid record, or the reason for its rejection. */
export function nodeRecord(input: Unvalidated<NodeRecord>): NodeRecord | Rejected {
  const { id, address } = input;
  const name = typeof input.name === "string" ? nodeName(input.name) : null;
  if (name === null) return rejected(`a node's name must be ${nodeNameRule}`);
  if (typeof id !== "string" || !/^([0-9a-f]{8}-([0-9a-f]{4}-){3}[0-9a-f]{12})?$/i.test(id)) {
    return rejected("a node's id must be a UUID, or empty");
  }
  if (address === "" || !isAddressText(address)) return rejected(`a node's address must be ${addressRule}`);
  const tagged = textPairs(
    input.taggedAddresses,
    limits.services.taggedAddresses,
    limits.services.metaKeyCharacters,
    limits.services.addressBytes,
  );
  if (tagged?.every(([, one]) => isAddressText(one)) !== true) {
    return rejected("a node's taggedAddresses must be a few addresses under short names");
  }
  const meta = metaPairs(input.meta);
  if (meta === null) return rejected(metaRule);
  return { name, id, address, taggedAddresses: Object.fromEntries(tagged), meta: Object.fromEntries(meta) };
}

/** The record of the default node, which exists without being registered. Its instances have their own addresses. */
export const agentRecord: NodeRecord = {
  name: agentNode,
  id: "",
  address: "127.0.0.1",
  taggedAddresses: {},
  meta: {},
};

const json = (value: object): Uint8Array => utf8(JSON.stringify(value));

/** Parses stored JSON. @returns null unless it has exactly the fields `names`. */
function fieldsIn<Name extends string>(
  bytes: Uint8Array,
  names: readonly Name[],
): Readonly<Record<Name, unknown>> | null {
  const value = parseJson(textOf(bytes) ?? "");
  return hasExactly(value, names) ? value : null;
}

const hasExactly = <Name extends string>(
  value: unknown,
  names: readonly Name[],
): value is Readonly<Record<Name, unknown>> =>
  isPlainRecord(value) &&
  Object.keys(value).length === names.length &&
  names.every((name) => Object.hasOwn(value, name));

const instanceParts = [
  "address",
  "port",
  "protocol",
  "tags",
  "meta",
  "weights",
  "region",
  "ttlMs",
  "checks",
  "taggedAddresses",
  "enableTagOverride",
] as const satisfies readonly (keyof InstanceRecord)[];
/** Fields that are stored only if they have a value. */
const optionalParts = ["spelling", "storesExpiry"] as const;

/** A stored record has no field for the owner, but a tagged address with this name. */
const ownerTag = "synod:owner";

/** An instance as it is stored. */
export interface StoredRecord {
  readonly record: InstanceRecord;
  /**
   * True if a ttl check that expires leaves a stored state, so a check without a state has not reported yet. False if
   * an expiry deletes the state. `checks/stored-states.ts` compares the two forms.
   */
  readonly storesExpiry: boolean;
}

export function encodeInstance(record: InstanceRecord, storesExpiry = false): Uint8Array {
  const { address, port, protocol, tags, meta, weights, region, ttlMs, checks, enableTagOverride } = record;
  const owner = record.owner === undefined ? {} : { [ownerTag]: { address: record.owner, port: 0 } };
  const taggedAddresses = sortedByName(Object.entries({ ...record.taggedAddresses, ...owner })).map(
    ([name, one]) => [name, { address: one.address, port: one.port }] as const,
  );
  return json({
    address,
    port,
    protocol,
    tags,
    meta: Object.fromEntries(sortedByName(Object.entries(meta))),
    weights: { passing: weights.passing, warning: weights.warning },
    region,
    ttlMs,
    checks: checks.map(storedDefinition),
    taggedAddresses: Object.fromEntries(taggedAddresses),
    enableTagOverride,
    ...(record.spelling === undefined ? {} : { spelling: record.spelling }),
    ...(storesExpiry ? { storesExpiry } : {}),
  });
}

/** @returns null when `bytes` were not written by `encodeInstance`. */
export function decodeStored(bytes: Uint8Array): StoredRecord | null {
  const value = parseJson(textOf(bytes) ?? "");
  const present = optionalParts.filter((name) => isPlainRecord(value) && Object.hasOwn(value, name));
  if (!hasExactly(value, [...instanceParts, ...present])) return null;
  const storesExpiry = present.includes("storesExpiry");
  const record = instanceRecord(value);
  return isRejected(record) ? null : { record: withOwner(record), storesExpiry };
}

function withOwner(stored: InstanceRecord): InstanceRecord {
  const { [ownerTag]: owner, ...taggedAddresses } = stored.taggedAddresses;
  return owner === undefined ? stored : { ...stored, taggedAddresses, owner: owner.address };
}

export const decodeInstance = (bytes: Uint8Array): InstanceRecord | null => decodeStored(bytes)?.record ?? null;

const nodeParts = ["name", "id", "address", "taggedAddresses", "meta"] as const satisfies readonly (keyof NodeRecord)[];

export function encodeNode({ name, id, address, taggedAddresses, meta }: NodeRecord): Uint8Array {
  const [tagged, pairs] = [taggedAddresses, meta].map((one) => Object.fromEntries(sortedByName(Object.entries(one))));
  return json({ name, id, address, taggedAddresses: tagged, meta: pairs });
}

export function decodeNode(bytes: Uint8Array): NodeRecord | null {
  const parts = fieldsIn(bytes, nodeParts);
  const record = parts === null ? null : nodeRecord(parts);
  return record === null || isRejected(record) ? null : record;
}

export const encodeState = ({ status, output }: CheckState): Uint8Array => json({ status, output });

export function decodeState(bytes: Uint8Array): CheckState | null {
  const state = checkState(parseJson(textOf(bytes) ?? ""));
  return isRejected(state) ? null : state;
}

export const encodeNodeCheck = ({ definition, state }: NodeCheck): Uint8Array =>
  json({ definition: storedDefinition(definition), state: { status: state.status, output: state.output } });

export function decodeNodeCheck(bytes: Uint8Array): NodeCheck | null {
  const parts = fieldsIn(bytes, ["definition", "state"]);
  if (parts === null) return null;
  const [definition, state] = [checkDefinition(parts.definition), checkState(parts.state)];
  return isRejected(definition) || isRejected(state) ? null : { definition, state };
}

/**
 * Encodes and validates lookups of services and their results, for the messages between a gateway and a replica.
 * Upholds W1 and S25.
 *
 * Each kind of value has a schema, which validates and decodes it, and a `pack` function, which encodes it. A result
 * can have thousands of instances, so these are tuples without field names, and their records stay as stored.
 *
 * Most instances are the same from one lookup to the next. So the replica keeps recent encodings (`packInstanceOnce`),
 * and the gateway keeps recent decodings (`instanceDecodedOnce`).
 */
import * as v from "valibot";
import { textOf, utf8 } from "../support/bytes.ts";
import { limits } from "../support/limits.ts";
import { isolateBudget } from "../support/memory/memory-budget.ts";
import { onceForEach } from "../support/memory/once-for-each.ts";
import { checkDefinition, checkStatuses, storedDefinition } from "../services/checks/checks.ts";
import { checkName, instanceName, isServicePrefix, nodeName, serviceName } from "../services/keys.ts";
import type { LocatedCheck, CheckView, InstanceView, Lookup, NodeView } from "../services/model.ts";
import { decodeInstance, decodeNode, encodeInstance, encodeNode } from "../services/records.ts";
import { sizeOf } from "../services/selection.ts";
import type { ServiceQuery, ServiceQueryResult } from "../replica/messages.ts";
import { packRange, readRange } from "../store/engine/transactions/transaction-codec.ts";
import { byteStringSchema, pageLimit, readBy, regionNameSchema, revisionSchema, text, whole } from "./envelope.ts";
import { unchanged, type ObjectCodecTable } from "./object-codec.ts";

const textBy =
  <T>(read: (text: string) => T | null) =>
  (value: unknown): T | null =>
    typeof value === "string" ? read(value) : null;

const service = readBy(textBy(serviceName), "a service's name");
const instanceNamed = readBy(textBy(instanceName), "an instance's name");
const node = readBy(textBy(nodeName), "a node's name");
const check = readBy(textBy(checkName), "a check's name");

const tag = text(limits.services.storedTagCharacters);
const tags = v.pipe(v.array(tag), v.maxLength(limits.services.tags));
const storedTags = v.pipe(v.array(tag), v.maxLength(limits.services.storedTags));
const regions = v.pipe(v.array(regionNameSchema), v.maxLength(limits.services.tags));
const status = v.picklist(checkStatuses);
const seed = v.pipe(whole, v.maxValue(Number.MAX_SAFE_INTEGER));
/** An instance's metadata, sent as pairs, because some names have a meaning in JavaScript objects (`__proto__`). */
const pairs = v.pipe(
  v.array(v.strictTuple([text(limits.services.metaKeyCharacters), text(limits.services.metaValueCharacters)])),
  v.maxLength(limits.services.metaEntries),
  v.transform((list) => Object.fromEntries(list)),
);

const near = v.pipe(
  v.strictObject({ type: v.literal("near"), regions, seed: v.nullable(seed) }),
  v.transform(({ seed: drawn, ...rest }) => ({ ...rest, ...(drawn === null ? {} : { seed: drawn }) })),
);

const lookup = v.strictObject({
  service,
  health: v.picklist(["passing", "healthy", "any"]),
  tags,
  notTags: tags,
  meta: pairs,
  regions,
  failover: regions,
  order: v.union([
    v.strictObject({ type: v.literal("name") }),
    near,
    v.strictObject({ type: v.literal("weighted"), seed }),
    v.strictObject({ type: v.literal("round-robin"), seed }),
  ]),
  limit: pageLimit,
  after: v.nullable(v.strictObject({ node, instance: instanceNamed })),
});

const packLookup = ({ meta, order, after, ...rest }: Lookup): object => ({
  ...rest,
  meta: Object.entries(meta),
  order: order.type === "near" ? { ...order, seed: order.seed ?? null } : order,
  after: after === null ? null : { node: after.node, instance: after.instance },
});

export const serviceQueryCodecs: ObjectCodecTable<ServiceQuery> = {
  instances: {
    schema: v.strictObject({ type: v.literal("instances"), lookup }),
    pack: (query) => ({ ...query, lookup: packLookup(query.lookup) }),
  },
  services: {
    schema: v.pipe(
      v.strictObject({
        type: v.literal("services"),
        after: v.nullable(service),
        limit: pageLimit,
        prefix: v.nullable(v.pipe(text(limits.services.serviceNameBytes), v.check(isServicePrefix, "not a prefix"))),
        counts: v.exactOptional(v.literal(true)),
        withoutMaintenance: v.exactOptional(v.literal(true)),
      }),
      v.transform(({ prefix, ...rest }) => ({ ...rest, ...(prefix === null ? {} : { prefix }) })),
    ),
    pack: (query) => ({ ...query, prefix: query.prefix ?? null }),
  },
  nodes: {
    schema: v.strictObject({ type: v.literal("nodes"), after: v.nullable(node), limit: pageLimit }),
    pack: unchanged,
  },
  node: {
    schema: v.pipe(
      v.strictObject({ type: v.literal("node"), node, after: v.nullable(instanceNamed) }),
      v.transform(({ after, ...rest }) => ({ ...rest, ...(after === null ? {} : { after }) })),
    ),
    pack: (query) => ({ ...query, after: query.after ?? null }),
  },
  checks: {
    schema: v.strictObject({
      type: v.literal("checks"),
      status: v.nullable(status),
      region: v.nullable(regionNameSchema),
      activeOnly: v.boolean(),
      limit: pageLimit,
      after: v.nullable(byteStringSchema),
    }),
    pack: unchanged,
  },
  instance: {
    schema: v.strictObject({ type: v.literal("instance"), node, instance: instanceNamed }),
    pack: unchanged,
  },
  check: {
    schema: v.strictObject({ type: v.literal("check"), node, check }),
    pack: unchanged,
  },
};

const definition = readBy((value) => {
  const read = checkDefinition(value);
  return "type" in read ? null : read;
}, "a check");

const checkView = v.pipe(
  v.strictTuple([definition, status, text(limits.services.checkOutputCharacters), revisionSchema, revisionSchema]),
  v.transform(([of, decoded, output, createRevision, modRevision]): CheckView => ({
    definition: of,
    status: decoded,
    output,
    createRevision,
    modRevision,
  })),
);
const packCheck = (one: CheckView) => [
  storedDefinition(one.definition),
  one.status,
  one.output,
  one.createRevision,
  one.modRevision,
];

const record = readBy((value) => (typeof value === "string" ? decodeInstance(utf8(value)) : null), "an instance");
const checks = v.pipe(v.array(checkView), v.maxLength(limits.services.checksPerInstance + 1));

const instance = v.pipe(
  v.strictTuple([
    service,
    node,
    instanceNamed,
    record,
    status,
    v.boolean(),
    checks,
    v.array(checkView),
    text(limits.services.addressBytes),
    revisionSchema,
    revisionSchema,
  ]),
  v.transform(
    ([of, on, id, decoded, health, suspect, states, nodeStates, nodeAddress, created, changed]): InstanceView => ({
      service: of,
      node: on,
      instance: id,
      ...decoded,
      status: health,
      suspect,
      states,
      nodeStates,
      nodeAddress,
      createRevision: created,
      modRevision: changed,
    }),
  ),
);
const packInstance = (one: InstanceView) => [
  one.service,
  one.node,
  one.instance,
  textOf(encodeInstance(one)),
  one.status,
  one.suspect,
  one.states.map(packCheck),
  one.nodeStates.map(packCheck),
  one.nodeAddress,
  one.createRevision,
  one.modRevision,
];

/**
 * A replica returns the same object for an instance until it changes, so the encoding can be kept with that object. The
 * replica may cache very many instances, so `maxWeight` limits the encodings to the size of two answers.
 */
const packInstanceOnce = onceForEach(packInstance, { maxWeight: 2 * limits.services.lookupBytes, weightOf: sizeOf });

/**
 * The instances of recent lookups. The key is an instance's whole encoding, so an entry cannot be stale.
 * The memory is estimated as 3 * 2 bytes for each character: a gateway keeps three copies (as received, decoded, and as
 * the JSON of its response), with up to two bytes a character.
 */
const decodedInstances = isolateBudget.createCache<InstanceView>(Infinity, limits.services.lookupBytes, 3 * 2);

/** Returns the same object for the same encoding, so that the gateway can also reuse the JSON that it made of it. */
const instanceDecodedOnce = readBy((packed): InstanceView | null => {
  const encoding = encodingOf(packed);
  if (encoding === null) return null;
  const known = decodedInstances.get(encoding);
  if (known !== null) return known;
  const parsed = v.safeParse(instance, packed, { abortEarly: true });
  if (!parsed.success) return null;
  decodedInstances.set(encoding, parsed.output, encoding.length);
  return parsed.output;
}, "an instance");

/** Null if the value is nested so deeply that the stack overflows. */
function encodingOf(packed: unknown): string | null {
  try {
    return JSON.stringify(packed);
  } catch {
    return null;
  }
}

const nodeRecord = readBy((value) => (typeof value === "string" ? decodeNode(utf8(value)) : null), "a node");
const nodeView = v.pipe(
  v.strictTuple([nodeRecord, revisionSchema, revisionSchema]),
  v.transform(([decoded, createRevision, modRevision]): NodeView => ({ ...decoded, createRevision, modRevision })),
);
const packNode = (one: NodeView) => [textOf(encodeNode(one)), one.createRevision, one.modRevision];

const locatedCheck = v.pipe(
  v.strictTuple([
    node,
    v.nullable(service),
    v.nullable(instanceNamed),
    v.nullable(regionNameSchema),
    storedTags,
    checkView,
  ]),
  v.transform(([on, of, id, region, own, view]): LocatedCheck => ({
    node: on,
    service: of,
    instance: id,
    region,
    tags: own,
    view,
  })),
);
const packLocatedCheck = (one: LocatedCheck) => [
  one.node,
  one.service,
  one.instance,
  one.region,
  one.tags,
  packCheck(one.view),
];

/** What each result has, so that a client can wait for a change: the keys that it depends on, and their last change. */
const basis = {
  index: revisionSchema,
  ranges: v.pipe(v.array(readBy(readRange, "a range")), v.maxLength(limits.services.lookupRanges + 8)),
};
const more = v.boolean();
const nodes = v.array(nodeView);

const packBasis = (result: ServiceQueryResult): object => ({ ...result, ranges: result.ranges.map(packRange) });

export const serviceResultCodecs: ObjectCodecTable<ServiceQueryResult> = {
  instances: {
    schema: v.strictObject({
      type: v.literal("instances"),
      instances: v.array(instanceDecodedOnce),
      nodes,
      more,
      ...basis,
    }),
    pack: (result) => ({
      ...packBasis(result),
      instances: result.instances.map(packInstanceOnce),
      nodes: result.nodes.map(packNode),
    }),
  },
  services: {
    schema: v.strictObject({
      type: v.literal("services"),
      services: v.array(
        v.strictObject({
          name: service,
          instances: whole,
          tags: v.array(tag),
          spelling: v.exactOptional(text(limits.services.serviceNameBytes)),
          health: v.exactOptional(v.strictObject({ passing: whole, warning: whole, critical: whole })),
        }),
      ),
      more,
      ...basis,
    }),
    pack: packBasis,
  },
  nodes: {
    schema: v.strictObject({ type: v.literal("nodes"), nodes, more, ...basis }),
    pack: (result) => ({ ...packBasis(result), nodes: result.nodes.map(packNode) }),
  },
  node: {
    schema: v.strictObject({
      type: v.literal("node"),
      node: v.nullable(nodeView),
      instances: v.array(instance),
      checks: v.array(checkView),
      more,
      ...basis,
    }),
    pack: (result) => ({
      ...packBasis(result),
      node: result.node === null ? null : packNode(result.node),
      instances: result.instances.map(packInstance),
      checks: result.checks.map(packCheck),
    }),
  },
  checks: {
    schema: v.strictObject({
      type: v.literal("checks"),
      checks: v.array(locatedCheck),
      next: v.nullable(byteStringSchema),
      ...basis,
    }),
    pack: (result) => ({ ...packBasis(result), checks: result.checks.map(packLocatedCheck) }),
  },
  instance: {
    schema: v.strictObject({ type: v.literal("instance"), instance: v.nullable(instance), nodes, ...basis }),
    pack: (result) => ({
      ...packBasis(result),
      instance: result.instance === null ? null : packInstance(result.instance),
      nodes: result.nodes.map(packNode),
    }),
  },
  check: {
    schema: v.strictObject({
      type: v.literal("check"),
      check: v.nullable(locatedCheck),
      instance: v.nullable(instance),
      ...basis,
    }),
    pack: (result) => ({
      ...packBasis(result),
      check: result.check === null ? null : packLocatedCheck(result.check),
      instance: result.instance === null ? null : packInstance(result.instance),
    }),
  },
};

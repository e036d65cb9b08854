/**
 * Every query, with its encoding, the log semantics (version of the commands) that introduced it, and whether gateways
 * coalesce it. A gateway sends a query only to a replica that has reported these semantics (SPEC L10).
 */
import * as v from "valibot";
import type { Query } from "../replica/messages.ts";
import { logSemantics } from "../store/shared/semantics.ts";
import { fromStart, semanticsIn, type OfType, type Versions } from "../store/shared/variants.ts";
import { isQueueName } from "../store/jobs/storage/keys.ts";
import { jobLists } from "../store/jobs/listing.ts";
import {
  packRange,
  packRangeQuery,
  packTransaction,
  readRange,
  readRangeQuery,
  readTransaction,
} from "../store/engine/transactions/transaction-codec.ts";
import { limits } from "../support/limits.ts";
import { byteStringSchema, leaseSchema, pageLimit, readBy, revisionSchema, text, whole } from "./envelope.ts";
import { objectCodecOf, unchanged, type ObjectCodec } from "./object-codec.ts";
import { serviceQueryCodecs as services } from "./services-codec.ts";

interface QueryKind<Value> extends ObjectCodec<Value>, Versions<Value> {
  /** True if a gateway may send the query in one call with other clients' reads. The result must then be short. */
  readonly coalesces: boolean;
}

/**
 * The version that introduced each required field of a query. Optional fields are left out, so the compiler demands an
 * explicit version when someone adds one.
 */
type RequiredFields<Value> = { readonly [Name in keyof Value as undefined extends Value[Name] ? never : Name]: number };

/** Builds the schema and the versions of a query that is plain JSON from one list of its fields. */
function plainQuery<const Type extends string, const Entries extends v.ObjectEntries>(
  type: Type,
  since: number,
  entries: Entries,
) {
  const schema = v.strictObject({ type: v.literal(type), ...entries });
  const fields = Object.fromEntries(Object.keys(entries).map((name) => [name, fromStart]));
  return { since, fields: fields as RequiredFields<v.InferOutput<typeof schema>>, schema, pack: unchanged };
}

const { original, jobsAndAtomic, administration, jobRulesOf040, rulesOf0150 } = logSemantics;

/** The beginning of a service's name in DNS. Replicas with earlier semantics refuse any other prefix as malformed. */
const dnsPrefix = /^([a-z0-9_][a-z0-9_-]{0,62})?$/;

const limitName = text(limits.rateLimits.nameBytes);

const page = {
  prefix: byteStringSchema,
  from: v.nullable(byteStringSchema),
  limit: pageLimit,
  revision: v.nullable(revisionSchema),
};

export const queryTable: { readonly [Type in Query["type"]]: QueryKind<OfType<Query, Type>> } = {
  get: { ...plainQuery("get", original, { key: byteStringSchema }), coalesces: true },
  list: {
    ...plainQuery("list", original, {
      prefix: byteStringSchema,
      after: v.nullable(byteStringSchema),
      limit: pageLimit,
      revision: v.nullable(revisionSchema),
    }),
    coalesces: false,
  },
  outline: {
    ...plainQuery("outline", administration, {
      ...page,
      separator: v.nullable(byteStringSchema),
      keysOnly: v.boolean(),
    }),
    coalesces: false,
  },
  "wait-lists": { ...plainQuery("wait-lists", administration, page), coalesces: false },
  range: {
    since: original,
    fields: { range: fromStart, place: fromStart, inParts: fromStart },
    schema: v.strictObject({
      type: v.literal("range"),
      range: readBy(readRangeQuery, "a range"),
      place: v.strictObject({ after: v.nullable(byteStringSchema), skip: whole }),
    }),
    // `inParts` is left out. `withReadHints` puts it in the envelope.
    pack: ({ type, range, place }) => ({ type, range: packRangeQuery(range), place }),
    coalesces: false,
  },
  transaction: {
    since: original,
    fields: { transaction: fromStart },
    schema: v.strictObject({ type: v.literal("transaction"), transaction: readBy(readTransaction, "a transaction") }),
    pack: (query) => ({ ...query, transaction: packTransaction(query.transaction) }),
    coalesces: false,
  },
  lease: {
    ...plainQuery("lease", original, { lease: leaseSchema, keys: v.pipe(whole, v.maxValue(limits.store.deletedKeys)) }),
    coalesces: false,
  },
  leases: { ...plainQuery("leases", original, { after: text(4096), limit: pageLimit }), coalesces: false },
  "last-changes": {
    since: original,
    fields: { ranges: fromStart },
    schema: v.strictObject({
      type: v.literal("last-changes"),
      ranges: v.pipe(v.array(readBy(readRange, "a range")), v.maxLength(limits.requests.pageKeys)),
    }),
    pack: (query) => ({ ...query, ranges: query.ranges.map(packRange) }),
    coalesces: false,
  },
  "revision-times": {
    ...plainQuery("revision-times", logSemantics.jobRulesOf040, {
      revisions: v.pipe(v.array(revisionSchema), v.maxLength(limits.watches.watchEvents), v.readonly()),
    }),
    coalesces: false,
  },
  "entry-times": {
    ...plainQuery("entry-times", logSemantics.jobRulesOf040, {
      keys: v.pipe(v.array(byteStringSchema), v.maxLength(limits.store.waitListEntries), v.readonly()),
    }),
    coalesces: false,
  },
  jobs: {
    ...plainQuery("jobs", jobsAndAtomic, {
      newest: v.exactOptional(v.literal(true)),
      queue: readBy((value) => (isQueueName(value) ? value : null), "a queue's name"),
      which: v.picklist(jobLists),
      after: v.nullable(text(4096)),
      limit: pageLimit,
    }),
    fields: { queue: fromStart, which: fromStart, after: fromStart, limit: fromStart, newest: jobRulesOf040 },
    coalesces: false,
  },
  "named-jobs": {
    ...plainQuery("named-jobs", jobsAndAtomic, {
      queue: text(limits.jobs.queueNameCharacters),
      names: v.pipe(v.array(text(20)), v.maxLength(limits.jobs.claimedJobs)),
    }),
    coalesces: false,
  },
  claimable: {
    ...plainQuery("claimable", jobsAndAtomic, { queue: text(limits.jobs.queueNameCharacters) }),
    coalesces: true,
  },
  waits: {
    ...plainQuery("waits", jobRulesOf040, {
      of: v.picklist(["queue", "jobs", "runs"]),
      owner: text(limits.jobs.queueNameCharacters),
      names: v.pipe(v.array(text(20)), v.maxLength(limits.requests.pageKeys)),
    }),
    coalesces: false,
  },
  backup: {
    ...plainQuery("backup", administration, { id: text(64), cursor: v.nullable(text(8192)) }),
    coalesces: false,
  },
  position: { ...plainQuery("position", administration, {}), coalesces: false },
  "rate-limit": { ...plainQuery("rate-limit", logSemantics.jobRulesOf040, { name: limitName }), coalesces: true },
  "rate-limits": {
    ...plainQuery("rate-limits", logSemantics.jobRulesOf040, {
      prefix: limitName,
      after: v.nullable(limitName),
      limit: pageLimit,
    }),
    coalesces: false,
  },
  instances: { since: original, fields: { lookup: fromStart }, ...services.instances, coalesces: false },
  services: {
    since: original,
    fields: {
      after: fromStart,
      limit: fromStart,
      prefix: (prefix = "") => (dnsPrefix.test(prefix) ? fromStart : rulesOf0150),
      counts: administration,
      withoutMaintenance: jobRulesOf040,
    },
    ...services.services,
    coalesces: false,
  },
  nodes: { since: original, fields: { after: fromStart, limit: fromStart }, ...services.nodes, coalesces: false },
  node: { since: original, fields: { node: fromStart, after: fromStart }, ...services.node, coalesces: false },
  checks: {
    since: original,
    fields: { status: fromStart, region: fromStart, activeOnly: fromStart, limit: fromStart, after: fromStart },
    ...services.checks,
    coalesces: false,
  },
  instance: {
    since: original,
    fields: { node: fromStart, instance: fromStart },
    ...services.instance,
    coalesces: false,
  },
  check: { since: original, fields: { node: fromStart, check: fromStart }, ...services.check, coalesces: false },
};

export const queryCodec = objectCodecOf<Query>(queryTable);

export const semanticsOfQuery = (query: Query): number => semanticsIn<Query>(queryTable, query);

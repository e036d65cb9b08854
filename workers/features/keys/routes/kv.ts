/** One key and its value: `/kv/{key}`, with entity tags, conditional requests and raw bodies. */
import type { LeaseId, Revision } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import type { Entry } from "../../../../src/store/shared/entry.ts";
import { allOf, rangeStart } from "../../../../src/store/engine/keys/ranges.ts";
import { bytesBody } from "../../../http/bodies/bodies.ts";
import { fields, named } from "../../../http/bodies/schemas.ts";
import { answerWith, jsonResponse } from "../../../http/responses/responses.ts";
import { describeCondition, isKnown, knownTags, tagOf, writeCondition } from "../../../http/conditions.ts";
import { deletionFields, putFields, deletionToJson, putToJson } from "../entries.ts";
import { aboutExpires, aboutKeepTtl, aboutTtl, describeExpiry, expiresNote, faultOfExpires, ttlOf } from "../ttl.ts";
import type { KeyExpiry } from "../ttl.ts";
import type { Query } from "../../../http/routing/query.ts";
import { keyIn, leaseIdOf, type NamedKey } from "../../../http/routing/names.ts";
import {
  flagParameter,
  invalidQuery,
  parsedParameter,
  secondsParameter,
  textParameter,
  wholeParameter,
} from "../../../http/routing/parameters.ts";
import { also, needs } from "../../../http/routing/permissions.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { read } from "../../../replica-client/reads.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import {
  moveCodes,
  readResponseHeaders,
  readCodes,
  writeResponseHeaders,
  writeCodes,
  writeHeaders,
} from "../../../replica-client/route-parts.ts";
import type { RequestContext } from "../../../context.ts";
import { write } from "../../../replica-client/writes.ts";
import { asOf, revisionIn, revisionParameter } from "./past-revisions.ts";
import type { Condition, Operation } from "../../../../src/store/shared/command.ts";
import { needsOfWrite } from "../../../replica-client/stages/authorize.ts";
import { readsKey } from "../../../replica-client/permissions/message-needs.ts";

export const keyPath = "/kv/";

const keySegment = { key: { about: "The key, percent-encoded. A key has 1 to 1,024 bytes", read: keyIn } };
const writtenSchema = named("Written", fields(putFields));
const leaseParameter = parsedParameter(
  textParameter(
    "lease",
    "The id of a lease to which the key is attached. Synod deletes the key when that lease expires or is revoked",
    32,
  ),
  leaseNamed,
);
const ttlParameter = secondsParameter("ttl", aboutTtl, limits.store.leaseSecondsMin, limits.store.leaseSecondsMax);
const expiresParameter = wholeParameter(
  "expires",
  aboutExpires,
  limits.store.expiresMin,
  limits.store.expiresMax,
  "milliseconds since 1970",
  expiresNote,
);
const keepTtlParameter = flagParameter("keepTtl", aboutKeepTtl);
const pastOrPresent = [revisionParameter, ...consistencyParameters];

const getRoute = route(
  {
    id: "getKey",
    method: "GET",
    path: "/kv/{+key}",
    segments: keySegment,
    pathFirst: true,
    about: "read a value",
    permission: needs("path", "keys:read"),
    parameters: pastOrPresent,
    headers: ["If-None-Match"],
    responses: {
      200: {
        about: "The value",
        type: "application/octet-stream",
        headers: ["ETag", "Synod-Lease", "Synod-Expires", ...readResponseHeaders],
      },
      304: {
        about: "The key has not changed since the response whose `ETag` you sent in `If-None-Match`",
        headers: ["ETag", ...readResponseHeaders],
      },
    },
    problems: [...readCodes, "prefix-moved", "invalid-key", "key-not-found"],
    example: { after: ["putKey"], url: "/kv/greeting", status: 200, response: "hello" },
  },
  ({ params }) => [readsKey(params.key.stored)],
);

const putRoute = route(
  {
    id: "putKey",
    method: "PUT",
    path: "/kv/{+key}",
    segments: keySegment,
    pathFirst: true,
    about: "write a value, optionally with a condition such as `If-Match`",
    permission: also(needs("path", "keys:write"), { "?lease": needs("own") }),
    parameters: [leaseParameter, ttlParameter, expiresParameter, keepTtlParameter],
    headers: ["If-Match", "If-None-Match", ...writeHeaders],
    precheck: writeCondition,
    body: { ...bytesBody(limits.requests.valueBytes), optional: true },
    responses: {
      200: {
        about: "The write has replaced the value of an existing key",
        json: writtenSchema,
        headers: ["ETag", ...writeResponseHeaders],
      },
      201: { about: "The write has created the key", json: writtenSchema, headers: ["ETag", ...writeResponseHeaders] },
    },
    problems: [...writeCodes, ...moveCodes, "expiry-passed", "invalid-key", "key-not-found", "lease-not-found"],
    example: {
      url: "/kv/greeting",
      body: "hello",
      status: 201,
      response: { key: "greeting", revision: 2, version: 1, createRevision: 2 },
    },
  },
  ({ params, query, checked, body, context }) =>
    needsOfWrite(context, putOf(params.key, body, checked, expiryIn(query))),
);

const deleteRoute = route(
  {
    id: "deleteKey",
    method: "DELETE",
    path: "/kv/{+key}",
    segments: keySegment,
    pathFirst: true,
    about: "delete a key",
    permission: needs("path", "keys:write"),
    headers: ["If-Match", "If-None-Match", ...writeHeaders],
    responses: {
      200: {
        about: "The key no longer exists. `deleted` says whether it existed before",
        json: named("Deleted", fields(deletionFields)),
        headers: writeResponseHeaders,
      },
    },
    problems: [...writeCodes, ...moveCodes, "invalid-key"],
    example: {
      after: ["putKey"],
      url: "/kv/greeting",
      status: 200,
      response: { key: "greeting", deleted: true, revision: 3 },
    },
  },
  ({ request, params, context }) =>
    needsOfWrite(context, { type: "delete", key: params.key.stored, condition: writeCondition(request.headers) }),
);

export const oneKeyRoutes: readonly Served[] = [
  served(getRoute, get),
  served(putRoute, put),
  served(deleteRoute, remove),
];

/** The path that is hashed to recognize a retry. It is the same for every percent-encoding of the key. */
const canonicalPath = ({ stored }: NamedKey): string => `/kv/${stored}`;

async function put(call: Call<typeof putRoute>): Responds<typeof putRoute> {
  const { request, params, query, checked: condition, body: value, context } = call;
  const { key } = params;
  const expiry = expiryIn(query);
  const conditionText = `${describeCondition(condition)}${describeExpiry(expiry)}`;
  const requested = { method: "PUT", path: canonicalPath(key), condition: conditionText, body: value };
  const operation = putOf(key, value, condition, expiry);
  const { outcome, headers } = await write(context, request.headers, requested, operation, "put");
  const created = outcome.version === 1;
  return jsonResponse(putToJson(key, outcome), created ? 201 : 200, headers, { etag: tagOf(outcome.revision) });
}

function putOf({ stored }: NamedKey, value: Uint8Array, condition: Condition, expiry: KeyExpiry): Operation {
  return { type: "put", key: stored, value, condition, ...expiry };
}

function expiryIn(query: Query): KeyExpiry {
  const lease = query.get(leaseParameter) ?? undefined;
  const ttl = query.get(ttlParameter) ?? undefined;
  const given = {
    lease,
    ttl,
    expires: query.get(expiresParameter) ?? undefined,
    keepTtl: query.get(keepTtlParameter) === true,
  };
  const fault = faultOfExpires(given);
  if (fault !== null) throw invalidQuery(fault);
  if (given.keepTtl) {
    if ((lease ?? ttl) !== undefined) throw invalidQuery("keepTtl excludes ttl and lease");
    return { keepsLease: true };
  }
  if (lease === undefined) return ttlOf(given);
  if (ttl !== undefined) throw invalidQuery("ttl and lease exclude each other");
  return { tie: lease };
}

function leaseNamed(text: string): LeaseId {
  const lease = leaseIdOf(text);
  if (lease !== null) return lease;
  throw invalidQuery("lease must be a lease id: a decimal number from 1");
}

async function remove({ request, params, context }: Call<typeof deleteRoute>): Responds<typeof deleteRoute> {
  const { key } = params;
  const { headers: sent } = request;
  const condition = writeCondition(sent);
  const requested = {
    method: "DELETE",
    path: canonicalPath(key),
    condition: describeCondition(condition),
    body: new Uint8Array(0),
  };
  const operation = { type: "delete", key: key.stored, condition } as const;
  const { outcome, headers } = await write(context, sent, requested, operation, "deleted");
  return jsonResponse(deletionToJson(key, outcome), 200, headers);
}

async function get({ request, params, query, context }: Call<typeof getRoute>): Responds<typeof getRoute> {
  const { key } = params;
  const known = knownTags(request.headers);
  const at = revisionIn(query);
  const { entry, headers } =
    at === null ? await newest(context, consistencyIn(query), key) : await past(context, at, key);
  if (entry === null) throw new Problem("key-not-found", "the key does not exist", { headers });
  const etag = tagOf(entry.modRevision);
  if (isKnown(known, etag)) return new Response(null, { status: 304, headers: { ...headers, etag } });
  const own = {
    etag,
    ...(entry.lease !== null && { "synod-lease": entry.lease }),
    ...(entry.expires !== undefined && { "synod-expires": String(entry.expires) }),
  };
  return answerWith(entry.value as Uint8Array<ArrayBuffer>, 200, headers, own, rawBytes);
}

/** Values contain any bytes. `nosniff` prevents a browser from showing them as a page. */
const rawBytes = { "content-type": "application/octet-stream", "x-content-type-options": "nosniff" };

interface Found {
  readonly entry: Entry | null;
  readonly headers: Readonly<Record<string, string>>;
}

async function newest(context: RequestContext, consistency: Consistency, { stored }: NamedKey): Promise<Found> {
  const { result, headers } = await read(context, consistency, { type: "get", key: stored }, "entry");
  return { entry: result.entry, headers };
}

async function past(context: RequestContext, at: Revision, { stored }: NamedKey): Promise<Found> {
  const range = { ...allOf({ key: stored, end: null }), revision: at };
  const { result, headers } = await read(context, asOf(at), { type: "range", range, place: rangeStart }, "range");
  return { entry: result.range.entries[0] ?? null, headers };
}

/**
 * Leases: `/leases`. A lease is granted for a time to live, and renewed or revoked. Its keys are deleted when it ends.
 * etcd clients share these leases, and use the same numbers as ids.
 */
import * as v from "valibot";
import { anyRule, ownLease, somewhere, type Need } from "../../../../src/tokens/needs.ts";
import { revision, type ByteString } from "../../../../src/support/brand.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { LeaseState } from "../../../../src/replica/messages.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { encodeCursor, nameCursorParameter } from "../../../http/routing/cursors.ts";
import { keyFields, nameToJson } from "../../keys/entries.ts";
import { newLeaseId } from "../lease-ids.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { leaseFrom, ttlSchema } from "../../../http/bodies/fields.ts";
import { about, cursorField, fields, integer, named, revisionField } from "../../../http/bodies/schemas.ts";
import { leaseIdOf, leaseIn } from "../../../http/routing/names.ts";
import { flagParameter, wholeParameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { read } from "../../../replica-client/reads.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import {
  readResponseHeaders,
  readCodes,
  writeResponseHeaders,
  writeCodes,
  writeHeaders,
} from "../../../replica-client/route-parts.ts";
import { write } from "../../../replica-client/writes.ts";
import { userKeyBytes } from "../../../../src/store/shared/key-space.ts";
import { leaseFor } from "../../../replica-client/permissions/own-leases.ts";
import { leasePage } from "../lease-list.ts";
import { renewing } from "../../../replica-client/renewing.ts";

const bodySchema = named(
  "LeaseRequest",
  v.strictObject({
    ttl: ttlSchema,
    id: about(
      'The id for the new lease. The id is a decimal number from 1 to 2^63 - 1, written as a string such as `"7"`. By default, Synod chooses the id',
      v.optional(v.string()),
    ),
  }),
);

const ttlField = about("The time to live in seconds, which starts again with each renewal", v.number());
const leaseFields = {
  id: v.string(),
  ttl: ttlField,
  remaining: about("The seconds until the lease expires, unless it is renewed", v.number()),
  ofKey: about(
    "True if a write with a `ttl` has created the lease. Such a lease ends with its last key",
    v.optional(v.literal(true)),
  ),
};
const leaseSchema = named(
  "Lease",
  fields({
    ...leaseFields,
    keys: about(
      "Up to 10,000 of the keys that are attached to the lease. They are present only if the request has `keys=true`",
      v.optional(v.array(fields(keyFields))),
    ),
    revision: revisionField,
  }),
);
const pageSchema = named(
  "LeasePage",
  fields({ leases: v.array(fields(leaseFields)), cursor: cursorField, revision: revisionField }),
);
const grantedSchema = named("LeaseGranted", fields({ id: v.string(), ttl: ttlField, revision: revisionField }));
const revokedSchema = named(
  "LeaseRevoked",
  fields({
    id: v.string(),
    revoked: v.literal(true),
    deletedKeys: about(
      "The number of keys that were deleted with the lease, at most 10,000. If the lease had more keys, Synod deletes the rest within seconds",
      integer,
    ),
    revision: revisionField,
  }),
);

const path = "/leases/{id}";
const segments = { id: { about: "The lease's id, which is a positive decimal number", read: leaseIn } };
const keysParameter = flagParameter(
  "keys",
  "With `true`, the response also lists up to 10,000 of the keys that are attached to the lease",
);
const limitParameter = wholeParameter(
  "limit",
  "The maximum number of leases in one page, by default 100",
  1,
  limits.requests.pageKeys,
);
const cursorParameter = nameCursorParameter(leaseIdOf);

const needsOfOwn = ({ params, context }: Call<{ segments: typeof segments }>): readonly Need[] => [
  ownLease(leaseFor(context, params.id)),
];

const listRoute = route(
  {
    id: "listLeases",
    method: "GET",
    path: "/leases",
    about: "list the leases, page by page. An API token other than the root token sees only its own leases",
    permission: needs("own"),
    parameters: [limitParameter, cursorParameter, ...consistencyParameters],
    responses: {
      200: {
        about:
          "A page of leases, sorted by their ids as strings. Each page shows the leases as they are when that page is read, so a list of several pages can miss a new one",
        json: pageSchema,
        headers: readResponseHeaders,
      },
    },
    problems: [...readCodes, "invalid-cursor"],
    example: {
      after: ["grantLease"],
      url: "/leases",
      status: 200,
      response: { leases: [{ id: "7", ttl: 300, remaining: 299.937 }], cursor: null, revision: 1 },
    },
  },
  () => [anyRule],
);

const grantRoute = route(
  {
    id: "grantLease",
    method: "POST",
    path: "/leases",
    about: "create a lease",
    permission: needs("own", "keys:write"),
    headers: writeHeaders,
    body: jsonBody(bodySchema),
    responses: { 201: { about: "The new lease", json: grantedSchema, headers: writeResponseHeaders } },
    problems: [...writeCodes, "lease-exists"],
    example: { url: "/leases", body: { ttl: 300, id: "7" }, status: 201, response: { id: "7", ttl: 300, revision: 1 } },
  },
  () => [somewhere("keys:write")],
);

const getRoute = route(
  {
    id: "getLease",
    method: "GET",
    path,
    segments,
    about: "show a lease, and the time until it expires",
    permission: needs("own"),
    parameters: [keysParameter, ...consistencyParameters],
    responses: { 200: { about: "The lease and its remaining time", json: leaseSchema, headers: readResponseHeaders } },
    problems: [...readCodes, "lease-not-found"],
    example: {
      after: ["grantLease"],
      url: "/leases/7?keys=true",
      status: 200,
      response: { id: "7", ttl: 300, remaining: 299.944, keys: [], revision: 1 },
    },
  },
  needsOfOwn,
);

const renewRoute = route(
  {
    id: "renewLease",
    method: "PUT",
    path,
    traffic: "leases",
    segments,
    about: "renew a lease, so that its `ttl` starts again",
    permission: needs("own"),
    headers: [...writeHeaders, "Synod-Renewal"],
    responses: {
      200: {
        about: "The lease was renewed for its full time to live",
        json: grantedSchema,
        headers: writeResponseHeaders,
      },
    },
    problems: [...writeCodes, "lease-not-found"],
    example: { after: ["grantLease"], url: "/leases/7", status: 200, response: { id: "7", ttl: 300, revision: 1 } },
  },
  needsOfOwn,
);

const revokeRoute = route(
  {
    id: "revokeLease",
    method: "DELETE",
    path,
    traffic: "leases",
    segments,
    about: "revoke a lease and delete its keys",
    permission: needs("own"),
    headers: writeHeaders,
    responses: { 200: { about: "The lease is revoked", json: revokedSchema, headers: writeResponseHeaders } },
    problems: [...writeCodes, "lease-not-found", "too-many-keys"],
    example: {
      after: ["grantLease"],
      url: "/leases/7",
      status: 200,
      response: { id: "7", revoked: true, deletedKeys: 0, revision: 1 },
    },
  },
  needsOfOwn,
);

export const leaseRoutes: readonly Served[] = [
  served(listRoute, list),
  served(grantRoute, grant),
  served(getRoute, get),
  served(renewRoute, renew),
  served(revokeRoute, revoke),
];

async function grant({ request, body, context }: Call<typeof grantRoute>): Responds<typeof grantRoute> {
  const { bytes, value } = body;
  const lease =
    value.id === undefined ? await newLeaseId(context, request.headers) : leaseFor(context, leaseFrom(value.id, "id"));
  const requested = { method: "POST", path: "/leases", condition: "always", body: bytes };
  const operation = { type: "grant", lease, ttlMs: value.ttl * 1000 } as const;
  const { outcome, headers } = await write(context, request.headers, requested, operation, "granted");
  return jsonResponse({ id: lease, ttl: outcome.ttlMs / 1000, revision: outcome.revision }, 201, headers);
}

async function renew({ request, params, context }: Call<typeof renewRoute>): Responds<typeof renewRoute> {
  const lease = params.id;
  const marked = renewing(context, request.headers);
  const requested = { method: "PUT", path: `/leases/${lease}`, condition: "always", body: new Uint8Array(0) };
  const { outcome, headers } = await write(marked, request.headers, requested, { type: "renew", lease }, "renewed");
  return jsonResponse({ id: lease, ttl: outcome.ttlMs / 1000, revision: outcome.revision }, 200, headers);
}

async function revoke({ request, params, context }: Call<typeof revokeRoute>): Responds<typeof revokeRoute> {
  const lease = params.id;
  const requested = { method: "DELETE", path: `/leases/${lease}`, condition: "always", body: new Uint8Array(0) };
  const { outcome, headers } = await write(context, request.headers, requested, { type: "revoke", lease }, "revoked");
  const { deletedKeys, revision: at } = outcome;
  return jsonResponse({ id: lease, revoked: true, deletedKeys, revision: at }, 200, headers);
}

/** `remaining` is measured by the answering replica's clock. An expired lease lives until a log command ends it. */
const toJson = ({ id, ttlMs, remainingMs, granted }: LeaseState) => ({
  id,
  ttl: ttlMs / 1000,
  remaining: remainingMs / 1000,
  ...(!granted && { ofKey: true as const }),
});

async function get({ params, query, context }: Call<typeof getRoute>): Responds<typeof getRoute> {
  const lease = params.id;
  const withKeys = query.get(keysParameter) ?? false;
  const request = { type: "lease", lease, keys: withKeys ? limits.store.deletedKeys : 0 } as const;
  const { result, revision: at, headers } = await read(context, consistencyIn(query), request, "lease");
  if (result.lease === null) {
    throw new Problem("lease-not-found", "the lease has ended or was never granted", { headers });
  }
  const keys = result.keys.map((key) => nameToJson({ bytes: userKeyBytes(key) ?? new Uint8Array(0) }));
  return jsonResponse({ ...toJson(result.lease), ...(withKeys ? { keys } : {}), revision: at }, 200, headers);
}

async function list({ query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  const limit = query.get(limitParameter) ?? limits.requests.defaultPageKeys;
  const after = query.get(cursorParameter) ?? "";
  const { result, revision: at, headers } = await leasePage(context, consistencyIn(query), after, limit);
  const { leases: granted, more } = result;
  const last = granted.at(-1)?.id;
  const cursor =
    more && last !== undefined ? encodeCursor({ revision: revision(at), after: last as string as ByteString }) : null;
  return jsonResponse({ leases: granted.map(toJson), cursor, revision: at }, 200, headers);
}

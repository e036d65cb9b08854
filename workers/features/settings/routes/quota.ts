/** `/quota`: how many bytes the namespace may store, and how many it does. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { quotaIn, quotaKey } from "../../../../src/store/settings/records.ts";
import type { RequestContext } from "../../../context.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { about, fields, integer, named, revisionField } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { replicasOf } from "../../../replica-client/current-regions.ts";
import { replicaStatus } from "../../../replica-client/objects.ts";
import { read } from "../../../replica-client/reads.ts";
import {
  readCodes,
  readResponseHeaders,
  writeCodes,
  writeHeaders,
  writeResponseHeaders,
} from "../../../replica-client/route-parts.ts";
import { write } from "../../../replica-client/writes.ts";
import { storageOf } from "../../status/routes/storage.ts";

const quotaFields = {
  quotaBytes: about(
    "The number of bytes that the namespace may store. Once it stores that many, Synod refuses writes that add data",
    integer,
  ),
  default: about("True if no quota is set for the namespace, so `quotaBytes` is the default quota", v.boolean()),
  revision: revisionField,
};
const usedBytes = about(
  "The number of bytes that the namespace stores, measured in the region whose copy is largest. Null if no region has reported its size",
  v.nullable(integer),
);
const setResponse = {
  about: "The new quota",
  json: named("QuotaSet", fields(quotaFields)),
  headers: writeResponseHeaders,
};

const getRoute = route({
  id: "getQuota",
  method: "GET",
  path: "/quota",
  about: "show how many bytes the namespace stores, and how many it may store (its quota)",
  permission: needs("namespace", "store:read"),
  responses: {
    200: {
      about: "The quota",
      json: named("Quota", fields({ usedBytes, ...quotaFields })),
      headers: readResponseHeaders,
    },
  },
  problems: readCodes,
  example: {
    url: "/quota",
    status: 200,
    response: { usedBytes: 4096, quotaBytes: limits.store.defaultQuotaBytes, default: true, revision: 1 },
  },
});

const putRoute = route({
  id: "setQuota",
  method: "PUT",
  path: "/quota",
  about: "set how many bytes the namespace may store",
  permission: needs("namespace", "operator:quota"),
  headers: writeHeaders,
  body: jsonBody(v.strictObject({ bytes: wholeSchema(limits.store.smallestQuotaBytes) })),
  responses: { 200: setResponse },
  problems: writeCodes,
  example: {
    url: "/quota",
    body: { bytes: 500_000_000 },
    status: 200,
    response: { quotaBytes: 500_000_000, default: false, revision: 2 },
  },
});

const deleteRoute = route({
  id: "resetQuota",
  method: "DELETE",
  path: "/quota",
  about: "reset the quota to its default",
  permission: needs("namespace", "operator:quota"),
  headers: writeHeaders,
  responses: { 200: setResponse },
  problems: writeCodes,
  example: {
    after: ["setQuota"],
    url: "/quota",
    status: 200,
    response: { quotaBytes: limits.store.defaultQuotaBytes, default: true, revision: 3 },
  },
});

export const quotaRoutes: readonly Served[] = [
  served(getRoute, get),
  served(putRoute, async ({ request, body, context }) => set(context, request, body.value.bytes)),
  served(deleteRoute, async ({ request, context }) => set(context, request, null)),
];

const quotaJson = (bytes: number | null) => ({
  quotaBytes: bytes ?? limits.store.defaultQuotaBytes,
  default: bytes === null,
});

async function get({ context }: Call<typeof getRoute>): Responds<typeof getRoute> {
  const [{ result, revision, headers }, replicas] = await Promise.all([
    read(context, { type: "linearizable" }, { type: "get", key: quotaKey }, "entry"),
    Promise.all(replicasOf(context).map(async (region) => replicaStatus(context, region, false))),
  ]);
  const used = storageOf(replicas)?.usedBytes ?? null;
  return jsonResponse({ usedBytes: used, ...quotaJson(quotaIn(result.entry)), revision }, 200, headers);
}

async function set(context: RequestContext, request: Request, bytes: number | null): Responds<typeof putRoute> {
  const requested = { method: request.method, path: `/quota/${bytes}`, condition: "always", body: new Uint8Array(0) };
  const type = bytes === null ? "deleted" : "put";
  const { outcome, headers } = await write(context, request.headers, requested, { type: "quota", bytes }, type);
  return jsonResponse({ ...quotaJson(bytes), revision: outcome.revision }, 200, headers);
}

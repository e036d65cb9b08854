/** `PATCH /services/{service}/{instance}`: reads a JSON Merge Patch (RFC 7396), and applies it (SPEC S36). */
import * as v from "valibot";
import type { InstanceRef } from "../../../../src/services/model.ts";
import { isPlainRecord } from "../../../../src/services/validation.ts";
import { toRenew } from "../../../../src/tokens/needs.ts";
import type { RequestContext } from "../../../context.ts";
import { halfPairFault } from "../../../http/bodies/fields.ts";
import { mergePatchBody } from "../../../http/bodies/merge-patch.ts";
import { about, checkedLater, fields, named, revisionField } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { also, forAlias, needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { renewing } from "../../../replica-client/renewing.ts";
import { readCodes, writeCodes, writeHeaders, writeResponseHeaders } from "../../../replica-client/route-parts.ts";
import { isUnconfirmed } from "../../../http/permissions/permit.ts";
import { ownerIn } from "../owners.ts";
import { patchInstance, type PatchRequest } from "../patching.ts";
import { demandReferences, needsOfInstance } from "../permissions.ts";
import { authorOf, pathOf, resultHeaders } from "./instance-writes.ts";
import { checkSchema, definitionsOf, initialStatesOf, ms, refOf, refuseLoose, textField } from "./service-bodies.ts";
import { instanceAddressFields } from "./service-schemas.ts";
import { instanceSegment, serviceSegment } from "./service-segments.ts";

const metaField = v.pipe(
  checkedLater({ type: ["object", "null"], additionalProperties: { type: ["string", "null"] } }),
  v.check(
    (pairs) =>
      pairs === null ||
      (isPlainRecord(pairs) && Object.values(pairs).every((one) => one === null || typeof one === "string")),
    'must map names to texts, or to null to remove a name, as in {"version":"2","canary":null}',
  ),
  v.check(
    (pairs) => !isPlainRecord(pairs) || Object.entries(pairs).every((pair) => pair.join().isWellFormed()),
    halfPairFault,
  ),
);
const weightField = v.exactOptional(v.nullable(v.number()));
const weightsField = v.nullable(v.strictObject({ passing: weightField, warning: weightField }));

const patchSchema = named(
  "InstancePatch",
  v.strictObject({
    address: v.exactOptional(textField),
    port: v.exactOptional(v.number()),
    protocol: v.exactOptional(v.nullable(v.picklist(["tcp", "udp"]))),
    tags: about("Replaces all tags", v.exactOptional(v.nullable(v.array(v.string())))),
    meta: about("Sets these names, and keeps the others. Null removes a name", v.exactOptional(metaField)),
    weights: about("Sets one of the weights, or both", v.exactOptional(weightsField)),
    ttl: about(
      "The time to live in seconds. Null removes it, which needs `checks`",
      v.exactOptional(v.nullable(v.number("must be a number of seconds"))),
    ),
    region: v.exactOptional(v.string()),
    checks: about("Replaces all health checks", v.exactOptional(v.nullable(v.array(checkSchema)))),
  }),
);
const patchedSchema = named("InstancePatched", fields({ ...instanceAddressFields, revision: revisionField }));

const patchRoute = route(
  {
    id: "updateInstance",
    method: "PATCH",
    path: "/services/{service}/{instance}",
    traffic: "services",
    segments: { service: serviceSegment, instance: instanceSegment },
    renews: true,
    about: "change some fields of an instance, and keep the others",
    permission: also(needs("path", "services:write", "services:check"), forAlias),
    headers: [...writeHeaders, "Synod-Registration", "Synod-Renewal"],
    body: mergePatchBody(patchSchema),
    // The response has no stored field, because the right to write a service does not include the right to read it.
    responses: { 200: { about: "The instance has these fields", json: patchedSchema, headers: writeResponseHeaders } },
    problems: [
      ...readCodes,
      ...writeCodes,
      "instance-not-found",
      "instance-elsewhere",
      "precondition-failed",
      "checker-unavailable",
    ],
    example: {
      after: ["registerInstance"],
      url: "/services/web/web-1",
      body: { weights: { passing: 5 }, meta: { version: "2" } },
      status: 200,
      response: { service: "web", instance: "web-1", revision: 3 },
    },
  },
  ({ params, body, context }) => {
    const ref = refOf(params.service, params.instance);
    return needsOfInstance(ref, definitionsOf(context, ref, body.value.checks ?? [], "the body")).map(toRenew);
  },
);

export const patchServed: Served = served(patchRoute, patch);

async function patch(call: Call<typeof patchRoute>): Responds<typeof patchRoute> {
  const { params, body, request } = call;
  const ref = refOf(params.service, params.instance);
  const context = renewing(call.context, request.headers);
  const { definitions, ...change } = changeOf(context, ref, body.value);
  if (!isUnconfirmed(context)) await demandReferences(call.context, ref, definitions);

  const owner = ownerIn(request.headers);
  const done = await patchInstance(context, { ...change, ref, owner }, authorOf(call, pathOf(ref), body.bytes));
  const { service, instance } = ref;
  return jsonResponse({ service, instance, revision: done.revision }, 200, resultHeaders(done));
}

function changeOf(context: RequestContext, ref: InstanceRef, body: v.InferOutput<typeof patchSchema>) {
  const { ttl, region, protocol, tags, meta, weights, checks, ...same } = body;
  refuseLoose({ address: body.address, tags: tags ?? [] }, "the body");
  const definitions = definitionsOf(context, ref, checks ?? [], "the body");
  // Null removes a field, which then has its default.
  const givenWeights = Object.entries<number | null>(
    weights === null ? { passing: null, warning: null } : (weights ?? {}),
  );
  const changes: PatchRequest["patch"] = {
    ...same,
    ...(ttl !== undefined && { ttlMs: ttl === null ? null : ms(ttl) }),
    ...(region !== undefined && { region: region.toLowerCase() }),
    ...(tags !== undefined && { tags: tags ?? [] }),
    ...(protocol !== undefined && { protocol: protocol ?? "tcp" }),
    ...((meta === null || isPlainRecord(meta)) && { meta }),
    weights: Object.fromEntries(givenWeights.map(([status, weight]) => [status, weight ?? 1])),
    ...(checks !== undefined && { checks: definitions }),
  };
  return { patch: changes, initial: initialStatesOf(definitions, checks ?? [], "the body"), definitions };
}

/**
 * `POST /doctor/reload`: makes a replica replace its data with a peer's snapshot, so that `synod doctor` can test that.
 * It acts only on that command's test namespaces, because a replica answers no reads while it reloads (SPEC L14).
 */
import * as v from "valibot";
import { doctorNamespace } from "../../../../src/support/names/doctor-namespace.ts";
import { limits } from "../../../../src/support/limits.ts";
import { decodeClientReply, encodeClientRequest } from "../../../../src/wire/client-codec.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { fields, integer } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { regionsOf } from "../../../replica-client/current-regions.ts";

const reloadRoute = route({
  id: "reloadDoctorReplica",
  method: "POST",
  path: "/doctor/reload",
  about:
    "make one region replace its copy of a test namespace with another region's copy. `synod doctor` uses this route to test that a damaged copy can be replaced",
  permission: needs("namespace", "store:write"),
  body: jsonBody(
    v.strictObject({ region: v.pipe(v.string(), v.maxLength(32)), generation: v.optional(wholeSchema(1), 1) }),
  ),
  responses: {
    200: {
      about:
        "`slot` is the last entry of the log of writes that the region had applied, or 0 if it has no data. The region loads a copy that is at least as new",
      json: fields({ slot: integer }),
    },
  },
  problems: ["unknown-region", "no-quorum"],
  example: { url: "/doctor/reload", body: { region: "enam" }, status: 200, response: { slot: 0 } },
});

export const reloadServed: Served = served(reloadRoute, reload);

async function reload({ body, context }: Call<typeof reloadRoute>): Responds<typeof reloadRoute> {
  const regions = regionsOf(context);
  const region = regions.find((one) => one === body.value.region.toLowerCase());
  if (region === undefined) throw new Problem("unknown-region", `region must be one of ${regions.join(", ")}`);
  const message = encodeClientRequest({ type: "status", digest: false, reload: true });
  const text = await context.transport.call(
    "client",
    { namespace: doctorNamespace(body.value.generation), region },
    message,
    limits.log.statusMs,
  );
  const decoded = text === null ? null : decodeClientReply(text);
  if (decoded?.ok !== true || decoded.body.type !== "status") {
    const detail = `the replica in ${region} does not answer`;
    throw new Problem("no-quorum", detail, { outcome: "unknown" });
  }
  return jsonResponse({ slot: decoded.body.status.applied }, 200);
}

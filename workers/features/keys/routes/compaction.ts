/** `POST /compaction`: deletes the history before a revision, for all clients. */
import * as v from "valibot";
import { revision } from "../../../../src/support/brand.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { fields, integer, revisionField } from "../../../http/bodies/schemas.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { writeResponseHeaders, writeCodes, writeHeaders } from "../../../replica-client/route-parts.ts";
import { write } from "../../../replica-client/writes.ts";

const compactRoute = route({
  id: "compact",
  method: "POST",
  path: "/compaction",
  about: "delete the history before a revision",
  permission: needs("namespace", "store:write"),
  headers: writeHeaders,
  body: jsonBody(v.strictObject({ revision: wholeSchema(1) })),
  responses: {
    200: {
      about: "The older history is deleted. `compactedRevision` is the oldest revision that you can still read",
      json: fields({ compactedRevision: integer, revision: revisionField }),
      headers: writeResponseHeaders,
    },
  },
  problems: [...writeCodes, "revision-compacted", "revision-in-future"],
  example: {
    after: ["putKey"],
    url: "/compaction",
    body: { revision: 2 },
    status: 200,
    response: { compactedRevision: 2, revision: 2 },
  },
});

export const compactionRoutes: readonly Served[] = [served(compactRoute, compact)];

async function compact({ request, body, context }: Call<typeof compactRoute>): Responds<typeof compactRoute> {
  const { bytes, value } = body;
  const requested = { method: "POST", path: "/compaction", condition: "always", body: bytes };
  const operation = { type: "compact", revision: revision(value.revision) } as const;
  const { outcome, headers } = await write(context, request.headers, requested, operation, "compacted");
  return jsonResponse({ compactedRevision: value.revision, revision: outcome.revision }, 200, headers);
}

/** Decisions: `/decisions/{id}`. A value is chosen once by single-decree Paxos without a leader, and never changes. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { randomIdentity } from "../../../../src/support/random.ts";
import { bytesBody } from "../../../http/bodies/bodies.ts";
import { about, base64Mark, fields, integer, named } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { bytesField } from "../../../../src/wire/bytes-field.ts";
import { isKnown, knownTags } from "../../../http/conditions.ts";
import { decisionCacheControl } from "../decision-cache.ts";
import { encodeProposal, type Decided } from "../../../../src/wire/decision-value.ts";
import { decide, lookUp } from "../decisions.ts";
import { hexDigest, idempotencyKey, ownName } from "../../../http/identity.ts";
import { decisionIdIn } from "../../../http/routing/names.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { utf8 } from "../../../../src/support/bytes.ts";

const path = "/decisions/{+id}";
const segments = {
  id: {
    about: "The decision's id, which is a text of 1 to 256 bytes",
    read: decisionIdIn,
    resource: (id: string) => id,
  },
};
const decisionSchema = named(
  "Decision",
  fields({
    id: about("The decision's id", v.string()),
    value: about("The chosen value", v.string()),
    encoding: base64Mark("value"),
    ballot: about(
      "Identifies the round of voting (in the Paxos algorithm) from which Synod learned the value. The field is only for diagnosis, and can differ between two responses for the same decision",
      fields({ round: integer, proposer: v.string() }),
    ),
    acceptors: about(
      "The regions whose votes for the value Synod has seen. They are at least a majority of the regions",
      v.array(v.string()),
    ),
    yours: about(
      "True if your own proposal was chosen. False if another proposal was chosen, even one with the same value. The field is present only in the response to a proposal",
      v.optional(v.boolean()),
    ),
  }),
);
const codes = ["no-quorum", "wrong-regions", "founding-incomplete", "founding-conflict", "awaits-restore"] as const;

const getRoute = route({
  id: "getDecision",
  method: "GET",
  path,
  segments,
  about: "read the chosen value",
  permission: needs("path", "decisions:read"),
  headers: ["If-None-Match"],
  responses: {
    200: { about: "The chosen value", json: decisionSchema, headers: ["ETag", "Synod-Cache"] },
    304: { about: "The `ETag` that you sent in `If-None-Match` is still current", headers: ["ETag", "Synod-Cache"] },
  },
  problems: [...codes, "decision-not-found"],
  example: {
    after: ["decide"],
    url: "/decisions/colour",
    status: 200,
    response: {
      id: "colour",
      value: "blue",
      ballot: { round: 1, proposer: "q1t216jnhzynvk5d02tab7vre8" },
      acceptors: ["enam", "weur"],
    },
  },
});

const putRoute = route({
  id: "decide",
  method: "PUT",
  path,
  segments,
  about: "propose a value. The response has the chosen value, which can come from another client's proposal",
  permission: needs("path", "decisions:write"),
  headers: ["Idempotency-Key"],
  precheck: idempotencyKey,
  body: bytesBody(limits.requests.decisionValueBytes),
  responses: {
    200: { about: "Another proposal was chosen. The response has the value of that proposal", json: decisionSchema },
    201: { about: "Your proposal was chosen", json: decisionSchema },
  },
  problems: [...codes, "quota-exceeded"],
  example: {
    url: "/decisions/colour",
    body: "blue",
    status: 201,
    response: {
      id: "colour",
      value: "blue",
      ballot: { round: 1, proposer: "acm5p59e3vjhzmpq05hbasck73" },
      acceptors: ["enam", "weur"],
      yours: true,
    },
  },
});

export const decisionRoutes: readonly Served[] = [served(getRoute, get), served(putRoute, put)];

const toJson = (id: string, { proposal, ballot, acceptors }: Decided) => ({
  id,
  ...bytesField("value", "encoding", proposal.value),
  ballot,
  acceptors,
});

async function put({
  params: { id },
  checked: key,
  body: value,
  context,
}: Call<typeof putRoute>): Responds<typeof putRoute> {
  const proposal = {
    id: key === null ? `random/${randomIdentity(context.random)}` : `key/${ownName(context, key)}`,
    value,
  };
  const decided = await decide(context, id, proposal);
  const yours = decided.proposal.id === proposal.id;
  // The same proposal id with another value means that the client has reused its idempotency key.
  if (yours && encodeProposal(decided.proposal) !== encodeProposal(proposal)) {
    throw new Problem("idempotency-key-reused", "the chosen proposal has the same key and another value");
  }
  return jsonResponse({ ...toJson(id, decided), yours }, yours ? 201 : 200, { "cache-control": "no-store" });
}

async function get({ request, params, context }: Call<typeof getRoute>): Responds<typeof getRoute> {
  const { id } = params;
  const known = knownTags(request.headers);
  const found = await lookUp(context, id);
  if (found === null) throw new Problem("decision-not-found", "no value was chosen for this decision");
  const { decided, wasKept } = found;
  const headers = {
    // The ETag is weak: another gateway may know the same value with a later ballot.
    etag: `W/"${(await hexDigest(utf8(encodeProposal(decided.proposal)))).slice(0, 32)}"`,
    "cache-control": decisionCacheControl(context),
    "synod-cache": wasKept ? "hit" : "miss",
  };
  if (isKnown(known, headers.etag)) return new Response(null, { status: 304, headers });
  return jsonResponse(toJson(id, decided), 200, headers);
}

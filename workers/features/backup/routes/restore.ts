/** `/restore`: the steps with which `synod restore` replaces a namespace with a backup. Each can be repeated. */
import * as v from "valibot";
import { highestRestoredRevision } from "../../../../src/store/restore/command.ts";
import { latestTime } from "../../../../src/support/json/json-shape.ts";
import { limits } from "../../../../src/support/limits.ts";
import { bytesBody, jsonBody } from "../../../http/bodies/bodies.ts";
import { wholeSchema } from "../../../http/bodies/fields.ts";
import { about, fields, revisionField } from "../../../http/bodies/schemas.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { wholeParameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Served } from "../../../http/routing/routes.ts";
import type { Segment } from "../../../http/routing/segments.ts";
import {
  beginRestore,
  finishRestore,
  replaceLostAcceptors,
  restoreDecisions,
  restoreStep,
  stageLines,
} from "../restoring.ts";
import { writeCodes } from "../../../replica-client/route-parts.ts";

const permission = needs("namespace", "operator:restore");
const linesBody = bytesBody(limits.backup.restoreBodyBytes, "application/x-ndjson");
const problems = [...writeCodes, "restore-conflict"] as const;
const withRevision = (meaning: string) => ({ 200: { about: meaning, json: fields({ revision: revisionField }) } });

const id: Segment<string> = {
  about: "An id of 1 to 64 letters, digits, `-` and `_`. Choose a new id for each restore",
  read(text) {
    if (/^[\w-]{1,64}$/.test(text)) return text;
    throw new Problem("invalid-name", "the id of a restore has 1 to 64 letters, digits, - and _");
  },
};

const page: Segment<number> = {
  about:
    "The number of the page. Send the pages in order, beginning with 0. A page has at most 4,000 lines and 640 KiB, unless it is a single larger line",
  integer: true,
  read(text) {
    if (/^(0|[1-9]\d{0,8})$/.test(text)) return Number(text);
    throw new Problem("invalid-name", "the number of a page is an integer from 0");
  },
};

const beginRoute = route({
  id: "beginRestore",
  method: "PUT",
  path: "/restore/staged/{id}",
  segments: { id },
  about: "begin a restore. If an earlier restore is unfinished, this request cancels it",
  permission,
  body: jsonBody(
    v.strictObject({
      revision: about("The `revision` in the backup's `manifest.json`", wholeSchema(1, highestRestoredRevision)),
      logTime: about("The `logTime` in the backup's `manifest.json`", wholeSchema(0, latestTime)),
      replace: about(
        "With `true`, the backup replaces the data that the namespace has. With `false`, the namespace must be empty",
        v.optional(v.boolean(), false),
      ),
    }),
  ),
  responses: withRevision("The restore has begun. The namespace keeps its present data until the restore finishes"),
  problems: [...problems, "namespace-not-empty"],
  example: {
    url: "/restore/staged/r1",
    body: { revision: 7, logTime: 1700000000000 },
    status: 200,
    response: { revision: 1 },
  },
});

const pageRoute = route({
  id: "stageRestorePage",
  method: "PUT",
  path: "/restore/staged/{id}/pages/{page}",
  segments: { id, page },
  about: "upload the next page of the backup's lines. Send lines with decisions to `/restore/decisions` instead",
  permission,
  body: linesBody,
  responses: withRevision("The lines are stored. Clients see their data only after the restore has finished"),
  problems,
  example: {
    after: ["beginRestore"],
    url: "/restore/staged/r1/pages/0",
    body: '{"type":"key","key":"colour","value":"blue","createRevision":2,"modRevision":7,"version":3}\n',
    status: 200,
    response: { revision: 1 },
  },
});

const decisionsRoute = route({
  id: "restoreDecisions",
  method: "POST",
  path: "/restore/decisions",
  about: "restore the decisions (write-once values) of a backup",
  permission,
  body: linesBody,
  responses: {
    200: {
      about:
        "The decisions are stored permanently, even if the rest of the restore never finishes. One request carries at most 500",
      json: fields({
        kept: about(
          "The ids of the decisions that already had a different value than in the backup. These decisions keep their value",
          v.array(v.string()),
        ),
      }),
    },
  },
  problems: writeCodes,
  example: {
    url: "/restore/decisions",
    body: '{"type":"decision","id":"winner","value":"bid-17","proposal":"p1"}\n',
    status: 200,
    response: { kept: [] },
  },
});

const finishRoute = route({
  id: "finishRestore",
  method: "POST",
  path: "/restore/staged/{id}/finish",
  segments: { id },
  about: "finish a restore, which replaces the namespace's data with the uploaded pages",
  permission,
  body: jsonBody(v.strictObject({ pages: about("The number of pages that were uploaded", wholeSchema(0)) })),
  responses: withRevision(
    "The data is restored. `revision` is higher than all earlier revisions, which can no longer be read",
  ),
  problems: [...problems, "namespace-not-empty"],
  example: {
    after: ["beginRestore", "stageRestorePage"],
    url: "/restore/staged/r1/finish",
    body: { pages: 1 },
    status: 200,
    response: { revision: 179828640000000 },
  },
});

const cancelRoute = route({
  id: "cancelRestore",
  method: "DELETE",
  path: "/restore/staged/{id}",
  segments: { id },
  about: "cancel an unfinished restore, and delete its uploaded pages",
  permission,
  responses: withRevision("The restore is cancelled. If it had already finished, the restored data stays"),
  problems,
  example: { after: ["beginRestore"], url: "/restore/staged/r1", status: 200, response: { revision: 1 } },
});

const revisionParameter = wholeParameter(
  "revision",
  "The revision of the backup that you will restore. To protect newer data, Synod then refuses the request if a region has a higher revision, or does not respond",
  1,
);

const acceptorsRoute = route({
  id: "replaceLostAcceptors",
  method: "POST",
  path: "/restore/acceptors",
  about:
    "prepare a restore after most regions have lost their storage. Synod creates new acceptors (the Durable Objects that vote on writes), and discards the namespace's remaining data",
  permission,
  parameters: [revisionParameter],
  responses: {
    200: {
      about:
        "If most acceptors can still vote, nothing has changed. Otherwise the namespace has new acceptors, and all regions discard their copies of the data",
      json: fields({
        closed: about("True if the namespace now refuses reads and writes until a restore has finished", v.boolean()),
        revision: revisionField,
      }),
    },
  },
  problems: ["no-quorum", "wrong-regions", "namespace-not-empty"],
  example: { url: "/restore/acceptors", status: 200, response: { closed: false, revision: 1 } },
});

const answer = (revision: number) => jsonResponse({ revision }, 200);

export const restoreRoutes: readonly Served[] = [
  served(acceptorsRoute, async ({ context, query }) =>
    jsonResponse(await replaceLostAcceptors(context, query.get(revisionParameter)), 200),
  ),
  served(beginRoute, async ({ context, params, body }) => answer(await beginRestore(context, params.id, body.value))),
  served(pageRoute, async ({ context, params, body }) =>
    answer(await stageLines(context, params.id, params.page, body)),
  ),
  served(decisionsRoute, async ({ context, body }) =>
    jsonResponse({ kept: await restoreDecisions(context, body) }, 200),
  ),
  served(finishRoute, async ({ context, params, body }) =>
    answer(await finishRestore(context, params.id, body.value.pages)),
  ),
  served(cancelRoute, async ({ context, params }) =>
    answer(await restoreStep(context, { type: "cancel", id: params.id })),
  ),
];

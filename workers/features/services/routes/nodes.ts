/** `/nodes/{node}`: the checks that a host runs itself, and their results. `synod check` is the client of these routes. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { checkName, instanceName, nodeNameRule } from "../../../../src/services/keys.ts";
import type { NodeName } from "../../../../src/services/model.ts";
import { nodeInSegment } from "../../../http/routing/names.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { failureFields } from "../../../http/responses/problem-schema.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { invalid } from "../../../http/bodies/fields.ts";
import { about, fields, named, revisionField } from "../../../http/bodies/schemas.ts";
import {
  invalidQuery,
  repeatable,
  secondsParameter,
  textParameter,
  wholeParameter,
} from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { Problem, problemDocument } from "../../../http/responses/problems.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { isVersion, listHostChecks, unchangedUntil, type HostCheck } from "../host-checks.ts";
import { storeResults, type RunResult } from "../run-results.ts";
import { readCodes, writeCodes } from "../../../replica-client/route-parts.ts";
import { viewToJson } from "./service-json.ts";
import { stateOf, stateSchema } from "./service-bodies.ts";
import { checkFields } from "./service-schemas.ts";
import { needsOfChangeById } from "../permissions.ts";

const segments = {
  node: {
    about: "The name of the node (host). Instances that were registered without a node are on the node `synod`",
    read: nodeIn,
  },
};
const addressParameter = repeatable(
  textParameter("address", "Selects the checks of the instances that have this address", 255),
);
const sinceParameter = wholeParameter(
  "since",
  "The `revision` of an earlier response. The request then waits until the list of checks changes",
  0,
);
const waitParameter = secondsParameter(
  "wait",
  "How long a request with `since` waits for a change, in seconds. The default is 30",
  0,
  limits.services.lookupWaitSeconds,
);

const hostCheckSchema = named(
  "HostCheck",
  fields({
    ...checkFields,
    instance: about("The instance that has the check. Null for a check of the node itself", v.nullable(v.string())),
    version: about(
      "A hash of the check's definition. Send it with each result, so that Synod can refuse results of an outdated definition",
      v.string(),
    ),
  }),
);
const listSchema = named(
  "HostChecks",
  fields({ checks: v.nullable(v.array(hostCheckSchema)), revision: revisionField }),
);
const verdictSchema = fields({
  revision: about(
    "A revision at which the check was critical. Send it as `criticalAt` with the check's next result",
    revisionField,
  ),
  continues: about(
    "False if Synod cannot verify that the check has stayed critical since the previous result. Then count `criticalFor` from 0 again",
    v.boolean(),
  ),
});
const storedSchema = fields({
  results: v.array(
    v.union([fields({ status: v.literal(200), failure: v.optional(verdictSchema) }), fields(failureFields)]),
  ),
});

const listRoute = route({
  id: "listHostChecks",
  method: "GET",
  path: "/nodes/{node}/checks",
  segments,
  about: "list the health checks that `synod check` must run on a host, or wait until that list changes",
  permission: needs("visible", "services:read"),
  parameters: [addressParameter, sinceParameter, waitParameter],
  responses: {
    200: {
      about: "The list of checks. `checks` is null if a request with `since` has waited, and the list has not changed",
      json: listSchema,
    },
  },
  problems: [...readCodes, "too-many-watches"],
  example: {
    after: ["changeInstances"],
    url: "/nodes/synod/checks?address=10.0.0.9",
    status: 200,
    response: {
      checks: [
        {
          instance: "db-1",
          version: "87748e5eb0a6cd26c590012d98ceae98",
          id: "disk",
          kind: "command",
          ttl: 40,
          args: ["true"],
          interval: 10,
          timeout: 10,
          status: "critical",
          output: "not called",
        },
      ],
      revision: 2,
    },
  },
});

const resultSchema = named(
  "HostResult",
  v.strictObject({
    instance: v.optional(v.nullable(v.string()), null),
    id: v.string(),
    version: about("The check's `version` from `GET /nodes/{node}/checks`", v.string()),
    ...stateSchema.entries,
    criticalFor: about(
      "How long the check has been critical without interruption, in seconds. Synod removes the instance when this time reaches the check's `deregisterAfter`",
      v.optional(v.pipe(v.number(), v.minValue(0)), 0),
    ),
    criticalAt: about(
      "The `failure.revision` that Synod returned for the previous result of this check",
      v.optional(v.pipe(v.number(), v.safeInteger(), v.minValue(0))),
    ),
  }),
);
const resultsSchema = v.strictObject({
  results: v.pipe(v.array(resultSchema), v.minLength(1), v.maxLength(limits.services.hostResults)),
});

const reportRoute = route(
  {
    id: "reportHostResults",
    method: "POST",
    path: "/nodes/{node}/results",
    traffic: "nodes",
    segments,
    about: "report the results of health checks that have run on a host",
    permission: needs("body", "services:write"),
    body: jsonBody(resultsSchema, limits.requests.operationsBodyBytes),
    counts: ({ body }) => body.value.results.length,
    responses: {
      200: {
        about:
          "Whether each result was stored, in the order of the request. The `status` 404 means that the check was changed, removed or moved to another host. Then read the list of checks again",
        json: storedSchema,
      },
    },
    problems: [...readCodes, ...writeCodes],
    example: {
      after: ["changeInstances"],
      url: "/nodes/synod/results",
      body: {
        results: [{ instance: "db-1", id: "disk", version: "87748e5eb0a6cd26c590012d98ceae98", status: "passing" }],
      },
      status: 200,
      response: { results: [{ status: 200 }] },
    },
  },
  () => needsOfChangeById,
);

export const nodeRoutes: readonly Served[] = [served(listRoute, list), served(reportRoute, report)];

const noStore = { "cache-control": "no-store" };

function nodeIn(segment: string): NodeName {
  const node = nodeInSegment(segment);
  if (node !== null) return node;
  throw new Problem("invalid-name", `a node's name must be ${nodeNameRule}`);
}

async function list({ request, params, query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  const host = { node: params.node, addresses: query.all(addressParameter).map((one) => one.toLowerCase()) };
  const [since, seconds] = [query.get(sinceParameter), query.get(waitParameter)];
  if (since === null && seconds !== null) throw invalidQuery("wait requires since, from the previous response");
  const waitMs = (seconds ?? limits.services.lookupWaitSeconds / 2) * 1000;
  const unchanged = since === null ? null : await unchangedUntil(context, host, since, waitMs, request.signal);
  if (unchanged !== null) return jsonResponse({ checks: null, revision: unchanged }, 200, noStore);
  const { checks, revision } = await listHostChecks(context, host);
  return jsonResponse({ checks: checks.map(hostCheckToJson), revision }, 200, noStore);
}

const hostCheckToJson = ({ instance, version, view }: HostCheck) => ({ instance, version, ...viewToJson(view) });

async function report({ params, body, context }: Call<typeof reportRoute>): Responds<typeof reportRoute> {
  const sent = body.value.results.map((one, index) => resultOf(params.node, one, index));
  const stored = await storeResults(context, sent);
  const results = stored.map((result) => {
    if (!(result instanceof Problem))
      return { status: 200, ...(result.verdict === null ? {} : { failure: result.verdict }) } as const;
    const problem = problemDocument(result, "POST");
    return { status: problem.status, problem };
  });
  return jsonResponse({ results }, 200, noStore);
}

function resultOf(node: NodeName, sent: v.InferOutput<typeof resultSchema>, index: number): RunResult {
  const { version, status, output, criticalFor, criticalAt } = sent;
  const at = `results.${index}`;
  const check = checkName(sent.id);
  const instance = sent.instance === null ? null : instanceName(sent.instance);
  if (check === null || instance !== sent.instance)
    throw invalid(at, "id and instance must be as in the list of checks");
  const failure = status === "critical" ? { ms: criticalFor * 1000, revision: criticalAt } : null;
  return { node, instance, check, isFor: isVersion(version), state: stateOf({ status, output }, at), failure };
}

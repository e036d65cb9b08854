/** `GET /metrics`, for Prometheus. It needs no majority, initializes no namespace, and writes no row in an idle one. */
import { answerWith } from "../../../http/responses/responses.ts";
import { also, needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { suspectedStallWarnings, withStalledReplicas } from "../../status/routes/stall.ts";
import { lookAtNamespace } from "../../status/routes/status.ts";
import { namespaceReasons, systemReasons } from "../../status/routes/verdict.ts";
import { exposition, formatFor, mediaTypes } from "./exposition.ts";
import { familiesOf } from "./families.ts";
import { nameParameters, namesIn, needsOfNames, scrapeNames } from "./names.ts";
import { scrapeQueues } from "./queues.ts";
import { lookingUpQueues } from "../../jobs/permissions.ts";

const metricsRoute = route(
  {
    id: "getMetrics",
    method: "GET",
    path: "/metrics",
    about: "get metrics about regions, storage, queues, elections and services, for Prometheus",
    permission: also(needs("namespace", "store:read"), {
      "?election": needs("query", "locks:read"),
      "?service": needs("query", "services:read"),
    }),
    parameters: nameParameters,
    responses: {
      200: { about: "Prometheus's text format, or OpenMetrics if `Accept` asks for it", type: mediaTypes.text },
    },
    problems: ["invalid-name"],
    example: {
      url: "/metrics",
      status: 200,
      response: `# HELP synod_up 1 if a majority of the acceptors can vote, and a replica can serve requests.
# TYPE synod_up gauge
synod_up{namespace="default"} 1
`,
    },
  },
  ({ query }) => [lookingUpQueues, ...needsOfNames(namesIn(query))],
);

export const metricsServed: Served = served(metricsRoute, metrics);

async function metrics({ request, query, context, env }: Call<typeof metricsRoute>): Responds<typeof metricsRoute> {
  const surveyed = lookAtNamespace(context, env, true, true);
  // Each part may wait for seconds. One after another, they would exceed Prometheus's timeout.
  const [status, names, queues, ...reasons] = await Promise.all([
    surveyed.then(async (found) => withStalledReplicas(context, found.status, found.evidence)),
    surveyed.then(async (found) => scrapeNames(context, found.status, namesIn(query))),
    surveyed.then(async (found) => scrapeQueues(context, found.status)),
    surveyed.then(async (found) => namespaceReasons(context, env, found, suspectedStallWarnings)),
    systemReasons(context, env),
  ]);
  // In an idle namespace, only the self-tests show that no replica can serve.
  const needsOperator = reasons.flat().length > 0 || status.warningDetails.some(({ kind }) => kind === "stalled");
  const families = familiesOf(status, queues, context.clock(), needsOperator, names);
  const format = formatFor(request.headers.get("accept"));
  const headers = { "content-type": mediaTypes[format], "cache-control": "no-store", vary: "Accept" };
  return answerWith(exposition(families, { namespace: context.namespace }, format), 200, headers);
}

/** `GET /metrics`, for Prometheus. It needs no majority, initializes no namespace, and writes no row in an idle one. */
import { answerWith } from "../../../http/responses/responses.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { suspectedStallWarnings } from "../../status/routes/stall.ts";
import { lookAtNamespace } from "../../status/routes/status.ts";
import { namespaceReasons, systemReasons } from "../../status/routes/verdict.ts";
import { exposition, formatFor, mediaTypes } from "./exposition.ts";
import { familiesOf } from "./families.ts";
import { scrapeQueues } from "./queues.ts";
import { lookingUpQueues } from "../../jobs/permissions.ts";

const metricsRoute = route(
  {
    id: "getMetrics",
    method: "GET",
    path: "/metrics",
    about: "get metrics about the regions, the storage and the queues, for Prometheus",
    permission: needs("namespace", "store:read"),
    responses: {
      200: { about: "Prometheus's text format, or OpenMetrics if `Accept` asks for it", type: mediaTypes.text },
    },
    example: {
      url: "/metrics",
      status: 200,
      response: `# HELP synod_up 1 if a majority of the acceptors can vote, and a replica can serve requests.
# TYPE synod_up gauge
synod_up{namespace="default"} 1
`,
    },
  },
  () => [lookingUpQueues],
);

export const metricsServed: Served = served(metricsRoute, metrics);

async function metrics({ request, context, env }: Call<typeof metricsRoute>): Responds<typeof metricsRoute> {
  const surveyed = lookAtNamespace(context, env, true);
  const [{ status }, queues, ...reasons] = await Promise.all([
    surveyed,
    surveyed.then(async (found) => scrapeQueues(context, found.status)),
    surveyed.then(async (found) => namespaceReasons(context, env, found, suspectedStallWarnings)),
    systemReasons(context, env),
  ]);
  const families = familiesOf(status, queues, context.clock(), reasons.flat().length > 0);
  const format = formatFor(request.headers.get("accept"));
  const headers = { "content-type": mediaTypes[format], "cache-control": "no-store", vary: "Accept" };
  return answerWith(exposition(families, { namespace: context.namespace }, format), 200, headers);
}

/** Changes of many jobs at once: retrying or deleting all jobs of a state, and deleting a queue. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { jobStates, type BulkChange } from "../../../../src/store/jobs/storage/record.ts";
import { about, fields, integer, named } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { choiceParameter, invalidQuery, secondsParameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import * as jobs from "../jobs.ts";
import { stateAfterBulk } from "../queues.ts";
import { writeCodes, writeHeaders, writeResponseHeaders } from "../../../replica-client/route-parts.ts";
import { resourceSegment, requestPartsOf } from "./requests.ts";

const bulkSchema = named(
  "BulkChange",
  fields({
    queue: about("The name of the queue", v.string()),
    jobs: about(
      "The number of jobs that you asked to retry or delete, counted when the request arrived. If you asked for " +
        "a retry and `finished` is true, this is instead the number of jobs that Synod has actually retried",
      integer,
    ),
    finished: about(
      "True if Synod has finished retrying or deleting the jobs. If false, Synod continues in the background, " +
        "and the queue's field `pending` lists the request until it is finished",
      v.boolean(),
    ),
  }),
);

const waitParameter = secondsParameter(
  "wait",
  "Delays the response until Synod has retried or deleted all of the jobs, for at most this many seconds. By " +
    `default ${limits.jobs.bulkWaitSeconds}`,
  0,
  limits.jobs.claimWaitSeconds,
);
const retriedParameter = choiceParameter("state", "The state of the jobs to run again. By default `dead`", [
  "dead",
  "cancelled",
]);
const deletedParameter = choiceParameter(
  "state",
  "The state of the jobs to delete. This parameter is required",
  jobStates,
);

const bulkParts = {
  segments: { queue: resourceSegment("a queue") },
  permission: needs("path", "jobs:manage"),
  headers: writeHeaders,
  responses: {
    200: { about: "Synod has finished retrying or deleting the jobs", json: bulkSchema, headers: writeResponseHeaders },
    202: {
      about: "Synod has not finished within `wait` seconds, and continues in the background",
      json: bulkSchema,
      headers: writeResponseHeaders,
    },
  },
  problems: writeCodes,
} as const;

const response = { queue: "encode", jobs: 1, finished: true };

const retryRoute = route({
  ...bulkParts,
  id: "retryJobs",
  method: "POST",
  path: "/queues/{queue}/retry",
  about: "run all dead or all cancelled jobs of a queue again",
  parameters: [retriedParameter, waitParameter],
  example: { after: ["addJobs", "cancelJob"], url: "/queues/encode/retry?state=cancelled", status: 200, response },
});

const deleteJobsRoute = route({
  ...bulkParts,
  id: "deleteJobs",
  method: "DELETE",
  path: "/queues/{queue}/jobs",
  about: "delete all jobs of a queue that are in one state",
  parameters: [deletedParameter, waitParameter],
  example: { after: ["addJobs"], url: "/queues/encode/jobs?state=waiting", status: 200, response },
});

const deleteQueueRoute = route({
  ...bulkParts,
  id: "deleteQueue",
  method: "DELETE",
  path: "/queues/{queue}",
  about: "delete a queue with its settings and all its jobs",
  parameters: [waitParameter],
  example: { after: ["addJobs"], url: "/queues/encode", status: 200, response },
});

export const bulkRoutes: readonly Served[] = [
  served(retryRoute, async (call) => change(call, "retry", call.query.get(retriedParameter) ?? "dead")),
  served(deleteJobsRoute, async (call) => {
    const state = call.query.get(deletedParameter);
    if (state === null) throw invalidQuery(`state is required: one of ${jobStates.join(", ")}`);
    return change(call, "delete", state);
  }),
  served(deleteQueueRoute, async (call) => change(call, "delete", "all")),
];

async function change(
  { request, params, query, context }: Call<typeof retryRoute | typeof deleteJobsRoute | typeof deleteQueueRoute>,
  action: BulkChange["action"],
  state: BulkChange["state"],
): Responds<typeof retryRoute> {
  const { queue } = params;
  const command = { type: "queue", command: { type: "bulk", queue, action, state } } as const;
  const requested = requestPartsOf(action, `/queues/${queue}/jobs?state=${state}`);
  const { answer, revision, headers } = await jobs.change(context, request.headers, requested, command, "bulk");
  const waitMs = (query.get(waitParameter) ?? limits.jobs.bulkWaitSeconds) * 1000;
  if (answer.finished) return jsonResponse({ queue, jobs: answer.jobs, finished: true }, 200, headers);
  const after = await stateAfterBulk(context, queue, revision, {
    until: context.now() + waitMs,
    signal: request.signal,
  });
  if (after === null) return jsonResponse({ queue, jobs: answer.jobs, finished: false }, 202, headers);
  const retried = after.bulkRetries.find(([began]) => began === revision)?.[1];
  return jsonResponse({ queue, jobs: retried ?? answer.jobs, finished: true }, 200, headers);
}

/** Single jobs at `/jobs/{id}`: showing, cancelling, retrying and promoting one. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import type { JobCommand } from "../../../../src/store/jobs/commands.ts";
import { about, fields, named, revisionField, timestamp } from "../../../http/bodies/schemas.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { flagParameter, secondsParameter } from "../../../http/routing/parameters.ts";
import { needs } from "../../../http/routing/permissions.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import * as jobs from "../jobs.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import {
  readResponseHeaders,
  readCodes,
  writeResponseHeaders,
  writeCodes,
  writeHeaders,
} from "../../../replica-client/route-parts.ts";
import { historyFields, historyOf } from "./job-history.ts";
import { jobFields, jobIn, jobStateSchema, jobToJson } from "./job-json.ts";
import { idIn, requestPartsOf } from "./requests.ts";
import { whyJobsWait } from "../waiting.ts";

const jobSchema = named("Job", fields({ ...jobFields, ...historyFields, revision: revisionField }));
const changedSchema = named(
  "JobChanged",
  fields({
    id: about("The job's id", v.string()),
    state: about("The state of the job after the request", jobStateSchema),
    readyAt: about(
      "When the job's delay ends, in milliseconds since 1970. Present only if the request has kept that delay. A retry " +
        "keeps the `delay` of a new job. A promotion keeps the delay with which a schedule prevents an overlap",
      v.optional(timestamp),
    ),
  }),
);

const jobNamedBy = (text: string) => ({ id: idIn(text), ...jobIn(idIn(text)) });

const path = "/jobs/{id}";
const segments = {
  id: {
    about: "The job's id, such as `encode:812-0`",
    read: jobNamedBy,
    resource: ({ queue }: ReturnType<typeof jobNamedBy>) => queue,
  },
};
const waitParameter = secondsParameter(
  "wait",
  "Delays the response until the job is `done`, `dead` or `cancelled`, for at most this many seconds",
  0,
  limits.jobs.claimWaitSeconds,
);
const forceParameter = flagParameter(
  "force",
  "With `true`, a running job becomes `cancelled` at once, although its worker may still be working on it",
);

const getRoute = route({
  id: "getJob",
  method: "GET",
  path,
  segments,
  about: "read one job with its state and its result",
  permission: needs("path", "jobs:read"),
  parameters: [waitParameter, ...consistencyParameters],
  responses: { 200: { about: "The job", json: jobSchema, headers: readResponseHeaders } },
  problems: [...readCodes, "job-not-found", "too-many-watches"],
  example: {
    after: ["addJobs"],
    url: "/jobs/encode:2-0",
    status: 200,
    response: {
      id: "encode:2-0",
      queue: "encode",
      state: "waiting",
      key: "video-7",
      priority: 5,
      attempts: 0,
      data: { src: "in/7.mp4" },
      createdAt: 1798266730814,
      revision: 2,
    },
  },
});

const cancelRoute = route({
  id: "cancelJob",
  method: "DELETE",
  path,
  segments,
  about: "cancel a job. If the job is running, Synod tells its worker to stop when the worker next renews its lease",
  permission: needs("path", "jobs:manage"),
  parameters: [forceParameter],
  headers: writeHeaders,
  responses: {
    200: { about: "The state of the job after the request", json: changedSchema, headers: writeResponseHeaders },
  },
  problems: [...writeCodes, "job-not-found"],
  example: {
    after: ["addJobs"],
    url: "/jobs/encode:2-0",
    status: 200,
    response: { id: "encode:2-0", state: "cancelled" },
  },
});

const retryRoute = route({
  id: "retryJob",
  method: "POST",
  path: `${path}/retry`,
  segments,
  about: "run a dead or cancelled job again. If the job is pausing after a failed attempt, end that pause",
  permission: needs("path", "jobs:manage"),
  headers: writeHeaders,
  responses: {
    200: { about: "The state of the job after the request", json: changedSchema, headers: writeResponseHeaders },
  },
  problems: [...writeCodes, "job-not-found", "job-key-reused", "run-conflict"],
  example: {
    after: ["addJobs", "cancelJob"],
    url: "/jobs/encode:2-0/retry",
    status: 200,
    response: { id: "encode:2-0", state: "waiting" },
  },
});

const promoteRoute = route({
  id: "promoteJob",
  method: "POST",
  path: `${path}/promote`,
  segments,
  about: "run a delayed job now: end its `delay`, its snooze, or its pause after a failed attempt",
  permission: needs("path", "jobs:manage"),
  headers: writeHeaders,
  responses: {
    200: { about: "The state of the job after the request", json: changedSchema, headers: writeResponseHeaders },
  },
  problems: [...writeCodes, "job-not-found"],
  example: {
    after: ["addJobs"],
    url: "/jobs/encode:2-0/promote",
    status: 200,
    response: { id: "encode:2-0", state: "waiting" },
  },
});

export const jobRoutes: readonly Served[] = [
  served(getRoute, get),
  served(cancelRoute, async (call) => change(call, call.query.get(forceParameter) === true ? "abort" : "cancel")),
  served(retryRoute, async (call) => change(call, "retry")),
  served(promoteRoute, async (call) => change(call, "promote")),
];

async function get({ request, params, query, context }: Call<typeof getRoute>): Responds<typeof getRoute> {
  const { queue, job } = params.id;
  const waitMs = (query.get(waitParameter) ?? 0) * 1000;
  const found =
    waitMs === 0
      ? await jobs.jobNamed(context, consistencyIn(query), queue, job)
      : await jobs.jobEnded(context, queue, job, { until: context.now() + waitMs, signal: request.signal });
  const waiting = (await whyJobsWait(context, found.revision, [found.job])).get(job);
  const history = await historyOf(context, found.job, found.revision);
  return jsonResponse({ ...jobToJson(found.job), waiting, ...history, revision: found.revision }, 200, found.headers);
}

async function change(
  { request, params, context }: Call<typeof cancelRoute | typeof retryRoute | typeof promoteRoute>,
  type: "cancel" | "abort" | "retry" | "promote",
): Responds<typeof cancelRoute> {
  const { id, queue, job } = params.id;
  const command: JobCommand =
    type === "abort" ? { type: "queue", command: { type, queue, job } } : { type, queue, job };
  const { answer, revision, headers } = await jobs.change(
    context,
    request.headers,
    requestPartsOf(type, `/jobs/${id}`),
    command,
    "changed",
  );
  if (answer.state === null)
    throw new Problem("job-not-found", "the queue has no such job, or has deleted it", { headers });
  if (type === "retry" && (answer.state === "dead" || answer.state === "cancelled")) {
    const { job: found } = await jobs.jobNamed(context, { type: "session", atLeast: revision }, queue, job);
    if (found.record.lostKey !== null) {
      const detail = "a later job has taken this job's key, so this job does not run again: add a new job";
      throw new Problem("job-key-reused", detail, { headers });
    }
    const detail = `the job belongs to a run: use POST /runs/{id}/retry, or \`synod run retry RUN\`. \`synod job get ${id}\` names the run`;
    throw new Problem("run-conflict", detail, { headers });
  }
  const { state, readyAt } = answer;
  return jsonResponse({ id, state, ...(readyAt === undefined ? {} : { readyAt }) }, 200, headers);
}

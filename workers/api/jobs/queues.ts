/**
 * Job queues: `/queues/{queue}` with its settings and counts, and adding and listing jobs. Workers use `claims.ts` and
 * `attempts.ts`.
 */
import * as v from "valibot";
import { limits } from "../../../src/support/limits.ts";
import { settingsKey, stateKey } from "../../../src/store/jobs/keys.ts";
import { defaultSettings, newQueue, readQueue, readSettings } from "../../../src/store/jobs/record.ts";
import type { QueueSettings } from "../../../src/store/jobs/record.ts";
import { allOf } from "../../../src/store/keys/ranges.ts";
import { jsonResponse } from "../../http/responses/responses.ts";
import { jsonBody } from "../../http/bodies/bodies.ts";
import { invalid, wholeSchema } from "../../http/bodies/fields.ts";
import { about, named } from "../../http/bodies/schemas.ts";
import type { Json } from "../../http/bodies/schemas.ts";
import { choiceParameter } from "../../http/routing/parameters.ts";
import { needs } from "../../http/routing/permissions.ts";
import { Problem } from "../../http/responses/problems.ts";
import { route, served } from "../../http/routing/routes.ts";
import type { Call, Responds, Served } from "../../http/routing/routes.ts";
import * as jobs from "../../operations/jobs/jobs.ts";
import type { FoundJob } from "../../operations/jobs/jobs.ts";
import { read } from "../../replica-client/reads.ts";
import { consistencyIn, consistencyParameters } from "../../replica-client/consistency.ts";
import {
  readResponseHeaders,
  readCodes,
  writeResponseHeaders,
  writeCodes,
  writeHeaders,
} from "../../replica-client/route-parts.ts";
import { write } from "../../replica-client/writes.ts";
import { jobToJson, withoutRounding } from "./job-json.ts";
import { addedToJson, jobFields, jobSchema, newJob } from "./new-job.ts";
import { pushIn, pushSchema, pushToJson } from "./push-settings.ts";
import { addedSchema, addResultsSchema, configuredSchema, jobPageSchema, queueSchema } from "./queue-schemas.ts";
import type { listedJobSchema } from "./queue-schemas.ts";
import { cursorOf, nameSegment, pageIn, pageParameters } from "./requests.ts";

const queuePath = "/queues/{queue}";
const segments = { queue: nameSegment("a queue") };

const settingsSchema = named(
  "QueueSettings",
  v.strictObject({
    lease: about(
      "Seconds for which a worker may be silent",
      v.optional(wholeSchema(limits.jobLeaseSecondsMin, limits.jobLeaseSecondsMax), limits.jobLeaseSeconds),
    ),
    attempts: about(
      "After so many failures a job is dead",
      v.optional(wholeSchema(1, limits.jobAttemptsMax), limits.jobAttempts),
    ),
    concurrency: about(
      "The jobs that may run at the same time. 0 pauses the queue",
      v.optional(v.nullable(wholeSchema(0)), null),
    ),
    perGroup: about("The same for each group", v.optional(v.nullable(wholeSchema(1)), null)),
    startWithin: about(
      "Seconds after which a job that never started is dead",
      v.optional(wholeSchema(1, limits.jobDelaySecondsMax), limits.startWithinSeconds),
    ),
    push: about("Synod sends the jobs to a URL", v.optional(v.nullable(pushSchema), null)),
  }),
);

const most = `one request adds 1 to ${limits.jobsPerRequest} jobs`;
const addSchema = named(
  "AddJobsRequest",
  v.strictObject({
    ...jobFields,
    jobs: about(
      "Several jobs, instead of the other fields",
      v.optional(v.pipe(v.array(jobSchema), v.minLength(1, most), v.maxLength(limits.jobsPerRequest, most))),
    ),
  }),
);

const stateParameter = choiceParameter("state", "Only jobs in this state; `waiting` by default", [
  "waiting",
  "running",
  "done",
  "dead",
  "cancelled",
]);

const showRoute = route({
  id: "getQueue",
  method: "GET",
  path: queuePath,
  segments,
  about: "the settings of a job queue, and its jobs by state",
  permission: needs("path", "jobs:read"),
  parameters: consistencyParameters,
  responses: {
    200: {
      about: "Settings and counts; a queue without jobs has the default settings",
      json: queueSchema,
      headers: readResponseHeaders,
    },
  },
  problems: readCodes,
  example: {
    after: ["addJobs"],
    url: "/queues/encode",
    status: 200,
    response: {
      queue: "encode",
      lease: 30,
      attempts: 10,
      concurrency: null,
      perGroup: null,
      startWithin: 1209600,
      jobs: { waiting: 1, running: 0, done: 0, dead: 0, cancelled: 0 },
      oldestReadyAt: 1798266729852,
      revision: 2,
    },
  },
});

const setRoute = route({
  id: "setQueue",
  method: "PUT",
  path: queuePath,
  segments,
  about: "set the lease, the attempts, the limits and the push URL of a job queue",
  permission: needs("path", "jobs:write"),
  headers: writeHeaders,
  body: jsonBody(settingsSchema),
  responses: {
    200: {
      about: "The settings; fields that were left out have their defaults",
      json: configuredSchema,
      headers: writeResponseHeaders,
    },
  },
  problems: [...readCodes, ...writeCodes],
  example: {
    url: "/queues/encode",
    body: { lease: 60, concurrency: 4 },
    status: 200,
    response: {
      queue: "encode",
      lease: 60,
      attempts: 10,
      concurrency: 4,
      perGroup: null,
      startWithin: 1209600,
      revision: 2,
    },
  },
});

const addRoute = route({
  id: "addJobs",
  method: "POST",
  path: `${queuePath}/jobs`,
  segments,
  about: "add one job, or up to 1,000 under `jobs`",
  permission: needs("path", "jobs:write"),
  headers: writeHeaders,
  body: withoutRounding(jsonBody(addSchema, limits.operationsBodyBytes)),
  responses: {
    200: {
      about: "The queue already had this job, or the result of each job",
      json: v.union([addedSchema, addResultsSchema]),
      headers: writeResponseHeaders,
    },
    201: { about: "The job was added", json: addedSchema, headers: writeResponseHeaders },
  },
  problems: [...writeCodes, "queue-full", "job-key-reused"],
  example: {
    url: "/queues/encode/jobs",
    body: { data: { src: "in/7.mp4" }, key: "video-7" },
    status: 201,
    response: { id: "encode:2-0" },
  },
});

const listRoute = route({
  id: "listJobs",
  method: "GET",
  path: `${queuePath}/jobs`,
  segments,
  about: "the jobs of a queue by state, page by page",
  permission: needs("path", "jobs:read"),
  parameters: [stateParameter, ...pageParameters, ...consistencyParameters],
  responses: {
    200: { about: "A page of jobs, and the cursor of the next one", json: jobPageSchema, headers: readResponseHeaders },
  },
  problems: [...readCodes, "invalid-cursor"],
  example: {
    after: ["addJobs"],
    url: "/queues/encode/jobs?state=waiting",
    status: 200,
    response: {
      jobs: [
        {
          id: "encode:2-0",
          queue: "encode",
          state: "waiting",
          key: "video-7",
          priority: 5,
          attempts: 0,
          createdAt: 1798266730272,
          data: { src: "in/7.mp4" },
        },
      ],
      cursor: null,
      revision: 2,
    },
  },
});

export const queueRoutes: readonly Served[] = [
  served(showRoute, show),
  served(setRoute, set),
  served(addRoute, add),
  served(listRoute, list),
];

const settingsToJson = ({ leaseMs, attempts, concurrency, perGroup, startWithinMs, push }: QueueSettings) => ({
  lease: leaseMs / 1000,
  attempts,
  concurrency,
  perGroup,
  startWithin: startWithinMs / 1000,
  ...(push === null ? {} : { push: pushToJson(push) }),
});

async function show({ params, query, context }: Call<typeof showRoute>): Responds<typeof showRoute> {
  const { queue } = params;
  const wanted = [settingsKey(queue), stateKey(queue)].map(
    (key) => ({ type: "range", query: allOf({ key, end: null }) }) as const,
  );
  const request = { type: "transaction", transaction: { compares: [], success: wanted, failure: [] } } as const;
  const { result, revision, headers } = await read(context, consistencyIn(query), request, "transaction");
  const [settings, state] = result.responses.map((one) => (one.type === "range" ? one.entries[0]?.value : undefined));
  const { waiting, running, done, dead, cancelled } = state === undefined ? newQueue : readQueue(state);
  const at = { type: "session", atLeast: revision } as const;
  const oldest = await jobs.listJobs(context, at, { queue, which: "oldest", after: null, limit: 1 });
  const json = {
    queue,
    ...settingsToJson(settings === undefined ? defaultSettings : readSettings(settings)),
    jobs: { waiting, running, done, dead, cancelled },
    // A worker that is missing shows here first.
    oldestReadyAt: oldest.jobs.map(({ record }) => Math.max(record.createdAt, record.readyAt))[0] ?? null,
    revision,
  };
  return jsonResponse(json, 200, headers);
}

async function set({ request, params, body, context }: Call<typeof setRoute>): Responds<typeof setRoute> {
  const { queue } = params;
  const { bytes, value } = body;
  const { lease, attempts, perGroup, startWithin } = value;
  const push = value.push === null ? null : await pushIn(context, queue, value.push);
  const concurrency = value.concurrency ?? (push === null ? null : limits.pushConcurrency);
  const settings = {
    ...defaultSettings,
    leaseMs: lease * 1000,
    attempts,
    concurrency,
    perGroup,
    startWithinMs: startWithin * 1000,
    push,
  };
  const requested = { method: "PUT", path: `/queues/${queue}`, condition: "always", body: bytes };
  const operation = { type: "jobs", command: { type: "configure", queue, settings } } as const;
  const { outcome, headers } = await write(context, request.headers, requested, operation, "jobs");
  return jsonResponse({ queue, ...settingsToJson(settings), revision: outcome.revision }, 200, headers);
}

async function add({ request, params, body, context }: Call<typeof addRoute>): Responds<typeof addRoute> {
  const { queue } = params;
  const { bytes, value } = body;
  const { jobs: several, ...one } = value;
  const isMixed = several !== undefined && Object.keys(body.sent as object).length > 1;
  if (isMixed) throw invalid("jobs", "takes the members of each job inside the list, not beside it");
  const sent = (several ?? [one]).map((job, at) => newJob(job, several === undefined ? "data" : `jobs.${at}.data`));
  const requested = { method: "POST", path: `/queues/${queue}/jobs`, condition: "always", body: bytes };
  const command = { type: "add", queue, jobs: sent } as const;
  const { answer, headers } = await jobs.change(context, request.headers, requested, command, "added");
  const results = answer.jobs.map((one) => addedToJson(queue, one));
  if (several !== undefined) return jsonResponse({ results }, 200, headers);
  const [{ status, id } = { status: 200, id: "" } as const] = results;
  if (status !== 422) return jsonResponse({ id }, status, headers);
  throw new Problem("job-key-reused", `the queue has another job with this key: ${id}`, { headers, extra: { id } });
}

async function list({ params, query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  const { queue } = params;
  const which = query.get(stateParameter) ?? "waiting";
  const wanted = { queue, which, ...pageIn(query) };
  const { jobs: found, next, revision, headers } = await jobs.listJobs(context, consistencyIn(query), wanted);
  const cursor = cursorOf(revision, next);
  return jsonResponse({ jobs: found.map(listedJobToJson), cursor, revision }, 200, headers);
}

/** Large data is left out of lists. `GET /jobs/{id}` has it. */
const listedJobToJson = (job: FoundJob): Json<typeof listedJobSchema> => {
  const { data, ...json } = jobToJson(job);
  return job.record.data === null ? { ...json, dataBytes: job.record.dataBytes } : { ...json, data };
};

/** Workflows at `/workflows`: their steps, and starting and listing their runs. Single runs are in `runs.ts`. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { continuesList } from "../../../../src/store/jobs/listing.ts";
import { readWorkflow } from "../../../../src/store/jobs/workflows/definition.ts";
import { runCountsKey, runId, workflowKey, workflowsPrefix } from "../../../../src/store/jobs/workflows/keys.ts";
import { countsForm, runStates } from "../../../../src/store/jobs/workflows/record.ts";
import { jsonBody } from "../../../http/bodies/bodies.ts";
import { about, anyJson, cursorField, fields, integer, named, revisionField } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { foreignCursor } from "../../../http/routing/cursors.ts";
import { choiceParameter, invalidQuery, textParameter } from "../../../http/routing/parameters.ts";
import { also, needs } from "../../../http/routing/permissions.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { atOneRevision, readVisible, readJobRecords } from "../job-records.ts";
import { change } from "../jobs.ts";
import { awaitDefinitions } from "./definitions/requests.ts";
import { defineWorkflow } from "../workflows.ts";
import { listRuns, runWithKey } from "../runs.ts";
import { waitOfRun, whyStepsWait } from "../waiting.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import {
  readResponseHeaders,
  readCodes,
  writeResponseHeaders,
  writeCodes,
  writeHeaders,
} from "../../../replica-client/route-parts.ts";
import { write } from "../../../replica-client/writes.ts";
import { jsonTextOf, withoutRounding } from "./job-json.ts";
import {
  requestPartsOf,
  cursorOf,
  keySchema,
  resourceSegment,
  orderIn,
  orderParameter,
  orderSchemas,
  pageIn,
  pageParameters,
} from "./requests.ts";
import { runChangedSchema, runFields, runToJson } from "./run-json.ts";
import { stepsToJson, stepSchema, workflowIn, workflowSchema, deadlineSchema } from "./workflow-json.ts";
import { refusalOf } from "../../../http/permissions/permit.ts";
import { lookingUp, onName } from "../../../../src/tokens/needs.ts";
import { onQueuesOfSteps, queueScopeOf } from "../permissions.ts";
import { queuesOf } from "../../../../src/store/jobs/workflows/queue-scope.ts";

const path = "/workflows/{workflow}";
const segments = { workflow: resourceSegment("a workflow") };
const stateParameter = choiceParameter(
  "state",
  "Lists only the runs in this state. If you give neither `state` nor `key`, Synod lists the runs that are `running`",
  runStates,
);
const keyParameter = textParameter("key", "Returns only the run that has this key", limits.jobs.jobKeyBytes);

const versionFields = {
  workflow: about("The name of the workflow", v.string()),
  version: about(
    "The current version of the workflow. It starts at 1, and grows by 1 each time you store a changed definition",
    integer,
  ),
};
const versionSchema = named("WorkflowVersion", fields(versionFields));
const pageSchema = named(
  "WorkflowPage",
  fields({ workflows: v.array(versionSchema), cursor: cursorField, revision: revisionField }),
);
const responseSchema = named(
  "Workflow",
  fields({
    ...versionFields,
    steps: about("The definition of each step, by the step's name", v.record(v.string(), stepSchema)),
    deadline: deadlineSchema,
    runs: about(
      "The number of the workflow's runs in each state",
      fields({ running: integer, done: integer, failed: integer, cancelled: integer }),
    ),
    revision: revisionField,
  }),
);
const runsSchema = named(
  "RunPage",
  fields({ runs: v.array(fields(runFields)), cursor: cursorField, revision: revisionField }),
);
const startSchema = named(
  "RunRequest",
  v.strictObject({
    input: about(
      "The input of the run, as any JSON value of up to 64 KiB. The jobs of the run get it as `data.input`",
      v.optional(anyJson, null),
    ),
    key: keySchema,
    ...orderSchemas,
    deadline: deadlineSchema,
  }),
);

const listRoute = route(
  {
    id: "listWorkflows",
    method: "GET",
    path: "/workflows",
    about: "list the workflows with their current versions",
    permission: needs("visible", "jobs:read"),
    parameters: [...pageParameters, ...consistencyParameters],
    responses: {
      200: {
        about: "A page of workflows, and the cursor for the next page",
        json: pageSchema,
        headers: readResponseHeaders,
      },
    },
    problems: [...readCodes, "invalid-cursor"],
    example: {
      after: ["setWorkflow"],
      url: "/workflows",
      status: 200,
      response: { workflows: [{ workflow: "video", version: 1 }], cursor: null, revision: 2 },
    },
  },
  () => [lookingUp("workflow")],
);

const showRoute = route({
  id: "getWorkflow",
  method: "GET",
  path,
  segments,
  about: "read the steps of a workflow, and its number of runs in each state",
  permission: needs("path", "jobs:read"),
  parameters: consistencyParameters,
  responses: {
    200: { about: "The current version of the workflow", json: responseSchema, headers: readResponseHeaders },
  },
  problems: [...readCodes, "workflow-not-found"],
  example: {
    after: ["setWorkflow"],
    url: "/workflows/video",
    status: 200,
    response: {
      workflow: "video",
      version: 1,
      steps: { encode: { queue: "encode", after: [] }, review: { event: "approved", after: ["encode"] } },
      runs: { running: 0, done: 0, failed: 0, cancelled: 0 },
      revision: 2,
    },
  },
});

const setRoute = route(
  {
    id: "setWorkflow",
    method: "PUT",
    path,
    segments,
    about: "create or change a workflow. Runs that have already started keep the old definition",
    permission: also(needs("path", "jobs:manage"), { steps: needs("body", "jobs:add", "jobs:read") }),
    headers: writeHeaders,
    body: withoutRounding(jsonBody(workflowSchema)),
    responses: {
      200: {
        about: "The workflow already existed. If the definition has changed, the workflow now has a new version",
        json: versionSchema,
        headers: writeResponseHeaders,
      },
      201: {
        about: "The workflow was created, and has the version 1",
        json: versionSchema,
        headers: writeResponseHeaders,
      },
    },
    problems: writeCodes,
    example: {
      url: "/workflows/video",
      body: { steps: { encode: { queue: "encode" }, review: { event: "approved", after: ["encode"] } } },
      status: 201,
      response: { workflow: "video", version: 1 },
    },
  },
  // `jobs:read` is needed on each queue, because whoever reads a run sees the results of its jobs.
  ({ body }) =>
    queuesOf(workflowIn(body.value).steps).flatMap((queue) => [onName("jobs:add", queue), onName("jobs:read", queue)]),
);

const deleteRoute = route({
  id: "deleteWorkflow",
  method: "DELETE",
  path,
  segments,
  about: "delete a workflow. Runs that have already started continue",
  permission: needs("path", "jobs:manage"),
  headers: writeHeaders,
  responses: {
    200: {
      about: "The workflow was deleted",
      json: fields({ workflow: v.string(), deleted: v.literal(true) }),
      headers: writeResponseHeaders,
    },
  },
  problems: [...writeCodes, "workflow-not-found"],
  example: {
    after: ["setWorkflow"],
    url: "/workflows/video",
    status: 200,
    response: { workflow: "video", deleted: true },
  },
});

const startRoute = route(
  {
    id: "startRun",
    method: "POST",
    path: `${path}/runs`,
    segments,
    about: "start a run of a workflow",
    permission: also(needs("path", "jobs:add"), { steps: needs("body", "jobs:add") }),
    headers: writeHeaders,
    body: withoutRounding(jsonBody(startSchema, limits.requests.operationsBodyBytes)),
    responses: {
      200: {
        about: "Synod started no run, because the workflow already had the same run under this `key`",
        json: runChangedSchema,
        headers: writeResponseHeaders,
      },
      201: { about: "The run was started", json: runChangedSchema, headers: writeResponseHeaders },
    },
    problems: [...writeCodes, "workflow-not-found", "run-key-reused", "queue-full"],
    example: {
      after: ["setWorkflow"],
      url: "/workflows/video/runs",
      body: { input: { src: "in/7.mp4" } },
      status: 201,
      response: { id: "video:3-0", state: "running" },
    },
  },
  () => [onQueuesOfSteps],
);

const runsRoute = route({
  id: "listRuns",
  method: "GET",
  path: `${path}/runs`,
  segments,
  about: "list the runs of a workflow that are in one state, or find a run by its key",
  permission: needs("path", "jobs:read"),
  parameters: [stateParameter, keyParameter, orderParameter, ...pageParameters, ...consistencyParameters],
  responses: {
    200: { about: "A page of runs, and the cursor for the next page", json: runsSchema, headers: readResponseHeaders },
  },
  problems: [...readCodes, "invalid-cursor"],
  example: {
    after: ["setWorkflow", "startRun"],
    url: "/workflows/video/runs?state=running",
    status: 200,
    response: {
      runs: [
        { id: "video:3-0", workflow: "video", version: 1, state: "running", priority: 5, createdAt: 1798266732204 },
      ],
      cursor: null,
      revision: 3,
    },
  },
});

export const workflowRoutes: readonly Served[] = [
  served(listRoute, list),
  served(showRoute, show),
  served(setRoute, set),
  served(deleteRoute, remove),
  served(startRoute, start),
  served(runsRoute, showRuns),
];

/** @param fault what is wrong with the declaration of the workflow. */
export const noWorkflow = (workflow: string, headers: Readonly<Record<string, string>>, fault?: string): Problem =>
  new Problem(
    "workflow-not-found",
    fault ?? `there is no workflow ${workflow}: check its name and the namespace, or define it first`,
    {
      headers,
    },
  );

async function list({ query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  await awaitDefinitions(context);
  const {
    items: entries,
    next,
    revision,
    headers,
  } = await readVisible(context, consistencyIn(query), workflowsPrefix, pageIn(query));
  const workflows = entries.map(({ key, version }) => ({ workflow: key.slice(workflowsPrefix.length), version }));
  return jsonResponse({ workflows, cursor: cursorOf(revision, next), revision }, 200, headers);
}

async function show({ params, query, context }: Call<typeof showRoute>): Responds<typeof showRoute> {
  const { workflow } = params;
  const fault = await awaitDefinitions(context, workflow);
  const keys = [workflowKey(workflow), runCountsKey(workflow)];
  const { entries, revision, headers } = await readJobRecords(context, consistencyIn(query), keys);
  const [stored, counts] = keys.map((key) => entries.get(key));
  if (stored === undefined) throw noWorkflow(workflow, headers, fault);
  const { steps, deadlineMs } = readWorkflow(stored.value);
  const definition = { steps: stepsToJson(steps), ...(deadlineMs === null ? {} : { deadline: deadlineMs / 1000 }) };
  const runs = counts === undefined ? countsForm.defaults : countsForm.read(counts.value);
  return jsonResponse({ workflow, version: stored.version, ...definition, runs, revision }, 200, headers);
}

async function set({ request, params, body, context }: Call<typeof setRoute>): Responds<typeof setRoute> {
  const { workflow } = params;
  const [definition, parts] = [workflowIn(body.value), requestPartsOf("PUT", `/workflows/${workflow}`, body.bytes)];
  const { version, isNew, headers } = await defineWorkflow(context, request.headers, parts, workflow, definition);
  return jsonResponse({ workflow, version }, version === 1 && isNew ? 201 : 200, headers);
}

async function remove({ request, params, context }: Call<typeof deleteRoute>): Responds<typeof deleteRoute> {
  const { workflow } = params;
  const operation = { type: "delete", key: workflowKey(workflow), condition: { type: "always" } } as const;
  const { outcome, headers } = await write(
    context,
    request.headers,
    requestPartsOf("DELETE", `/workflows/${workflow}`),
    operation,
    "deleted",
  );
  if (!outcome.existed) throw noWorkflow(workflow, headers);
  return jsonResponse({ workflow, deleted: true }, 200, headers);
}

async function start({ request, params, body, context }: Call<typeof startRoute>): Responds<typeof startRoute> {
  const { workflow } = params;
  const { bytes, value } = body;
  const { key = null, group = "", priority } = value;
  const deadline = value.deadline === undefined ? {} : { deadlineMs: value.deadline * 1000 };
  const command = {
    type: "start",
    workflow,
    input: jsonTextOf(value.input, "input"),
    key,
    group,
    priority,
    ...deadline,
    ...queueScopeOf(context),
  } as const;
  const fault = await awaitDefinitions(context, workflow);
  const requested = requestPartsOf("POST", `/workflows/${workflow}/runs`, bytes);
  const { answer, headers } = await change(context, request.headers, requested, { type: "run", command }, "run");
  if (answer.forbidden !== undefined) {
    const earlier = `under this idempotency key, the run was refused for the queue ${answer.forbidden}`;
    throw refusalOf(context, [onName("jobs:add", answer.forbidden)]) ?? new Problem("forbidden", earlier);
  }
  if (answer.found === null) throw noWorkflow(workflow, headers, fault);
  const { run, state, verdict } = answer.found;
  const id = runId({ workflow, run });
  if (verdict !== "conflict") return jsonResponse({ id, state }, verdict === "changed" ? 201 : 200, headers);
  throw new Problem("run-key-reused", `the workflow has another run with this key: ${id}`, { headers, extra: { id } });
}

async function showRuns({ params, query, context }: Call<typeof runsRoute>): Responds<typeof runsRoute> {
  const { workflow } = params;
  const [state, key, page] = [query.get(stateParameter), query.get(keyParameter), pageIn(query)];
  if (key !== null && page.after !== null) throw invalidQuery("key and cursor exclude each other");
  const wanted = { queue: workflow, which: `${state ?? "running"} runs`, ...page, ...orderIn(query) } as const;
  if (!continuesList(wanted)) throw foreignCursor();
  const { revision, headers, ...found } = await (key === null
    ? listRuns(context, consistencyIn(query), wanted)
    : atOneRevision(async () => runWithKey(context, consistencyIn(query), workflow, key)));
  const matching = found.runs.filter(({ record }) => record.state === (state ?? record.state));
  const running = matching.filter(({ record }) => record.state === "running").map(({ run }) => run);
  const waits = await whyStepsWait(context, revision, workflow, running);
  const runs = matching.map(({ run, record }) => ({
    ...runToJson({ workflow, run }, record),
    waiting: waitOfRun(waits.get(run)),
  }));
  return jsonResponse({ runs, cursor: cursorOf(revision, found.next), revision }, 200, headers);
}

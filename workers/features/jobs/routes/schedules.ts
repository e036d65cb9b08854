/** `/schedules`: sets, pauses, starts, deletes and previews schedules. The replicas start their planned jobs. */
import * as v from "valibot";
import { limits } from "../../../../src/support/limits.ts";
import { previewOf } from "../../../../src/planning/preview.ts";
import type { ScheduleCommand } from "../../../../src/store/jobs/schedules/commands.ts";
import { scheduleCodec, scheduleKey, schedulesPrefix } from "../../../../src/store/jobs/schedules/record.ts";
import { jobOfId } from "../../../../src/store/jobs/storage/keys.ts";
import { jsonBody, jsonOrDefaults } from "../../../http/bodies/bodies.ts";
import { about, cursorField, fields, named, revisionField } from "../../../http/bodies/schemas.ts";
import { jsonResponse } from "../../../http/responses/responses.ts";
import { wholeParameter } from "../../../http/routing/parameters.ts";
import { also, needs } from "../../../http/routing/permissions.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { route, served, type Call, type Responds, type Served } from "../../../http/routing/routes.ts";
import { readVisible } from "../job-records.ts";
import { change } from "../jobs.ts";
import { awaitDefinitions, takeFromCode } from "./definitions/requests.ts";
import { awaitMajorityApplied, read } from "../../../replica-client/reads.ts";
import { consistencyIn, consistencyParameters } from "../../../replica-client/consistency.ts";
import {
  readResponseHeaders,
  readCodes,
  writeResponseHeaders,
  writeCodes,
  writeHeaders,
} from "../../../replica-client/route-parts.ts";
import { withoutRounding } from "./job-json.ts";
import { requestPartsOf, cursorOf, resourceSegment, pageIn, pageParameters } from "./requests.ts";
import {
  previewFields,
  scheduleFields,
  scheduleSchema,
  settingsFields,
  setCommandIn,
  scheduleToJson,
  settingsToJson,
  undecidedText,
} from "./schedule-json.ts";
import { deletedWorkflows, outlookFields, outlookOf } from "./schedule-outlook.ts";
import { noWorkflow } from "./workflows.ts";
import { lookingUp, onName } from "../../../../src/tokens/needs.ts";
import { demandSteps, demandTarget, needsOfTarget, onQueuesOfSteps, queueScopeOf } from "../permissions.ts";
import { workflowKey } from "../../../../src/store/jobs/workflows/keys.ts";

const path = "/schedules/{schedule}";
const segments = { schedule: resourceSegment("a schedule") };
const previewedTimes = 5;
const nextParameter = wholeParameter(
  "next",
  `How many of the next planned times the response lists. By default ${previewedTimes}`,
  0,
  limits.jobs.plannedAtOnce,
);

const pageSchema = named(
  "SchedulePage",
  fields({
    schedules: v.array(fields({ ...scheduleFields, ...outlookFields })),
    cursor: cursorField,
    revision: revisionField,
  }),
);
const detailsSchema = named(
  "Schedule",
  fields({ ...scheduleFields, ...outlookFields, ...previewFields, revision: revisionField }),
);
const storedSchema = named(
  "ScheduleStored",
  fields({
    ...settingsFields,
    started: v.optional(scheduleFields.started),
    skipped: v.optional(scheduleFields.skipped),
    ...previewFields,
  }),
);

/** The permission of the routes that make a schedule start jobs or runs. */
const starting = also(needs("path", "jobs:manage"), { target: needs("body", "jobs:add") });

const listRoute = route(
  {
    id: "listSchedules",
    method: "GET",
    path: "/schedules",
    about: "list the schedules",
    permission: needs("visible", "jobs:read"),
    parameters: [...pageParameters, ...consistencyParameters],
    responses: {
      200: {
        about: "A page of schedules, and the cursor for the next page",
        json: pageSchema,
        headers: readResponseHeaders,
      },
    },
    problems: [...readCodes, "invalid-cursor"],
    example: {
      after: ["setSchedule"],
      url: "/schedules",
      status: 200,
      response: {
        schedules: [
          {
            schedule: "yearly",
            cron: "30 2 1 1 *",
            zone: "Europe/Berlin",
            missed: "latest",
            overlap: "allow",
            jitter: 0,
            paused: false,
            job: { queue: "reports", data: null, priority: 5 },
            started: 0,
            skipped: 0,
            nextAt: "2027-01-01T01:30:00Z",
            nextStartAt: "2027-01-01T01:30:00Z",
          },
        ],
        cursor: null,
        revision: 3,
      },
    },
  },
  () => [lookingUp("schedule", "workflow")],
);

const showRoute = route(
  {
    id: "getSchedule",
    method: "GET",
    path,
    segments,
    about: "read one schedule, with the last job or run that it started, and its next planned times",
    permission: needs("path", "jobs:read"),
    parameters: [nextParameter, ...consistencyParameters],
    responses: { 200: { about: "The schedule", json: detailsSchema, headers: readResponseHeaders } },
    problems: [...readCodes, "schedule-not-found"],
    example: {
      after: ["setSchedule"],
      url: "/schedules/yearly?next=1",
      status: 200,
      response: {
        schedule: "yearly",
        cron: "30 2 1 1 *",
        zone: "Europe/Berlin",
        missed: "latest",
        overlap: "allow",
        jitter: 0,
        paused: false,
        job: { queue: "reports", data: null, priority: 5 },
        started: 0,
        skipped: 0,
        nextAt: "2027-01-01T01:30:00Z",
        nextStartAt: "2027-01-01T01:30:00Z",
        next: [{ at: "2027-01-01T01:30:00Z", local: "2027-01-01 02:30" }],
        revision: 3,
      },
    },
  },
  () => [lookingUp("workflow")],
);

const setRoute = route(
  {
    id: "setSchedule",
    method: "PUT",
    path,
    segments,
    about:
      "create or replace a schedule, which starts a job or a run at the times of a cron pattern, or at a fixed " +
      "interval",
    permission: starting,
    headers: writeHeaders,
    body: withoutRounding(jsonBody(scheduleSchema, limits.requests.operationsBodyBytes)),
    responses: {
      200: {
        about: "The schedule already existed, and now has these settings",
        json: storedSchema,
        headers: writeResponseHeaders,
      },
      201: { about: "The schedule was created", json: storedSchema, headers: writeResponseHeaders },
    },
    problems: [...writeCodes, "workflow-not-found"],
    example: {
      url: "/schedules/yearly",
      body: { cron: "30 2 1 1 *", zone: "Europe/Berlin", job: { queue: "reports" } },
      status: 201,
      response: {
        schedule: "yearly",
        cron: "30 2 1 1 *",
        zone: "Europe/Berlin",
        missed: "latest",
        overlap: "allow",
        jitter: 0,
        paused: false,
        job: { queue: "reports", data: null, priority: 5 },
        started: 0,
        skipped: 0,
        next: [{ at: "2027-01-01T01:30:00Z", local: "2027-01-01 02:30" }],
      },
    },
  },
  ({ params, body, context }) => {
    const { kind, name } = setCommandIn(params.schedule, body.value, context.clock()).settings.target;
    return [onName("jobs:add", name), ...(kind === "run" ? [onQueuesOfSteps] : [])];
  },
);

const deleteRoute = route({
  id: "deleteSchedule",
  method: "DELETE",
  path,
  segments,
  about: "delete a schedule. Jobs and runs that it has already started continue",
  permission: needs("path", "jobs:manage"),
  headers: writeHeaders,
  responses: {
    200: {
      about: "The schedule was deleted",
      json: fields({ schedule: v.string(), deleted: v.literal(true) }),
      headers: writeResponseHeaders,
    },
  },
  problems: [...writeCodes, "schedule-not-found"],
  example: {
    after: ["setSchedule"],
    url: "/schedules/yearly",
    status: 200,
    response: { schedule: "yearly", deleted: true },
  },
});

const noFields = jsonOrDefaults(v.strictObject({}));
const pausedSchema = named(
  "SchedulePaused",
  fields({
    schedule: about("The name of the schedule", v.string()),
    paused: about("True if the schedule is now paused", v.boolean()),
  }),
);

const pausingRoute = (verb: "pause" | "resume", purpose: string) =>
  route(
    {
      id: `${verb}Schedule`,
      method: "POST",
      path: `${path}/${verb}`,
      segments,
      about: purpose,
      permission: verb === "resume" ? starting : needs("path", "jobs:manage"),
      headers: writeHeaders,
      body: noFields,
      responses: {
        200: { about: "Whether the schedule is paused now", json: pausedSchema, headers: writeResponseHeaders },
      },
      problems: [...writeCodes, "schedule-not-found"],
      example: {
        after: ["setSchedule"],
        url: `/schedules/yearly/${verb}`,
        body: {},
        status: 200,
        response: { schedule: "yearly", paused: verb === "pause" },
      },
    },
    verb === "resume" ? () => needsOfTarget : undefined,
  );

const pauseRoute = pausingRoute("pause", "pause a schedule, so that it starts nothing at its planned times");
const resumeRoute = pausingRoute(
  "resume",
  "resume a paused schedule. Synod starts nothing for the planned times that passed during the pause",
);

const startedSchema = named(
  "ScheduleStarted",
  fields({
    schedule: about("The name of the schedule", v.string()),
    kind: about("Whether the schedule has added a job, or has started a run of a workflow", v.picklist(["job", "run"])),
    id: about("The id of the new job or run", v.string()),
  }),
);

const startRoute = route(
  {
    id: "startSchedule",
    method: "POST",
    path: `${path}/start`,
    segments,
    about: "start the job or run of a schedule now, even if the schedule is paused",
    permission: starting,
    headers: writeHeaders,
    body: jsonOrDefaults(
      v.strictObject({
        mayCancel: about(
          'With `overlap: "replace"`, a start cancels the previous job or run if that has not ended. If you pass an id, ' +
            "Synod refuses a start that would cancel any other. With `null`, it refuses a start that would cancel anything",
          v.optional(
            v.nullable(
              v.pipe(
                v.string(),
                v.check((id) => jobOfId(id) !== null, "must be the id of a job or run"),
              ),
            ),
          ),
        ),
      }),
    ),
    responses: { 201: { about: "The new job or run", json: startedSchema, headers: writeResponseHeaders } },
    problems: [...writeCodes, "schedule-not-found", "workflow-not-found", "schedule-overlap", "queue-full"],
    example: {
      after: ["setSchedule"],
      url: "/schedules/yearly/start",
      body: {},
      status: 201,
      response: { schedule: "yearly", kind: "job", id: "reports:4-0" },
    },
  },
  () => needsOfTarget,
);

export const scheduleRoutes: readonly Served[] = [
  served(listRoute, list),
  served(showRoute, show),
  served(setRoute, set),
  served(deleteRoute, remove),
  served(pauseRoute, async (call) => setPaused(call, "pause")),
  served(resumeRoute, async (call) => setPaused(call, "resume")),
  served(startRoute, start),
];

const declaredWarning =
  "A Worker has declared this schedule. While it does, Synod restores the settings from its code.";

const noSchedule = (schedule: string, headers: Readonly<Record<string, string>>): Problem =>
  new Problem("schedule-not-found", `there is no schedule ${schedule}`, { headers });

async function list({ query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  await awaitDefinitions(context);
  const {
    items: entries,
    next,
    revision,
    headers,
  } = await readVisible(context, consistencyIn(query), schedulesPrefix, pageIn(query));
  const stored = entries.map(
    ({ key, value }) => [key.slice(schedulesPrefix.length), scheduleCodec.read(value)] as const,
  );
  const deleted = await deletedWorkflows(
    context,
    revision,
    stored.map(([, record]) => record),
  );
  const schedules = stored.map(([name, record]) => ({
    ...scheduleToJson(name, record),
    ...outlookOf(name, record, deleted),
  }));
  return jsonResponse({ schedules, cursor: cursorOf(revision, next), revision }, 200, headers);
}

async function show({ params, query, context }: Call<typeof showRoute>): Responds<typeof showRoute> {
  const { schedule } = params;
  await awaitDefinitions(context);
  const count = query.get(nextParameter) ?? previewedTimes;
  const request = { type: "get", key: scheduleKey(schedule) } as const;
  const { result, revision, headers } = await read(context, consistencyIn(query), request, "entry");
  if (result.entry === null) throw noSchedule(schedule, headers);
  const record = scheduleCodec.read(result.entry.value);
  const preview = previewOf(record.cron, record.zone, record.settledTo, record.next, record.paused ? 0 : count);
  const outlook = outlookOf(schedule, record, await deletedWorkflows(context, revision, [record]));
  return jsonResponse({ ...scheduleToJson(schedule, record), ...outlook, ...preview, revision }, 200, headers);
}

/** @param suffix the part of the path after the schedule's name. */
async function changeSchedule({ request, context }: Call, command: ScheduleCommand, suffix = "", body?: Uint8Array) {
  const parts = requestPartsOf(request.method, `/schedules/${command.schedule}${suffix}`, body);
  const { answer, headers } = await change(context, request.headers, parts, { type: "schedule", command }, "schedule");
  if (answer.verdict !== "missing") return { ...answer, headers };
  throw command.type === "set"
    ? noWorkflow(command.settings.target.name, headers)
    : noSchedule(command.schedule, headers);
}

async function set(call: Call<typeof setRoute>): Responds<typeof setRoute> {
  const {
    params: { schedule },
    body,
    context,
  } = call;
  const sent = setCommandIn(schedule, body.value, context.clock());
  const { target } = sent.settings;
  await awaitDefinitions(context, target.kind === "run" ? target.name : undefined);
  if (target.kind === "run") await demandSteps(context, workflowKey(target.name));
  const wasDeclared = await takeFromCode(context, schedule);
  const scope = queueScopeOf(context);
  const settings = { ...sent.settings, target: { ...target, ...(target.kind === "run" && scope) } };
  const { verdict, settledTo, state, headers } = await changeSchedule(
    call,
    { ...sent, settings, ...(scope.queues && { keepsLastIn: scope.queues }) },
    "",
    body.bytes,
  );
  if (verdict === "undecided") throw new Problem("invalid-body", undecidedText(target.name), { headers });
  await awaitMajorityApplied(context);
  const paused = state?.paused ?? false;
  const preview = previewOf(settings.cron, settings.zone, settledTo, null, paused ? 0 : previewedTimes);
  const stored = {
    ...settingsToJson(schedule, settings, paused),
    ...state,
    ...preview,
    ...(wasDeclared && { warning: declaredWarning }),
  };
  return jsonResponse(stored, verdict === "created" ? 201 : 200, headers);
}

async function remove(call: Call<typeof deleteRoute>): Responds<typeof deleteRoute> {
  const { schedule } = call.params;
  const { headers } = await changeSchedule(call, { type: "delete", schedule });
  return jsonResponse({ schedule, deleted: true }, 200, headers);
}

async function setPaused(call: Call<typeof pauseRoute>, type: "pause" | "resume"): Responds<typeof pauseRoute> {
  const { schedule } = call.params;
  await awaitDefinitions(call.context);
  if (type === "resume") await demandTarget(call.context, schedule);
  const { headers } = await changeSchedule(call, { type, schedule }, `/${type}`);
  const paused = type === "pause";
  if (!paused) await awaitMajorityApplied(call.context);
  return jsonResponse({ schedule, paused }, 200, headers);
}

async function start(call: Call<typeof startRoute>): Responds<typeof startRoute> {
  const { schedule } = call.params;
  await awaitDefinitions(call.context);
  await demandTarget(call.context, schedule);
  const { mayCancel } = call.body.value;
  const command = { type: "start", schedule, ...(mayCancel !== undefined && { mayCancel }) } as const;
  // An empty body and `{}` are the same request for an idempotency key.
  const body = mayCancel === undefined ? undefined : call.body.bytes;
  const { verdict, last, headers } = await changeSchedule(call, command, "/start", body);
  if (verdict === "forbidden") {
    const detail =
      "the workflow has a queue to which the author of the schedule may not add jobs: set the schedule again";
    throw new Problem("forbidden", detail, { headers });
  }
  if (last === undefined)
    throw new Problem("workflow-not-found", "the workflow of the schedule was deleted", { headers });
  if (verdict === "changed") return jsonResponse({ schedule, ...last }, 201, headers);
  const why =
    verdict === "outdated"
      ? "this start may not cancel it: look at it first"
      : "overlap is skip: wait for it, or cancel it";
  const detail = `the ${last.kind} ${last.id} has not ended, and ${why}`;
  throw new Problem("schedule-overlap", detail, { headers, extra: { id: last.id } });
}

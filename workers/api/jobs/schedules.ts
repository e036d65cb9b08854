/** Schedules at `/schedules`: setting and deleting them, and their next planned times. Replicas start their jobs. */
import * as v from "valibot";
import { limits } from "../../../src/support/limits.ts";
import { previewOf } from "../../../src/jobs/preview.ts";
import { scheduleCodec, scheduleKey, schedulesPrefix } from "../../../src/store/schedules/record.ts";
import { jsonBody } from "../../http/bodies/bodies.ts";
import { cursorField, fields, named, revisionField } from "../../http/bodies/schemas.ts";
import { jsonResponse } from "../../http/responses/responses.ts";
import { wholeParameter } from "../../http/routing/parameters.ts";
import { needs } from "../../http/routing/permissions.ts";
import { Problem } from "../../http/responses/problems.ts";
import { route, served } from "../../http/routing/routes.ts";
import type { Call, Responds, Served } from "../../http/routing/routes.ts";
import { readPage } from "../../operations/jobs/job-records.ts";
import { change } from "../../operations/jobs/jobs.ts";
import { read } from "../../replica-client/reads.ts";
import { consistencyIn, consistencyParameters } from "../../replica-client/consistency.ts";
import {
  readResponseHeaders,
  readCodes,
  writeResponseHeaders,
  writeCodes,
  writeHeaders,
} from "../../replica-client/route-parts.ts";
import { awaitMajorityApplied } from "../../replica-client/majority-applied.ts";
import { withoutRounding } from "./job-json.ts";
import { requestPartsOf, cursorOf, nameSegment, pageIn, pageParameters } from "./requests.ts";
import {
  previewFields,
  scheduleFields,
  scheduleSchema,
  settingsFields,
  settingsIn,
  scheduleToJson,
  settingsToJson,
} from "./schedule-json.ts";
import { noWorkflow } from "./workflows.ts";

const path = "/schedules/{schedule}";
const segments = { schedule: nameSegment("a schedule") };
const timesToJson = 5;
const nextParameter = wholeParameter(
  "next",
  `Planned times to show; by default ${timesToJson}`,
  0,
  limits.plannedAtOnce,
);

const pageSchema = named(
  "SchedulePage",
  fields({ schedules: v.array(fields(scheduleFields)), cursor: cursorField, revision: revisionField }),
);
const responseSchema = named("Schedule", fields({ ...scheduleFields, ...previewFields, revision: revisionField }));
const storedSchema = named("ScheduleStored", fields({ ...settingsFields, ...previewFields }));

const listRoute = route({
  id: "listSchedules",
  method: "GET",
  path: "/schedules",
  about: "the schedules, page by page",
  permission: needs("visible", "jobs:read"),
  parameters: [...pageParameters, ...consistencyParameters],
  responses: {
    200: {
      about: "A page of schedules, and the cursor of the next one",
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
          job: { queue: "reports", data: null, priority: 5 },
          started: 0,
          skipped: 0,
        },
      ],
      cursor: null,
      revision: 3,
    },
  },
});

const showRoute = route({
  id: "getSchedule",
  method: "GET",
  path,
  segments,
  about: "one schedule with its last job and its next planned times",
  permission: needs("path", "jobs:read"),
  parameters: [nextParameter, ...consistencyParameters],
  responses: { 200: { about: "The schedule", json: responseSchema, headers: readResponseHeaders } },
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
      job: { queue: "reports", data: null, priority: 5 },
      started: 0,
      skipped: 0,
      next: [{ at: "2027-01-01T01:30:00Z", local: "2027-01-01 02:30" }],
      revision: 3,
    },
  },
});

const setRoute = route({
  id: "setSchedule",
  method: "PUT",
  path,
  segments,
  about: "start a job or a run at the times of a cron pattern",
  permission: needs("body", "jobs:write"),
  headers: writeHeaders,
  body: withoutRounding(jsonBody(scheduleSchema, limits.operationsBodyBytes)),
  responses: {
    200: { about: "The schedule existed", json: storedSchema, headers: writeResponseHeaders },
    201: { about: "The schedule is new", json: storedSchema, headers: writeResponseHeaders },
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
      job: { queue: "reports", data: null, priority: 5 },
      next: [{ at: "2027-01-01T01:30:00Z", local: "2027-01-01 02:30" }],
    },
  },
});

const deleteRoute = route({
  id: "deleteSchedule",
  method: "DELETE",
  path,
  segments,
  about: "delete a schedule; jobs that it has started go on",
  permission: needs("path", "jobs:write"),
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

export const scheduleRoutes: readonly Served[] = [
  served(listRoute, list),
  served(showRoute, show),
  served(setRoute, set),
  served(deleteRoute, remove),
];

const noSchedule = (schedule: string, headers: Readonly<Record<string, string>>): Problem =>
  new Problem("schedule-not-found", `there is no schedule ${schedule}`, { headers });

async function list({ query, context }: Call<typeof listRoute>): Responds<typeof listRoute> {
  const { entries, next, revision, headers } = await readPage(
    context,
    consistencyIn(query),
    schedulesPrefix,
    pageIn(query),
  );
  const schedules = entries.map(({ key, value }) =>
    scheduleToJson(key.slice(schedulesPrefix.length), scheduleCodec.read(value)),
  );
  return jsonResponse({ schedules, cursor: cursorOf(revision, next), revision }, 200, headers);
}

async function show({ params, query, context }: Call<typeof showRoute>): Responds<typeof showRoute> {
  const { schedule } = params;
  const count = query.get(nextParameter) ?? timesToJson;
  const request = { type: "get", key: scheduleKey(schedule) } as const;
  const { result, revision, headers } = await read(context, consistencyIn(query), request, "entry");
  if (result.entry === null) throw noSchedule(schedule, headers);
  const record = scheduleCodec.read(result.entry.value);
  const preview = previewOf(record.cron, record.zone, record.settledTo, record.next, count);
  return jsonResponse({ ...scheduleToJson(schedule, record), ...preview, revision }, 200, headers);
}

async function set({ request, params, body, context }: Call<typeof setRoute>): Responds<typeof setRoute> {
  const { schedule } = params;
  const { bytes, value } = body;
  const settings = settingsIn(value, context.clock());
  const command = { type: "schedule", command: { type: "set", schedule, settings } } as const;
  const { answer, headers } = await change(
    context,
    request.headers,
    requestPartsOf("PUT", `/schedules/${schedule}`, bytes),
    command,
    "schedule",
  );
  if (answer.verdict === "missing") throw noWorkflow(settings.target.name, headers);
  await awaitMajorityApplied(context);
  const preview = previewOf(settings.cron, settings.zone, answer.settledTo, null, timesToJson);
  return jsonResponse(
    { ...settingsToJson(schedule, settings), ...preview },
    answer.verdict === "created" ? 201 : 200,
    headers,
  );
}

async function remove({ request, params, context }: Call<typeof deleteRoute>): Responds<typeof deleteRoute> {
  const { schedule } = params;
  const command = { type: "schedule", command: { type: "delete", schedule } } as const;
  const { answer, headers } = await change(
    context,
    request.headers,
    requestPartsOf("DELETE", `/schedules/${schedule}`),
    command,
    "schedule",
  );
  if (answer.verdict === "missing") throw noSchedule(schedule, headers);
  return jsonResponse({ schedule, deleted: true }, 200, headers);
}

/** The responses of the routes below `/queues`. */
import * as v from "valibot";
import {
  about,
  anyJson,
  cursorField,
  fields,
  integer,
  named,
  revisionField,
  seconds,
} from "../../http/bodies/schemas.ts";
import { jobFields } from "./job-json.ts";
import { pushResponseSchema } from "./push-settings.ts";

const settingsFields = {
  queue: v.string(),
  lease: seconds,
  attempts: integer,
  concurrency: v.nullable(integer),
  perGroup: v.nullable(integer),
  startWithin: seconds,
  push: v.optional(pushResponseSchema),
  revision: revisionField,
};

export const configuredSchema = named("QueueConfigured", fields(settingsFields));

export const queueSchema = named(
  "Queue",
  fields({
    ...settingsFields,
    jobs: fields({ waiting: integer, running: integer, done: integer, dead: integer, cancelled: integer }),
    oldestReadyAt: about("Since when the oldest ready job has waited, in ms since 1970", v.nullable(integer)),
  }),
);

export const addedSchema = named("JobAdded", fields({ id: v.string() }));

export const addResultSchema = named(
  "AddResult",
  fields({
    status: about(
      "201: added. 200: the queue already had this job. 422: not added, because the job `id` has its key",
      v.picklist([200, 201, 422]),
    ),
    id: v.string(),
    code: v.optional(v.literal("job-key-reused")),
  }),
);

export const addResultsSchema = named("AddResults", fields({ results: v.array(addResultSchema) }));

export const listedJobSchema = fields({
  ...jobFields,
  data: v.optional(anyJson),
  dataBytes: about("Instead of large `data`: its size", v.optional(integer)),
});

export const jobPageSchema = named(
  "JobPage",
  fields({ jobs: v.array(listedJobSchema), cursor: cursorField, revision: revisionField }),
);

const claimedSchema = named(
  "ClaimedJob",
  fields({
    id: v.string(),
    attempt: integer,
    token: about("The fencing token of this attempt", integer),
    data: anyJson,
    checkpoint: about("That of an earlier attempt, or null", v.unknown()),
    key: v.optional(v.string()),
  }),
);

export const claimsSchema = named("Claim", fields({ jobs: v.array(claimedSchema), lease: seconds }));

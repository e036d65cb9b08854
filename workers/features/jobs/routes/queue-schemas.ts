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
} from "../../../http/bodies/schemas.ts";
import { jobStates } from "../../../../src/store/jobs/storage/record.ts";
import { jobFields, jobStateSchema } from "./job-json.ts";
import { settingsFields } from "./queue-settings.ts";
import { waitingField } from "./waiting-json.ts";
import { throughputSchema } from "./throughput-json.ts";
import { ignoredFields } from "../../../../src/store/jobs/queues/job-commands.ts";

export const configuredSchema = named(
  "QueueConfigured",
  fields({ queue: v.string(), ...settingsFields, revision: revisionField }),
);

const queueFields = {
  queue: v.string(),
  ...settingsFields,
  jobs: fields({ waiting: integer, running: integer, done: integer, dead: integer, cancelled: integer }),
  waiting: waitingField,
  bytes: about("The data, large checkpoints and long errors of waiting, running and dead jobs", integer),
  throughput: about("With `throughput=true`", v.optional(throughputSchema)),
  handler: about(
    "Where a Worker has a handler for the queue: the export `Jobs`, or a service binding",
    v.optional(v.string()),
  ),
  pushBackoff: about(
    "While the push URL refuses requests: when the next one may be sent, in ms since 1970, and the last refusal",
    v.optional(fields({ until: integer, message: v.string() })),
  ),
  pending: about(
    "Bulk changes that are not finished, in their order",
    v.array(fields({ action: v.picklist(["retry", "delete"]), state: v.picklist([...jobStates, "all"]) })),
  ),
};

const oldestReadyAt = about("Since when the oldest ready job has waited, in ms since 1970", v.nullable(integer));

export const queueSchema = named(
  "Queue",
  fields({
    ...queueFields,
    oldestReadyAt,
    revision: revisionField,
  }),
);

export const queuePageSchema = named(
  "QueuePage",
  fields({
    queues: v.array(named("ListedQueue", fields({ ...queueFields, oldestReadyAt: v.optional(oldestReadyAt) }))),
    cursor: cursorField,
    revision: revisionField,
  }),
);

const addedFields = {
  id: v.string(),
  replaced: about("The waiting job that was cancelled for this one", v.optional(v.string())),
  state: about("If the queue already had this job", v.optional(jobStateSchema)),
  ignored: about(
    "The fields of the request that the existing job does not follow",
    v.optional(v.array(v.picklist(ignoredFields))),
  ),
};

export const addedSchema = named("JobAdded", fields(addedFields));

export const addResultSchema = named(
  "AddResult",
  fields({
    status: about(
      "201: added. 200: the queue already had this job. 422: not added, because the job `id` has its key",
      v.picklist([200, 201, 422]),
    ),
    ...addedFields,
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
    timeout: about("Seconds until the attempt must stop, if the queue has a timeout", v.optional(v.number())),
  }),
);

export const claimsSchema = named("Claim", fields({ jobs: v.array(claimedSchema), lease: seconds }));

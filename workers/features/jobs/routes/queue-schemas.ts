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
  fields({ queue: about("The name of the queue", v.string()), ...settingsFields, revision: revisionField }),
);

const queueFields = {
  queue: about("The name of the queue", v.string()),
  ...settingsFields,
  jobs: about(
    "The number of the queue's jobs in each state",
    fields({ waiting: integer, running: integer, done: integer, dead: integer, cancelled: integer }),
  ),
  waiting: waitingField,
  bytes: about(
    "The total size of the queue's waiting, running and dead jobs, in bytes. The size includes their data, " +
      "checkpoints above 1 KiB, and error messages above 256 bytes",
    integer,
  ),
  throughput: about(
    "Counts of added, done and dead jobs and of failed attempts, in total and for the last hour. Present only if " +
      "the HTTP request has `throughput=true`",
    v.optional(throughputSchema),
  ),
  handler: about(
    "Present if a handler in a Cloudflare Worker runs the queue's jobs. The value is `Jobs` if the handler is in " +
      "the same Worker as Synod. Otherwise it is the name of the service binding to the handler's Worker",
    v.optional(v.string()),
  ),
  pushBackoff: about(
    "Present while the queue's push URL refuses jobs, for example with the status 429. Synod sends no job before " +
      "the time `until`, in milliseconds since 1970. `message` describes the last refusal",
    v.optional(fields({ until: integer, message: v.string() })),
  ),
  pending: about(
    "The requests to retry or delete many jobs that Synod has not finished yet, oldest first. `state` says which " +
      "jobs a request affects, and is `all` if the whole queue is being deleted",
    v.array(fields({ action: v.picklist(["retry", "delete"]), state: v.picklist([...jobStates, "all"]) })),
  ),
};

const oldestReadyAt = about(
  "When the longest-waiting job became ready to start, in milliseconds since 1970. Null if no job is ready. " +
    "If this time is long ago, the queue may have too few workers. " +
    "A list of queues has this field only if the HTTP request has `ages=true`",
  v.nullable(integer),
);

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
    sharedQueues: about(
      "The queues that several Workers declare in this namespace, also those without jobs. `handlers` names these " +
        "Workers as the field `handler` of a queue does, and none of them gets its jobs. Each page has the whole " +
        "list. Present only if Synod is connected to the handlers of several Workers, and all of them answer",
      v.optional(v.array(fields({ queue: v.string(), handlers: v.array(v.string()) }))),
    ),
    cursor: cursorField,
    revision: revisionField,
  }),
);

const addedFields = {
  id: about(
    "The id of the new job. If Synod added no job because another job has the `key`, this is the id of that other job",
    v.string(),
  ),
  replaced: about(
    "The id of the waiting job that had the same `key`, and that Synod cancelled because `onConflict` is `replace`",
    v.optional(v.string()),
  ),
  state: about(
    "The state of the existing job. Present only if Synod added no job, because the queue already had the same " +
      "job under this `key`",
    v.optional(jobStateSchema),
  ),
  ignored: about(
    "Present if the queue already had the same job, but with another value of `delay` or `attempts`. The list " +
      "names the fields that differ. The existing job keeps its own values",
    v.optional(v.array(v.picklist(ignoredFields))),
  ),
};

export const addedSchema = named("JobAdded", fields(addedFields));

export const addResultSchema = named(
  "AddResult",
  fields({
    status: about(
      "201 means that Synod added the job. 200 means that the queue already had the same job under this `key`. " +
        "422 means that Synod refused the job, because a job with different `data`, `group` or `priority` has the " +
        "`key`",
      v.picklist([200, 201, 422]),
    ),
    ...addedFields,
    code: about("The error code. Present only if `status` is 422", v.optional(v.literal("job-key-reused"))),
  }),
);

export const addResultsSchema = named(
  "AddResults",
  fields({ results: about("The result for each job, in the order of the request", v.array(addResultSchema)) }),
);

export const listedJobSchema = fields({
  ...jobFields,
  data: about(
    "The data with which the job was added. If you list the jobs in a state, the list leaves out data above " +
      "1 KiB. Read the job by its id to get such data",
    v.optional(anyJson),
  ),
  dataBytes: about(
    "The size of the job's data, in bytes. Present only if the list leaves out `data`",
    v.optional(integer),
  ),
});

export const jobPageSchema = named(
  "JobPage",
  fields({ jobs: v.array(listedJobSchema), cursor: cursorField, revision: revisionField }),
);

const claimedSchema = named(
  "ClaimedJob",
  fields({
    id: about("The job's id, which is the same in all attempts", v.string()),
    attempt: about("The number of this attempt, counted from 1", integer),
    token: about(
      "A number that identifies this attempt, and grows with each attempt (a fencing token). Send it with each " +
        "report on the job",
      integer,
    ),
    data: about("The data with which the job was added", anyJson),
    checkpoint: about(
      "The last checkpoint that an earlier attempt at this job saved, or null if there is none",
      v.unknown(),
    ),
    key: about("The `key` with which the job was added", v.optional(v.string())),
    timeout: about(
      "The time in seconds after which the worker must stop this attempt. Present only if the queue has a `timeout`",
      v.optional(v.number()),
    ),
  }),
);

export const claimsSchema = named(
  "Claim",
  fields({
    jobs: about("The jobs that the worker must now run. Empty if no job could start", v.array(claimedSchema)),
    lease: about(
      "The length of the lease in seconds. The attempts fail if the worker sends no report to `POST /attempts` " +
        "for this long",
      seconds,
    ),
  }),
);

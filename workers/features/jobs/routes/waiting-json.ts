/** The member `waiting` of jobs, queues, runs and steps. */
import * as v from "valibot";
import { waitReasons } from "../../../../src/store/jobs/waits/wait.ts";
import { about, fields, integer, named } from "../../../http/bodies/schemas.ts";

const optionalText = (meaning: string) => about(meaning, v.optional(v.string()));

const waitingSchema = named(
  "Waiting",
  fields({
    reason: about(
      "The reason for the wait, as a code for programs. Later versions of Synod may add further codes",
      v.picklist(waitReasons),
    ),
    message: about(
      "The reason for the wait, as a sentence for people. The wording may change between versions of Synod",
      v.string(),
    ),
    stalled: about(
      "Present if the wait will not end until a person acts, for example by resuming the queue or starting a worker",
      v.optional(v.literal(true)),
    ),
    lacksHandler: about(
      "With the reason `no-worker`, present if the app has job handlers, but none for this queue",
      v.optional(v.literal(true)),
    ),
    since: about(
      "The time since which no worker has asked the queue for a job, in milliseconds since 1970. Present only with " +
        "the reasons `no-worker`, `workers-busy` and `ready`",
      v.optional(integer),
    ),
    until: about(
      "When the wait ends, in milliseconds since 1970. If a step waits for an event, the step fails at this time " +
        "unless the event has arrived",
      v.optional(integer),
    ),
    queue: optionalText("The name of the queue in which the job waits"),
    job: optionalText("The id of the job that causes the wait, such as a job that is pausing after a failed attempt"),
    step: optionalText("The name of the waiting step, if a run or one of its steps waits"),
    event: optionalText("The name of the event that the step waits for"),
    group: optionalText("With the reason `group`, the name of the group whose jobs have to wait"),
    error: optionalText(
      "The last error of the job, or of the queue's push URL. Only the first line is shown, shortened to 200 " +
        "characters",
    ),
  }),
);

export const waitingField = about(
  "The reason why this job, queue, run or step is waiting. Absent if nothing is waiting",
  v.optional(waitingSchema),
);

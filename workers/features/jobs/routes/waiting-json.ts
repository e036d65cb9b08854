/** The member `waiting` of jobs, queues, runs and steps. */
import * as v from "valibot";
import { waitReasons } from "../../../../src/store/jobs/waits/wait.ts";
import { about, fields, integer, named } from "../../../http/bodies/schemas.ts";

const optionalText = (meaning: string) => about(meaning, v.optional(v.string()));

const waitingSchema = named(
  "Waiting",
  fields({
    reason: about("The kind of cause. Later versions may add kinds", v.picklist(waitReasons)),
    message: about("The cause in words, for people", v.string()),
    stalled: about("The wait will not end until a person acts", v.optional(v.literal(true))),
    since: about("No worker has asked for a job since then, in ms since 1970", v.optional(integer)),
    until: about("When this wait ends, in ms since 1970", v.optional(integer)),
    queue: optionalText("The queue in which the job waits"),
    job: optionalText("The id of the job that is waited for"),
    step: optionalText("The step of the run that waits"),
    event: optionalText("The event that the step waits for"),
    group: optionalText("The group that is at a limit"),
    error: optionalText("The first line of the last error, up to 200 characters"),
  }),
);

export const waitingField = about("Why it waits", v.optional(waitingSchema));

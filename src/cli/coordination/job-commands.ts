/** The declarations of `synod enqueue` and `synod work`, which `jobs.ts` implements. */
import { command } from "../command.ts";
import { connectionFlags, connectionNotes } from "./client.ts";
import * as jobs from "./jobs.ts";

export const enqueue = command({
  name: "enqueue",
  about: "add a job to a queue, and print its id",
  usage: ["QUEUE [DATA]"],
  words: [1, 2],
  flags: {
    key: { value: "TEXT", about: "the queue has one job with this key at a time" },
    group: { value: "TEXT", about: "groups are served in turn" },
    priority: { value: "NUMBER", about: "0 to 9, the highest first (5)" },
    delay: { value: "SECONDS", about: "until the job may start (0)" },
    ...connectionFlags,
  },
  notes: `DATA is JSON, or text. Without it, the standard input is read.
${connectionNotes}`,
  run: async () => jobs.enqueue(process.argv.slice(3)),
});

export const work = command({
  name: "work",
  about: "run a command for each job of a queue",
  usage: ["QUEUE -- COMMAND"],
  words: [1, 1],
  programAfter: "--",
  flags: { concurrency: { value: "N", about: "jobs at the same time (1)" }, ...connectionFlags },
  notes: `The command gets the job's data as JSON on its standard input, and the job's id in SYNOD_JOB_ID. What it prints is the result:
JSON, or text. With another exit code than 0 the job is tried again. Its own synod kv put and delete are refused when another
worker may have the job. SIGTERM and SIGINT let running commands end. A second signal ends them, and gives their jobs back.
${connectionNotes}`,
  run: async () => jobs.work(process.argv.slice(3)),
});

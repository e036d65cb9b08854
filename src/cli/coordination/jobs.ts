/** `synod enqueue` adds a job, `synod job` shows or changes one, and `synod work` runs a command for each (`job-command.ts`). */
import { hostname } from "node:os";
import { command } from "../command.ts";
import type { Invocation } from "../command.ts";
import { CommandError } from "../errors.ts";
import { readNumber } from "../flags.ts";
import { log, print } from "../output.ts";
import { alwaysJson, clientOf, connectionFlags, connectionNotes, environmentOf, explained, line } from "./client.ts";
import { CannotStart, runCommand, valueIn } from "./job-command.ts";
import { printResponse, readText } from "./resources.ts";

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
    attempts: { value: "NUMBER", about: "how often the job is tried (as the queue says)" },
    json: { about: "print JSON" },
    ...connectionFlags,
  },
  notes: `DATA is JSON, or text. Without it, the standard input is read.
${connectionNotes}`,
  run: async ({ values, switches, words: [queue = "", sent] }) =>
    explained(async () => {
      const { key, group } = values;
      const [priority, delay, attempts] = (["priority", "delay", "attempts"] as const).map((name) =>
        readNumber(`--${name}`, values[name]),
      );
      const synod = clientOf(values);
      const added = await synod.enqueue(queue, valueIn(sent ?? (await readText("-"))), {
        key,
        group,
        priority,
        delay,
        attempts,
      });
      print(switches.has("json") ? line(added) : `${added.id}\n`);
      return 0;
    }),
});

export const job = command({
  name: "job",
  about: "show, cancel or retry a job",
  usage: ["get|wait|cancel|retry ID"],
  verbs: ["get", "wait", "cancel", "retry"],
  words: [2, 2],
  flags: { ...alwaysJson, ...connectionFlags },
  notes: `wait prints the job when it has ended. Its exit code is 1 unless the job is done.
${connectionNotes}`,
  run: async ({ values, words: [verb, id = ""] }) =>
    explained(async () => {
      const synod = clientOf(values);
      if (verb === "cancel") return printResponse(await synod.cancelJob(id));
      if (verb === "retry") return printResponse(await synod.retryJob(id));
      if (verb === "get") return printResponse(await synod.job(id));
      for (;;) {
        const json = await synod.job(id, { wait: 30 });
        if (["done", "dead", "cancelled"].includes(json.state)) return printResponse(json, json.state === "done");
      }
    }),
});

const workFlags = { concurrency: { value: "N", about: "jobs at the same time (1)" }, ...connectionFlags };

export const work = command({
  name: "work",
  about: "run a command for each job of a queue",
  usage: ["QUEUE -- COMMAND"],
  words: [1, 1],
  programAfter: "--",
  flags: workFlags,
  notes: `The command gets the job's data as JSON on its standard input, and SYNOD_JOB_ID, SYNOD_JOB_KEY and SYNOD_JOB_ATTEMPT.
What it prints is the result: JSON, or text. After exit code 65 the job is dead. After any other code than 0 it is tried again.
The command gets SIGTERM when its job is cancelled or lost. Its own synod kv put and delete are refused once the job is lost.
SIGTERM, SIGINT and SIGHUP let running commands finish. A second signal ends them, and gives their jobs back.
Exit code 127: the command cannot be started.
${connectionNotes}`,
  run: runWorker,
});

async function runWorker({
  values,
  program,
  words: [queue = ""],
}: Invocation<keyof typeof workFlags>): Promise<number> {
  const ending = new AbortController();
  const options = {
    concurrency: readNumber("--concurrency", values.concurrency),
    worker: `${hostname()}:${process.pid}`,
    signal: ending.signal,
    sigterm: false,
    onError: (error: unknown): void => log(`synod: ${(error as Error).message}`),
  };
  return explained(async () => {
    const working = clientOf(values).work(queue, options, async (job) =>
      runCommand(program, job, environmentOf(values)).catch((error: unknown) => {
        // Every job would fail here. Other workers get them, with all their attempts.
        if (error instanceof CannotStart) ending.abort(error);
        else log(`synod: ${job.id}: ${((job.signal.reason ?? error) as Error).message.split("\n", 1).join()}`);
        throw error;
      }),
    );
    let signals = 0;
    const stop = (): void => {
      signals += 1;
      if (signals > 1) return ending.abort(new CommandError("the worker was ended"));
      log("synod: waiting for running jobs; a second signal ends them");
      working.stop().catch(() => undefined);
    };
    for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"] as const) process.on(signal, stop);
    await working.finished;
    if (ending.signal.reason instanceof CannotStart) throw ending.signal.reason;
    return 0;
  });
}

/** `synod work`: claims the jobs of a queue, and runs a command for each (`job-command.ts`). */
import { command, type Invocation } from "../command.ts";
import { CommandError } from "../../program/errors.ts";
import { readNumber } from "../flags.ts";
import { log } from "../../program/output.ts";
import { CannotStart } from "../../program/processes/child.ts";
import { onEndingSignals } from "../../program/signals.ts";
import { withVariableHint } from "../../program/token-advice.ts";
import { clientOf, connectionFlags, connectionNotes, environmentOf, explained } from "../verbs/client.ts";
import { runCommand } from "./job-command.ts";

const workFlags = {
  concurrency: { value: "N", about: "jobs at the same time (1)" },
  effects: { about: 'the command prints {"result":…,"writes":[…],"jobs":[…]}, which are applied together' },
  "keep-result": {
    about: "exit code 0 means done, also after SIGTERM. So a trap must exit with 0 only for complete work",
  },
  ...connectionFlags,
};

export const work = command({
  name: "work",
  about: "run a command for each job of a queue",
  usage: ["QUEUE -- COMMAND"],
  words: [1, 1],
  programAfter: "--",
  flags: workFlags,
  notes: `The command gets the job's data as JSON on its standard input, and SYNOD_JOB_ID, SYNOD_JOB_KEY and SYNOD_JOB_ATTEMPT.
What it prints is the result: JSON, or text. After exit code 65, or output that cannot be a result, the job is dead.
After any other code than 0 it is tried again.
The command gets SIGTERM when its job is cancelled, lost or past its timeout, and SIGKILL at most 5 s later.
Once its job is lost or past its timeout, its own synod kv, txn, enqueue and run start cannot write.
SIGTERM, SIGINT, SIGHUP and SIGQUIT let running commands finish. A second signal ends them, and gives their jobs back.
Exit code 127: the command cannot be started.
${connectionNotes}`,
  run: runWorker,
});

async function runWorker({
  values,
  switches,
  program,
  words: [queue = ""],
}: Invocation<keyof typeof workFlags>): Promise<number> {
  const ending = new AbortController();
  const options = {
    concurrency: readNumber("--concurrency", values.concurrency),
    signal: ending.signal,
    sigterm: false,
    onError: (error: unknown): void => log(`synod: ${withVariableHint((error as Error).message)}`),
    // The handler below logs one line. The stack would show only this command's own code.
    onFailure: (): void => undefined,
  };
  return explained(async () => {
    const working = clientOf(values).work(queue, options, async (job) => {
      if (switches.has("keep-result")) job.keepResult();
      return runCommand(program, job, environmentOf(values), switches.has("effects")).catch((error: unknown) => {
        // Every job would fail on this worker, so it stops. Its jobs go back to the queue without losing an attempt.
        if (error instanceof CannotStart && error.isPermanent) ending.abort(error);
        else log(`synod: ${job.id}: ${((job.signal.reason ?? error) as Error).message.split("\n", 1).join()}`);
        throw error;
      });
    });
    let signals = 0;
    const stop = (): void => {
      signals += 1;
      if (signals > 1) return ending.abort(new CommandError("the worker was ended"));
      log("synod: waiting for running jobs; a second signal ends them");
      working.stop().catch(() => undefined);
    };
    onEndingSignals(stop);
    await working.finished;
    if (!(ending.signal.reason instanceof CannotStart)) return 0;
    log(`synod: ${ending.signal.reason.message}`);
    return 127;
  });
}

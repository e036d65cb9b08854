/** The handlers of pushed jobs, one for each queue. */
import { invalid } from "../error.ts";
import { checkArgument, is } from "../arguments/options.ts";
import type { Synod } from "../synod.ts";
import type { QueueSettings } from "./job-queue.ts";
import type { Unchecked } from "./typed-queues.ts";
import type { RunningJob } from "./running-job.ts";
import { warnOfDurations } from "../arguments/mistakes.ts";

/**
 * A function that you pass to `serve` or `jobs`, and that runs one attempt at a job. Its return value becomes the job's
 * result. A thrown error or a returned `Response` has the same effect as in a `Handler` of `synod.work`. Annotate `job` as `RunningJob<Data>` to give the
 * job's data a type.
 *
 * Writes through the argument `synod` succeed even after this attempt has lost its lease, so they can overwrite the
 * writes of a later attempt. To prevent that, write with `job.store` or `job.withResult`.
 */
export type JobHandler<Data = Unchecked, Env = Unchecked> = (
  job: RunningJob<Data>,
  env: Env,
  synod: Synod,
  // The compiler does not compare a result with `any`. So a handler may use a client that has the handlers' own type.
) => Unchecked;

/**
 * A handler together with the settings of its queue, such as `{ concurrency: 4, handler: resize }`. The object can have
 * any field of `QueueSettings` except `push` and `paused`. Only `jobs` takes settings, and `serve` refuses them.
 */
export interface QueueHandler<Data = Unchecked, Env = Unchecked> extends Omit<QueueSettings, "push" | "paused"> {
  /** The function that runs the jobs of the queue. */
  readonly handler: JobHandler<Data, Env>;
}

/** The handlers that you pass to `serve` or `jobs`. Each key of the object is the name of a queue. */
export type JobHandlers<Env = Unchecked> = Readonly<
  Record<string, JobHandler<Unchecked, Env> | QueueHandler<Unchecked, Env>>
>;

/** @internal @throws {SynodError} `invalid-argument` that names the queue without a handler. */
export function checkHandlers(caller: string, handlers: JobHandlers): void {
  checkArgument(`${caller}: the handlers`, handlers, is.object);
  for (const queue of Object.keys(handlers)) {
    warnOfDurations(`${caller}: ${queue}`, handlers[queue]);
    if (typeof handlerFor(handlers, queue) === "function") continue;
    throw invalid(`${caller}: the queue ${queue} needs a function, or an object with the function \`handler\``);
  }
}

/** @internal Ignores inherited members, because `constructor` is a valid name of a queue. */
export function handlerFor<Env>(handlers: JobHandlers<Env>, queue: string): JobHandler<unknown, Env> | undefined {
  const entry = Object.hasOwn(handlers, queue) ? handlers[queue] : undefined;
  return typeof entry === "function" ? entry : entry?.handler;
}

/** Tells the user that an attempt at a job has failed: through the option `onFailure`, or in the log. */

/** A failed attempt at a job, as `onFailure` receives it. */
export interface JobFailure {
  /**
   * The value that the handler has thrown. An attempt can also fail although the handler has returned, for example
   * after a timeout. This field then holds the reason for that failure. If the thrown value has no `message`, the job's
   * error is that value as JSON.
   */
  readonly error: unknown;
  /** The job's id. */
  readonly id: string;
  /** The name of the job's namespace. Absent in `synod.work` if the client names no namespace. */
  readonly namespace?: string;
  /** The name of the job's queue. */
  readonly queue: string;
  /** The job's data. */
  readonly data: unknown;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * The maximum number of attempts for the job. Undefined if Synod has not reported the number, for example during an
   * outage.
   */
  readonly attemptLimit: number | undefined;
  /**
   * What happens to the job next. With `retry` the job gets another attempt, and with `dead` it gets none. With
   * `unknown`, the library could not find out, for example during an outage, or the job was cancelled or replaced
   * during the attempt. Read the job with `synod.job` in that case. A pushed job can have `retry` although it was
   * replaced.
   */
  readonly next: "retry" | "dead" | "unknown";
}

/**
 * The type of the option `onFailure`. The library calls this function after each failed attempt, instead of logging the
 * failure. If the function itself throws or rejects, the library logs both the failed attempt and the function's error.
 * That error does not affect the job.
 */
export type FailureHook = (failure: JobFailure) => unknown;

export const queueOf = ({ id }: { readonly id: string }): string => id.slice(0, id.lastIndexOf(":"));

/** @param retry whether the failure allows a retry. Undefined if it is unknown what Synod has stored. */
export function nextAfter(retry: boolean | undefined, attempt: number, limit: number | undefined): JobFailure["next"] {
  if (retry === false) return "dead";
  if (retry === undefined || limit === undefined) return "unknown";
  return attempt < limit ? "retry" : "dead";
}

/** Never rejects. */
export async function announce(failure: JobFailure, hook: FailureHook | undefined): Promise<void> {
  if (hook === undefined) return log(failure);
  try {
    await hook(failure);
  } catch (error) {
    log(failure);
    console.error("synod: onFailure has thrown:", error);
  }
}

/** The id of the run, if `data` is the `StepData` of a workflow's job. A claimed job names its run nowhere else. */
function runIn(data: unknown): string | null {
  const { run, step, results } = Object(data) as Readonly<Record<string, unknown>>;
  const isOfStep = typeof run === "string" && typeof step === "string" && typeof results === "object";
  return isOfStep && /^[\w.-]+:[\d-]+$/.test(run) ? run : null;
}

function log({ error, id, namespace = "default", queue, data, attempt, attemptLimit, next }: JobFailure): void {
  const run = runIn(data);
  // Synod refuses to retry one job of a run. A step with `tolerate` can succeed despite a dead job.
  const remedy = run === null ? `To run it again: synod job retry ${id}` : `If its run fails: synod run retry ${run}`;
  // Without the flag, a command would act on another job with the same id.
  const flag = namespace === "default" ? "" : ` --namespace ${namespace}`;
  const place = namespace === "default" ? "" : ` in the namespace ${namespace}`;
  const outlook = {
    retry: `The job will be tried again${place}`,
    dead: `The job is dead. ${remedy}${flag}`,
    unknown: `To see what follows: synod job get ${id}${flag}`,
  }[next];
  const count = `${attempt}${attemptLimit === undefined ? "" : ` of ${attemptLimit}`}`;
  console.error(`synod: attempt ${count} at the job ${id} of the queue ${queue} has failed. ${outlook}\n`, error);
}

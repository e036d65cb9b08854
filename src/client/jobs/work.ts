/**
 * Works on the jobs of a queue: claims as many as it has room for, runs the handler for each, and renews all of them
 * with one request. `attempt.ts` follows a single job, and `worker-requests.ts` sends the requests.
 */
import { Attempt, failure, type HandlerOutcome, type Owner } from "./attempt.ts";
import type { Effects } from "./effects.ts";
import { announce, failureOf, messageOf, type FailureHook } from "./failures.ts";
import { invalid, SynodError } from "../error.ts";
import type { ClaimedJobJson } from "../json-types.ts";
import { after, onEnd, pause } from "../limited.ts";
import { is, knownOptions } from "../options.ts";
import { processName } from "../process-name.ts";
import { isRefusal } from "./reports.ts";
import { onSigterm } from "./sigterm.ts";
import { Store } from "../keys/store.ts";
import type { Buildable } from "../released.ts";
import { backOff, type Transport } from "../transport/transport.ts";
import { warnOfFailure } from "../warning.ts";
import { WorkerRequests, type Claimant } from "./worker-requests.ts";

/**
 * The job that a handler receives. `Data` is the type that you expect of the job's data. The library does not validate
 * the data.
 */
export interface RunningJob<Data = unknown> {
  /** The job's id, which is the same in all attempts. Pass the id to other systems as an idempotency key. */
  readonly id: string;
  /** The data that was passed to `enqueue`. If the job belongs to a workflow, the data has the type `StepData`. */
  readonly data: Data;
  /**
   * The `key` that was passed to `enqueue`. If a schedule has added the job, the key is the schedule's name with the
   * planned time, such as `nightly@2027-03-27T01:30:00Z`.
   */
  readonly key?: string;
  /** The number of this attempt, starting at 1. */
  readonly attempt: number;
  /**
   * The last checkpoint that an earlier attempt has saved with `progress`, or null if there is none. Use it to continue
   * where that attempt stopped.
   */
  readonly checkpoint: unknown;
  /**
   * The fencing token: a number that grows with each attempt at this job. Send it with your writes to another system.
   * That system can then refuse a late write from an earlier attempt, because that write has a lower token.
   */
  readonly token: number;
  /**
   * Tells the handler to stop. The signal aborts when the job is cancelled, when the attempt loses its lease or reaches
   * the queue's `timeout`, or when the `signal` of `synod.work` aborts. After an abort, the library discards the
   * handler's result, unless the handler has called `keepResult`.
   */
  readonly signal: AbortSignal;
  /**
   * The time at which `signal` aborts if the lease is not renewed again, in milliseconds since 1970 by this machine's
   * clock. Each renewal moves the deadline later, but never beyond the end of the queue's `timeout`.
   */
  readonly deadline: number;
  /** The length of this attempt's lease, in seconds. The library renews the lease while the handler runs. */
  readonly lease: number;
  /**
   * The methods for keys, such as `get` and `put`. Use them so that this attempt cannot overwrite the writes of a later
   * attempt. A write fails with `attempt-lost` once Synod has ended this attempt, for example because its lease
   * expired. A write also fails with that error after the queue's `timeout`.
   */
  readonly store: Store;
  /**
   * Reports the job's progress as a number from 0 to 1. The optional checkpoint is any JSON value, which the next
   * attempt receives as `job.checkpoint`. The library sends both values with the next renewal of the lease.
   */
  readonly progress: (share: number, checkpoint?: unknown) => void;
  /**
   * Attaches writes and new jobs to the job's result. Synod applies them exactly once, when it accepts the result. If
   * the attempt fails, Synod applies none of them. You can call the function several times before the handler returns.
   */
  readonly withResult: (effects: Effects) => void;
  /**
   * Makes the library send the handler's result to Synod even if `signal` aborts. Call the function as soon as the work
   * has taken effect, for example after a payment. Otherwise an abort discards the result, and the work may run again.
   */
  readonly keepResult: () => void;
}

/**
 * The type for a fake `RunningJob` that you pass to a handler in your tests. The fake may leave out `deadline`,
 * `lease`, `withResult` and `keepResult`.
 * @deprecated Use `RunningJob`, or a `Pick` of it for a fake. The optional members here have the type `any`.
 */
export type Job<Data = unknown> = Buildable<
  RunningJob<Data>,
  "id" | "data" | "key" | "attempt" | "checkpoint" | "token" | "signal" | "store" | "progress"
>;

/**
 * A function that runs one attempt at a job, and returns the job's result as any JSON value. If the handler throws,
 * Synod retries the job, unless the job has no attempts left. To prevent the retry, throw an error with the property
 * `retry: false`. To choose the pause before the retry, throw an error with the property `after`, in seconds.
 */
export type Handler<Data = unknown> = (job: Job<Data>) => unknown;

export interface WorkOptions {
  /** The maximum number of jobs that this worker runs at the same time. Default: 1. */
  readonly concurrency?: number | undefined;
  /**
   * A name for this worker, which appears in the history of each job's attempts. Default: the host name and process id.
   */
  readonly worker?: string | undefined;
  /**
   * When this signal aborts, the worker stops taking jobs, and aborts the `job.signal` of each running job. These jobs
   * return to the queue without counting as failed. To let running jobs finish instead, call `work.stop`.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * If true, the first SIGTERM stops the worker as `work.stop` does, so that running jobs can finish. A second SIGTERM
   * terminates the process. If false, the worker does not listen for SIGTERM. Default: true.
   */
  readonly sigterm?: boolean | undefined;
  /**
   * The worker calls this function when a request to Synod fails and the worker keeps running, for example during an
   * outage. Default: at most one line a minute is logged.
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /**
   * The worker calls this function after each failed attempt, for example when the handler has thrown. Default: the
   * failure is logged with `console.error`.
   */
  readonly onFailure?: FailureHook | undefined;
}

/** How a handler has ended. */
interface Ran {
  readonly outcome: HandlerOutcome;
  readonly thrown?: unknown;
}

const workRules = {
  concurrency: is.integer(1),
  worker: is.string,
  signal: is.signal,
  sigterm: is.boolean,
  onError: is.function,
  onFailure: is.function,
};

const waitSeconds = 20;
const mostClaimed = 100;
/** The shortest time between two rounds of renewals, in ms. Failed renewals are retried at this pace. */
const renewAgainMs = 250;

/** @internal The object that a handler gets for this attempt. */
export function runningJob(transport: Transport, job: ClaimedJobJson, attempt: Attempt): RunningJob {
  const store = new Store(transport, {
    headers: { "if-attempt": `${job.id};${job.token}` },
    onError: ({ code }) => void (code === "attempt-lost" && attempt.fence()),
  });
  const { progress, withResult, keepResult, lease } = attempt;
  return {
    ...{ ...job, store, progress, withResult, keepResult, lease },
    get signal() {
      return attempt.signal;
    },
    get deadline() {
      return attempt.deadline;
    },
  };
}

/** A running worker, as `synod.work` returns it. */
export class Work {
  readonly #transport: Transport;
  readonly #handler: (job: RunningJob) => unknown;
  readonly #concurrency: number;
  readonly #onFailure: FailureHook | undefined;
  readonly #owner: Owner & { readonly requests: WorkerRequests };
  /** The attempts that are claimed and not yet reported. May hold both a lost attempt and the same job's next one. */
  readonly #attempts = new Set<Attempt>();
  /** Aborted when the worker stops claiming. Withdraws a waiting claim, but does not abort running jobs. */
  readonly #stopping = new AbortController();
  /** The number of attempts whose handlers have not returned. */
  #busy = 0;
  /** How many jobs the requests in flight may still claim. */
  #reserved = 0;
  /** True if the last claim got all the jobs that it asked for, so more are probably waiting. */
  #hasBacklog = false;
  /** The next round of renewals. `at` is by `performance.now()`. */
  #renewal: { readonly at: number; readonly cancel: () => void } | undefined;
  #wake: () => void = () => undefined;
  /**
   * Resolves when the worker has stopped and all of its jobs have finished. Rejects if Synod refuses the worker's
   * requests for jobs, for example because of a wrong API token.
   */
  readonly finished: Promise<void>;

  /** @internal */
  constructor(transport: Transport, queue: string, handler: (job: RunningJob) => unknown, given: WorkOptions) {
    if (typeof handler !== "function") throw invalid("the handler is missing: call work(queue, options, handler)");
    const {
      concurrency = 1,
      worker = processName(),
      signal,
      sigterm = true,
      onError,
      onFailure,
    } = knownOptions("work", given, workRules);
    const logError = (error: unknown): void => {
      const code = SynodError.is(error) ? ` (${error.code})` : "";
      warnOfFailure(`the worker of the queue ${queue} has a problem${code}, and continues`, error);
    };
    this.#onFailure = onFailure;
    this.#transport = transport;
    this.#handler = handler;
    this.#concurrency = concurrency;
    this.#owner = {
      requests: new WorkerRequests(transport, queue, worker, this.#claimant),
      // In a task of its own, because a callback that throws must not interrupt a report.
      onError: (error) => void (SynodError.is(error, "closed") || queueMicrotask(() => (onError ?? logError)(error))),
      stopping: this.#stopping.signal,
      pause: async (ms) => pause(ms, transport.lifetime, undefined),
    };
    const removals = [onEnd(transport.lifetime, signal, (reason) => this.#abort(reason))];
    if (sigterm) removals.push(onSigterm(() => this.#stopping.abort()));
    if (signal?.aborted === true) this.#abort(signal.reason);
    this.finished = this.#run().finally(() => {
      for (const remove of removals) remove();
    });
  }

  /** Stops taking new jobs, and resolves when the running jobs have finished. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    return this.finished;
  }

  readonly #claimant: Claimant = {
    // A report may claim one new job for each attempt that it ends, so claims cannot outrun reports.
    reserve: (ends) => this.#reserve(this.#busy, ends),
    received: (reserved, claim) => {
      this.#reserved -= reserved;
      this.#hasBacklog = claim?.jobs.length === reserved;
      this.#wake();
      if (claim === null) return;
      for (const job of claim.jobs) {
        void this.#work(job, new Attempt(job, claim.lease * 1000, claim.sent, this.#owner));
      }
    },
  };

  /** Reserves capacity for a claim. @param used the capacity in use. @returns how many jobs the claim may take. */
  #reserve(used: number, atMost: number): number {
    const room = this.#stopping.signal.aborted ? 0 : this.#concurrency - used - this.#reserved;
    const max = Math.max(0, Math.min(room, atMost, mostClaimed));
    this.#reserved += max;
    return max;
  }

  #abort(reason: unknown): void {
    this.#stopping.abort();
    for (const attempt of this.#attempts) attempt.abort(reason);
  }

  /** Resolves when an attempt or a request with a claim has ended. */
  async #change(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  async #run(): Promise<void> {
    try {
      await this.#claimAll();
    } finally {
      this.#stopping.abort();
      while (this.#attempts.size > 0) await this.#change();
      this.#renewal?.cancel();
    }
  }

  /**
   * Claims jobs while there is free capacity. Reports of ended attempts also claim jobs, and this loop fills the rest.
   * If a claim's response is lost, its jobs return to the queue when their lease expires.
   */
  async #claimAll(): Promise<void> {
    const { signal } = this.#stopping;
    for (let failures = 0; !signal.aborted;) {
      const max = this.#reserve(this.#attempts.size, Infinity);
      try {
        if (max === 0) await this.#change();
        // This claim probably gets jobs. It is never aborted, because only its response names the jobs to release.
        else if (this.#hasBacklog) await this.#owner.requests.claim(max, 0, undefined);
        else await this.#owner.requests.claim(max, waitSeconds, signal);
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        if (this.#isPermanent(error)) throw error;
        this.#owner.onError(error);
        failures += 1;
        await pause(backOff(failures), this.#transport.lifetime, signal).catch(() => undefined);
      }
    }
  }

  /** True if retrying is useless: a wrong API token or queue name, or an address where Synod has never responded. */
  #isPermanent(error: unknown): boolean {
    if (SynodError.is(error, "network") && error.retryable) return !this.#transport.mayRetry(error);
    return SynodError.is(error, "not-synod") || isRefusal(error);
  }

  async #work(job: ClaimedJobJson, attempt: Attempt): Promise<void> {
    this.#attempts.add(attempt);
    this.#busy += 1;
    this.#renewIn(attempt.renewInMs);
    // Renew first if little of the lease is left, because the response to the claim may have been delayed.
    const mayStart = (attempt.mayStart || (await attempt.confirm())) && !this.#stopping.signal.aborted;
    const ran: Ran = mayStart ? await this.#runHandler(job, attempt) : { outcome: { released: true } };
    this.#busy -= 1;
    await attempt.end(ran.outcome);
    if (mayStart) this.#announceFailure(job, attempt, ran);
    this.#attempts.delete(attempt);
    this.#wake();
  }

  /** Runs after the report, because only its response tells whether the job has attempts left. */
  #announceFailure(job: ClaimedJobJson, { accepted, abortReason }: Attempt, ran: Ran): void {
    const reported = accepted?.outcome;
    // A job that was cancelled or given back has not failed, although its handler may have thrown.
    if (reported === undefined ? SynodError.is(abortReason, "closed") : !("failed" in reported)) return;
    const reason = abortReason ?? messageOf(reported);
    if (!("thrown" in ran) && reason === undefined) return;
    const error = "thrown" in ran ? ran.thrown : reason;
    void announce(failureOf(job, error, reported, accepted?.attemptLimit), this.#onFailure);
  }

  async #runHandler(job: ClaimedJobJson, attempt: Attempt): Promise<Ran> {
    try {
      const done: unknown = await this.#handler(runningJob(this.#transport, job, attempt));
      return { outcome: { done: done ?? null } };
    } catch (error) {
      return { outcome: failure(error), thrown: error };
    }
  }

  #renewIn(ms: number): void {
    const at = performance.now() + ms;
    if (at >= (this.#renewal?.at ?? Infinity)) return;
    this.#renewal?.cancel();
    this.#renewal = { at, cancel: after(ms, () => this.#renewAll()) };
  }

  /** Renews all attempts with one request as soon as the renewal of any attempt is due. */
  #renewAll(): void {
    this.#renewal = undefined;
    const dueInMs = [...this.#attempts].reduce((least, { renewInMs }) => Math.min(least, renewInMs), Infinity);
    // Timers may fire a little early.
    if (dueInMs >= 2) return this.#renewIn(dueInMs);
    for (const attempt of this.#attempts) void attempt.renew();
    this.#renewIn(renewAgainMs);
  }
}

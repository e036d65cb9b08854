/**
 * Works on the jobs of a queue: claims as many as it has room for, runs the handler for each, and renews all of them
 * with one request. `attempt.ts` follows a single job, and `reports.ts` combines the requests.
 */
import { Attempt, failure } from "./attempt.ts";
import { invalid, SynodError } from "../error.ts";
import type { ClaimedJobJson, ClaimJson } from "../json-types.ts";
import { pause, stopTimer } from "../limited.ts";
import type { Timer } from "../limited.ts";
import { isRefusal, Reports } from "./reports.ts";
import { onSigterm } from "./sigterm.ts";
import { Store } from "../keys/store.ts";
import { backOff, segment } from "../transport.ts";
import type { Transport } from "../transport.ts";

/** `Data` is what the caller expects. It is not validated. */
export interface Job<Data = unknown> {
  /** The same in all attempts: pass it to other systems as an idempotency key. */
  readonly id: string;
  readonly data: Data;
  /** From `enqueue`. A schedule's job has its name and the planned time. */
  readonly key?: string;
  /** From 1. */
  readonly attempt: number;
  /** What an earlier attempt has passed to `progress`. */
  readonly checkpoint: unknown;
  /** Grows with each attempt: a fencing token for other systems. */
  readonly token: number;
  /** Aborts when the attempt is lost, the job is cancelled, or the work is ended. A later result is not reported. */
  readonly signal: AbortSignal;
  /** Synod's keys. Writes fail with `attempt-lost` once another attempt can begin. */
  readonly store: Store;
  /** Reports how far the job is, from 0 to 1, and what the next attempt should know. Sent with the next renewal. */
  readonly progress: (share: number, checkpoint?: unknown) => void;
}

/**
 * @returns the result, any JSON. After an error the job is tried again: not at all if the error has `retry: false`, and
 * after so many seconds if it has `after`.
 */
export type Handler<Data = unknown> = (job: Job<Data>) => unknown;

export interface WorkOptions {
  /** The jobs at the same time. Default: 1. */
  readonly concurrency?: number | undefined;
  /** The name of this worker, for people. */
  readonly worker?: string | undefined;
  /** Ends the work: running jobs are aborted, and given back. */
  readonly signal?: AbortSignal | undefined;
  /** By default the first SIGTERM calls `stop` instead of ending the process. False: signals are left alone. */
  readonly sigterm?: boolean | undefined;
  /** Called with errors of requests after which the work goes on. */
  readonly onError?: ((error: unknown) => void) | undefined;
}

const waitSeconds = 20;
/** The most jobs of one claim. */
const mostClaimed = 100;

export class Work {
  readonly #transport: Transport;
  readonly #path: string;
  readonly #handler: Handler;
  readonly #options: WorkOptions;
  readonly #reports: Reports;
  /** From the claim until the end is reported. A lost attempt and the next one at the same job can both be here. */
  readonly #attempts = new Set<Attempt>();
  /** Ends waiting claims, but no job. */
  readonly #stopping = new AbortController();
  /** The handlers that are running. */
  #busy = 0;
  /** The shortest lease of the attempts. */
  #leaseMs = Infinity;
  #timer: Timer | undefined;
  #wake: () => void = () => undefined;
  /** Resolves when the work was stopped and all jobs have ended. Rejects if claims are refused, as for a wrong token. */
  readonly finished: Promise<void>;

  /** @internal */
  constructor(transport: Transport, queue: string, handler: Handler, options: WorkOptions) {
    if (typeof handler !== "function") throw invalid("the handler is missing: call work(queue, options, handler)");
    const { concurrency = 1, signal, sigterm = true } = options;
    if (!Number.isSafeInteger(concurrency) || concurrency < 1)
      throw invalid("concurrency must be a whole number from 1");
    this.#transport = transport;
    this.#path = `/queues/${segment(queue, "the queue's name")}/claims`;
    this.#handler = handler;
    this.#options = options;
    this.#reports = new Reports(transport);
    const abort = (): void => this.#abort(signal?.reason);
    const removals = [transport.lifetime.add((reason) => this.#abort(reason))];
    if (sigterm) removals.push(onSigterm(() => this.#stopping.abort()));
    signal?.addEventListener("abort", abort);
    if (signal?.aborted === true) abort();
    this.finished = this.#run(concurrency).finally(() => {
      signal?.removeEventListener("abort", abort);
      for (const remove of removals) remove();
    });
  }

  /** Claims no further jobs. @returns when the running ones have ended. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    return this.finished;
  }

  readonly #onError = (error: unknown): void => {
    // In a task of its own, because a callback that throws must not interrupt a report.
    if (!SynodError.is(error, "closed")) queueMicrotask(() => this.#options.onError?.(error));
  };

  #abort(reason: unknown): void {
    this.#stopping.abort();
    for (const { controller } of this.#attempts) controller.abort(reason);
  }

  /** Resolves when a handler or an attempt has ended. */
  async #change(): Promise<void> {
    return new Promise((resolve) => (this.#wake = resolve));
  }

  async #run(concurrency: number): Promise<void> {
    try {
      await this.#claimAll(concurrency);
    } finally {
      while (this.#attempts.size > 0) await this.#change();
    }
  }

  async #claimAll(concurrency: number): Promise<void> {
    const { signal } = this.#stopping;
    for (let failures = 0, wait = waitSeconds; !signal.aborted;) {
      // The next claim travels with the reports of the last jobs, but does not get further ahead of them.
      const max = Math.min(concurrency - this.#busy, 2 * concurrency - this.#attempts.size, mostClaimed);
      try {
        if (max === 0) await this.#change();
        else wait = (await this.#claim(max, wait)) === max ? 0 : waitSeconds;
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        // A wrong token or name, or an address that has never worked.
        if (
          isRefusal(error) ||
          (SynodError.is(error, "network") && error.retryable && !this.#transport.mayRetry(error))
        )
          throw error;
        this.#onError(error);
        failures += 1;
        wait = waitSeconds;
        await pause(backOff(failures), this.#transport.lifetime, signal).catch(() => undefined);
      }
    }
  }

  /** Starts the claimed jobs. If the answer is lost, they come back when their lease ends. @returns their number. */
  async #claim(max: number, wait: number): Promise<number> {
    const { json } = await this.#transport.send({
      method: "POST",
      path: this.#path,
      headers: { "content-type": "application/json" },
      body: JSON.stringify({ max, wait, worker: this.#options.worker }),
      repeatable: "never",
      // A claim on a busy queue probably has jobs already. Its answer is needed to give them back.
      signal: wait === 0 ? undefined : this.#stopping.signal,
      waitMs: wait * 1000,
      timeoutMs: wait * 1000 + this.#transport.timeoutMs,
    });
    const { jobs, lease } = json as ClaimJson;
    for (const job of jobs) void this.#work(job, lease * 1000);
    return jobs.length;
  }

  async #work(job: ClaimedJobJson, leaseMs: number): Promise<void> {
    if (leaseMs < this.#leaseMs) {
      this.#leaseMs = leaseMs;
      this.#renewAll();
    }
    const attempt = new Attempt(job.id, job.token, leaseMs, this.#reports, this.#onError);
    this.#attempts.add(attempt);
    this.#busy += 1;
    const outcome = this.#stopping.signal.aborted ? { released: true } : await this.#outcomeOf(job, attempt);
    this.#busy -= 1;
    this.#wake();
    await attempt.end(outcome);
    this.#attempts.delete(attempt);
    this.#wake();
    if (this.#attempts.size > 0) return;
    stopTimer(this.#timer);
    this.#leaseMs = Infinity;
  }

  async #outcomeOf(job: ClaimedJobJson, { controller: { signal }, progress }: Attempt): Promise<object> {
    const store = new Store(this.#transport, { headers: { "if-attempt": `${job.id};${job.token}` } });
    try {
      const done = (await this.#handler({ ...job, signal, store, progress })) ?? null;
      // JSON would leave the field out, and the report would be a renewal.
      if (typeof done === "function" || typeof done === "symbol") throw invalid("the result is not JSON");
      return { done };
    } catch (error) {
      return failure(error);
    }
  }

  #renewAll(): void {
    stopTimer(this.#timer);
    this.#timer = setTimeout(() => this.#renewAll(), this.#leaseMs / 3);
    for (const attempt of this.#attempts) void attempt.renew();
  }
}

/**
 * One attempt at a job, from its claim to the report of its end. Upholds SPEC G9.
 *
 * The lease counts from the moment when the claim or the last renewal was sent. The job's signal aborts before the
 * lease can expire. A handler that never reads `job.signal` cannot have stopped early, so its attempt continues until
 * Synod refuses a renewal or report (SPEC J1). The end is reported only after the handler has returned, because the
 * report lets another job take the attempt's place in the queue's concurrency limit (J36).
 */
import { backOff } from "../transport/attempts.ts";
import { invalid, SynodError } from "../error.ts";
import { jsonOf } from "../json.ts";
import type { ClaimedJobJson } from "../json-types.ts";
import { after, checkOnRead, moment, msSince, type Moment } from "../limited.ts";
import { checkArgument, is } from "../options.ts";
import { withEffects, type Effects, type EffectsJson } from "./effects.ts";
import { isRefusal, type Reported, type WorkerReport } from "./reports.ts";
import { stackOf } from "./stack.ts";

/** Fractions of the lease. A renewal is due after `renewedShare`. The signal aborts after `trustedShare`. */
const renewedShare = 1 / 3;
const trustedShare = 0.8;
/**
 * A handler starts only if this fraction of the lease is left before its signal would abort. That leaves time to retry
 * a failed renewal (G3).
 */
const startShare = 1 / 5;

interface Failed {
  readonly message: string;
  readonly retry: boolean;
  readonly after: number | undefined;
  readonly stack: string | undefined;
}

export type HandlerOutcome = { readonly done: unknown } | { readonly failed: Failed } | { readonly released: true };

/** The report of an attempt that ended with this error. */
export function failure(error: unknown, mayRetry = true): HandlerOutcome {
  const { message = error, retry, after: pause } = Object(error) as Readonly<Record<string, unknown>>;
  const seconds = Number.isFinite(pause) ? Math.ceil(Number(pause)) : undefined;
  const text = String(message).slice(0, 1000);
  return { failed: { message: text, retry: mayRetry && retry !== false, after: seconds, stack: stackOf(error) } };
}

const stackIn = (outcome: HandlerOutcome): string | undefined =>
  "failed" in outcome ? outcome.failed.stack : undefined;

const withStack = (outcome: HandlerOutcome, stack: string | undefined): HandlerOutcome =>
  "failed" in outcome ? { failed: { ...outcome.failed, stack } } : outcome;

const released: HandlerOutcome = { released: true };
const timeoutMessage = "timeout: the attempt ran longer than the queue allows";

/** True if the job belongs to a step of a workflow. Synod gives the data of every such job these fields. */
const isStepData = (data: unknown): boolean =>
  ["run", "step", "input", "results"].every((name) => Object.hasOwn(Object(data) as object, name));

/** What an attempt needs from the worker that runs it. */
export interface Owner {
  readonly requests: {
    /** False if the server may be older than 0.4.0, and would then refuse a report with a stack. */
    readonly takesStacks: boolean;
    readonly renew: (report: WorkerReport) => Promise<Reported>;
    /** @param outcome what the report says. A pushed job may put that into its response instead. */
    readonly end: (report: WorkerReport, hasEffects: boolean, outcome: HandlerOutcome) => Promise<Reported>;
  };
  readonly onError: (error: unknown) => void;
  /** Aborts when the worker takes no further jobs. */
  readonly stopping: AbortSignal;
  /** Waits for `ms`. Rejects if the client is closed. */
  readonly pause: (ms: number) => Promise<void>;
}

export class Attempt {
  readonly #name: { readonly id: string; readonly token: number };
  readonly #leaseMs: number;
  /** When the claim's response arrived. The queue's timeout counts from here, because a claim may wait for a job. */
  readonly #received = moment();
  readonly #timeoutMs: number;
  readonly #isStep: boolean;
  readonly #owner: Owner;
  /** Created when the handler first reads `job.signal`. */
  #controller: AbortController | undefined;
  /** Set once the attempt is aborted. `update` is reported in place of what the handler returns. */
  #aborted: { readonly reason: unknown; readonly update: HandlerOutcome } | undefined;
  /** True once Synod has answered a renewal with `cancel`. Synod then waits for the report of the attempt's end. */
  #isToldToStop = false;
  /** True once Synod has refused a write of the handler, which means that the attempt has ended or must stop. */
  #isFenced = false;
  #keepsResult = false;
  /** Progress and checkpoint that Synod has not confirmed yet. */
  #news: { readonly progress?: number; readonly checkpoint?: unknown } = {};
  /** Why Synod refused the progress or the checkpoint. The attempt fails with this error. */
  #refusal: SynodError | undefined;
  #effects: EffectsJson = {};
  /** When the lease was last extended: the send time of the last claim or renewal answered without `cancel` (J37). */
  #renewed: Moment;
  /** The send time of the last claim or renewal that was answered, with or without `cancel`. */
  #reported: Moment;
  #renewal: Promise<void> | undefined;
  #stopWatching = (): void => undefined;
  /** `ending`: the handler has returned. `over`: nothing more is sent. */
  #state: "running" | "ending" | "over" = "running";

  /** The report of the attempt's end, once Synod has accepted it. */
  accepted: { readonly outcome: HandlerOutcome; readonly attemptLimit: number | undefined } | undefined;

  /** @param claimed when the claim was sent. */
  constructor({ id, token, timeout = Infinity, data }: ClaimedJobJson, leaseMs: number, claimed: Moment, owner: Owner) {
    this.#name = { id, token };
    this.#leaseMs = leaseMs;
    this.#timeoutMs = timeout * 1000;
    this.#isStep = isStepData(data);
    this.#renewed = claimed;
    this.#reported = claimed;
    this.#owner = owner;
  }

  get signal(): AbortSignal {
    if (this.#controller === undefined) {
      this.#controller = new AbortController();
      // Check the deadline at each read of the signal, because timers do not count the time that the machine slept.
      checkOnRead(this.#controller.signal, () => this.#abortIfLate());
      if (this.#aborted !== undefined) this.#controller.abort(this.#aborted.reason);
      this.#watchTime();
    }
    return this.#controller.signal;
  }

  get deadline(): number {
    return Date.now() + Math.min(this.#leftMs(), this.#timeoutInMs());
  }

  /** Why the attempt was aborted. Undefined if it was not. */
  get abortReason(): unknown {
    return this.#aborted?.reason;
  }

  /** False if the handler cannot know of an abort. It has then run to its end when it returns or throws. */
  get mayHaveNoticed(): boolean {
    return this.#controller !== undefined || this.#isFenced;
  }

  get lease(): number {
    return this.#leaseMs / 1000;
  }

  /** The time until a renewal is due, in ms. */
  get renewInMs(): number {
    return this.#state === "over" ? Infinity : this.#leaseMs * renewedShare - msSince(this.#reported);
  }

  /** False if so much of the lease has passed that it must be renewed first. */
  get mayStart(): boolean {
    return this.#state === "running" && this.#leftMs() >= this.#leaseMs * startShare;
  }

  readonly progress = (share: number, checkpoint?: unknown): void => {
    checkArgument("progress", share, is.number(0, 1));
    // A copy, because the handler may change its object before it is sent.
    const copy: unknown = checkpoint === undefined ? this.#news.checkpoint : JSON.parse(jsonOf(checkpoint));
    this.#news = { progress: share, checkpoint: copy };
  };

  readonly withResult = (effects: Effects): void => {
    if (this.#state === "ending") throw invalid("job.withResult must be called before the handler returns");
    this.#effects = withEffects(this.#effects, effects);
  };

  readonly keepResult = (): void => {
    if (this.#state === "ending") throw invalid("job.keepResult must be called before the handler returns");
    this.#keepsResult = true;
  };

  /** Aborts the signal. From now on the handler's return value is reported only if the handler calls `keepResult`. */
  abort(reason: unknown, update = released): void {
    this.#aborted ??= { reason, update };
    this.#controller?.abort(reason);
  }

  /** Aborts the attempt as a renewal that is answered with `cancel` does. For a pushed job, whose replica renews it. */
  tellToStop(reason: unknown): void {
    this.#isToldToStop = true;
    this.abort(reason);
  }

  /** Aborts the attempt because Synod no longer accepts writes with its fencing token. */
  fence(message?: string): void {
    this.#isFenced = true;
    this.abort(this.#lost(message));
  }

  /** Gives the attempt up and stops renewing it, because another attempt at the job may have begun. */
  lose(): void {
    if (this.#state !== "running") return;
    this.#state = "over";
    this.#stopWatching();
    this.abort(this.#lost());
  }

  /** Renews the lease until the handler may start. @returns false if the handler must not start. */
  async confirm(): Promise<boolean> {
    for (let failures = 0; !this.mayStart; failures += 1) {
      if (this.#state !== "running" || this.#aborted !== undefined || this.#owner.stopping.aborted) return false;
      if (failures > 0 && !(await this.#pause(failures))) return false;
      await this.renew();
    }
    return true;
  }

  /** Renews the lease and sends the progress, unless a renewal is already in progress. Never rejects. */
  async renew(): Promise<void> {
    this.#abortIfLate();
    if (this.#state === "over") return;
    await (this.#renewal ??= this.#sendRenewal().finally(() => (this.#renewal = undefined)));
  }

  async #sendRenewal(): Promise<void> {
    const news = this.#news;
    const report = { id: this.#name.id, text: jsonOf({ ...this.#name, ...news }), isOrdered: "progress" in news };
    const timeoutMs = this.#leaseMs * (trustedShare - renewedShare);
    try {
      const { status, code, error, cancel, sent } = await this.#owner.requests.renew({ ...report, timeoutMs });
      if (error !== undefined) this.#owner.onError(this.#refused(error));
      if (status === 412) return this.lose();
      // If the process was paused, the deadline may have passed before its timer could fire.
      this.#abortIfLate();
      if (this.#news === news) this.#news = {};
      this.#reported = sent;
      this.#isToldToStop ||= cancel === true;
      if (code === "attempt-lost")
        this.fence(`the job ${this.#name.id} was deleted, or has reached its queue's timeout`);
      else if (this.#isToldToStop) this.abort(new SynodError("closed", `the job ${this.#name.id} was cancelled`));
      else this.#renewed = sent;
      this.#watchTime();
    } catch (error) {
      this.#owner.onError(error);
      if (SynodError.is(error, "closed")) this.lose();
      if (!isRefusal(error)) return;
      this.#news = {};
      this.#refusal = error;
      this.abort(error);
    }
  }

  /**
   * True for a result that is reported even after a cancel. A workflow step that could not notice the cancel has
   * finished its work, and the run's clean-up needs its result.
   */
  keeps(outcome: HandlerOutcome): boolean {
    const isStepFinished = this.#isStep && this.#isToldToStop && !this.mayHaveNoticed;
    return "done" in outcome && (this.#keepsResult || isStepFinished);
  }

  /**
   * Reports the end. Never rejects.
   * @param outcome what the handler returned or threw.
   * @param isFinished true if the outcome counts although the attempt was aborted.
   */
  async end(outcome: HandlerOutcome, isFinished = false): Promise<void> {
    if (this.#isFenced && !this.#isToldToStop) {
      // Renew once more, because only the answer to a renewal shows whether Synod still waits for the report.
      await this.renew();
      if (!this.#isToldToStop) this.lose();
    }
    const isKept = isFinished || this.keeps(outcome);
    if (this.#state === "over" && !isKept) return;
    this.#state = "ending";
    this.#stopWatching();
    // After a timeout, the handler's stack shows where it was interrupted.
    const update = isKept ? outcome : withStack(this.#aborted?.update ?? outcome, stackIn(outcome));
    // Send the last checkpoint for the next attempt. Try twice, as a renewal in progress may carry an older one.
    for (let renewals = 0; renewals < 2 && !("done" in update) && this.#news.checkpoint !== undefined; renewals += 1) {
      await this.renew();
    }
    try {
      await this.#report(this.#refusal === undefined ? update : failure(this.#refusal));
    } catch (error) {
      this.#owner.onError(error);
      // If the result is too large or is not JSON, fail the job without a retry: it would return the same result.
      const isInvalid = !SynodError.is(error) || error.code === "invalid-argument" || [400, 413].includes(error.status);
      if (isInvalid || isRefusal(error)) {
        await this.#report(failure(error, !(isInvalid && "done" in update))).catch(this.#owner.onError);
      }
    }
    this.#state = "over";
  }

  /** Sends the report, and retries until Synod responds. A worker that is stopping gives up after one lease. */
  async #report(outcome: HandlerOutcome): Promise<void> {
    const update = this.#owner.requests.takesStacks ? outcome : withStack(outcome, undefined);
    const effects = "done" in update ? this.#effects : {};
    if ("done" in update && ["function", "symbol"].includes(typeof update.done)) {
      // JSON would omit `done`, and Synod would take the report for a renewal.
      throw invalid("the result is not JSON");
    }
    const { id } = this.#name;
    const report = { id, text: jsonOf({ ...this.#name, ...update, ...effects }) };
    const { requests, onError, stopping } = this.#owner;
    for (let failures = 1, began = moment(); ; failures += 1) {
      try {
        const {
          status,
          error,
          attemptLimit,
          jobs = [],
        } = await requests.end(report, Object.keys(effects).length > 0, update);
        if (status === 412) onError(error === undefined ? this.#lost() : this.#refused(error));
        else this.accepted = { outcome: update, attemptLimit };
        for (const other of jobs.filter((one) => one.status === 422)) {
          onError(new SynodError("job-key-reused", `a follow-up job of ${id} was not added: ${other.id} has its key`));
        }
        return;
      } catch (error) {
        // During an upgrade, the report may reach an older gateway than the claim did.
        if (isRefusal(error) && stackIn(update) !== undefined) return this.#report(withStack(update, undefined));
        if (isRefusal(error)) throw error;
        onError(error);
        if ((stopping.aborted && msSince(began) > this.#leaseMs) || !(await this.#pause(failures))) return;
      }
    }
  }

  /** @returns false if the client is closed. */
  async #pause(failures: number): Promise<boolean> {
    return this.#owner.pause(backOff(failures)).then(
      () => true,
      () => false,
    );
  }

  #leftMs(): number {
    return this.#leaseMs * trustedShare - msSince(this.#renewed);
  }

  #timeoutInMs(): number {
    return this.#timeoutMs - msSince(this.#received);
  }

  /** Whether timers must abort the signal at the deadline. After a `cancel` the signal has already aborted. */
  get #isWatched(): boolean {
    return this.#controller !== undefined && this.#state === "running" && !this.#isToldToStop;
  }

  #abortIfLate(): void {
    if (!this.#isWatched) return;
    if (this.#timeoutInMs() <= 0) this.#timeOut();
    if (this.#leftMs() <= 0) this.lose();
  }

  /** Fails the attempt at the queue's timeout by this machine's clock, even if Synod's clock is not there yet. */
  #timeOut(): void {
    if (this.#aborted !== undefined) return;
    const text = `the job ${this.#name.id} has reached its queue's timeout of ${this.#timeoutMs / 1000} s`;
    this.abort(new SynodError("attempt-lost", text), failure(timeoutMessage));
  }

  #watchTime(): void {
    this.#stopWatching();
    if (!this.#isWatched) return;
    const timers = [after(this.#timeoutInMs(), () => this.#timeOut()), after(this.#leftMs(), () => this.lose())];
    this.#stopWatching = () => timers.forEach((cancel) => cancel());
  }

  /** The error for a report that Synod refused within a batch of reports. Synod has then failed the attempt. */
  #refused(reason: string): SynodError {
    return new SynodError("invalid-body", `the attempt at the job ${this.#name.id} has failed: ${reason}`);
  }

  #lost(message = `another worker may have the job ${this.#name.id}`): SynodError {
    return new SynodError("attempt-lost", message);
  }
}

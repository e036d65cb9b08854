/**
 * One attempt at a job, from its claim to the report of its end. Used by `work.ts`. Its signal aborts before the lease
 * can end. Only Synod decides which attempt is valid (SPEC J1), so a late abort costs work, but changes no result.
 */
import { invalid, SynodError } from "../error.ts";
import { jsonOf } from "../json.ts";
import { moment, msSince, stopTimer } from "../limited.ts";
import type { Timer } from "../limited.ts";
import { isRefusal } from "./reports.ts";
import type { Reports } from "./reports.ts";

/** The share of the lease after which an attempt without a confirmed renewal is given up. */
const trustedShare = 0.8;

/** The report of an attempt that ended with this error. */
export function failure(error: unknown): object {
  const { message = error, retry, after } = Object(error) as Readonly<Record<string, unknown>>;
  const seconds = Number.isFinite(after) ? Math.ceil(Number(after)) : undefined;
  return { failed: { message: String(message).slice(0, 1000), retry: retry !== false, after: seconds } };
}

export class Attempt {
  readonly controller = new AbortController();
  readonly #name: { readonly id: string; readonly token: number };
  readonly #leaseMs: number;
  readonly #reports: Reports;
  readonly #onError: (error: unknown) => void;
  /** Progress and checkpoint that Synod has not confirmed yet. */
  #news: { readonly progress?: number; readonly checkpoint?: unknown } = {};
  /** Why Synod refused them. The attempt fails with this error. */
  #refusal: SynodError | undefined;
  #renewed = moment();
  #timer: Timer | undefined;
  /** The attempt is lost, or its end is being reported. */
  #isOver = false;

  constructor(id: string, token: number, leaseMs: number, reports: Reports, onError: (error: unknown) => void) {
    this.#name = { id, token };
    this.#leaseMs = leaseMs;
    this.#reports = reports;
    this.#onError = onError;
    this.#watchLease();
  }

  readonly progress = (share: number, checkpoint?: unknown): void => {
    if (!(share >= 0 && share <= 1)) throw invalid(`progress must be a number from 0 to 1, not ${share}`);
    // A copy, because the handler may change its object before it is sent.
    const copy: unknown = checkpoint === undefined ? this.#news.checkpoint : JSON.parse(jsonOf(checkpoint));
    this.#news = { progress: share, checkpoint: copy };
  };

  /** Renews the lease and sends the progress. Never rejects. */
  async renew(): Promise<void> {
    // Timers do not count the time in which the machine slept.
    if (this.#leftMs() <= 0) this.#lose();
    if (this.#isOver) return;
    const [sent, news] = [moment(), this.#news];
    try {
      const { status, cancel } = await this.#reports.send({ ...this.#name, ...news }, this.#leftMs());
      if (status === 412) return this.#lose();
      if (cancel) this.controller.abort(new SynodError("closed", `the job ${this.#name.id} was cancelled`));
      if (this.#news === news) this.#news = {};
      this.#renewed = sent;
      this.#watchLease();
    } catch (error) {
      this.#onError(error);
      if (!isRefusal(error)) return;
      this.#news = {};
      this.#refusal = error;
      this.controller.abort(error);
    }
  }

  /** Reports the end. Never rejects. @param outcome what the handler returned or threw, as a report. */
  async end(outcome: object): Promise<void> {
    // A handler that returns after the abort may have left its work unfinished.
    const update = this.controller.signal.aborted ? { released: true } : outcome;
    // The next attempt needs the last checkpoint.
    if (!("done" in update) && this.#news.checkpoint !== undefined) await this.renew();
    if (this.#isOver) return;
    this.#isOver = true;
    stopTimer(this.#timer);
    try {
      await this.#report(this.#refusal === undefined ? update : failure(this.#refusal));
    } catch (error) {
      this.#onError(error);
      // The result is too large, or is not JSON.
      if (isRefusal(error) || !SynodError.is(error) || error.code === "invalid-argument")
        await this.#report(failure(error)).catch(this.#onError);
    }
  }

  async #report(update: object): Promise<void> {
    const { status } = await this.#reports.send({ ...this.#name, ...update }, this.#leaseMs);
    if (status === 412) this.#onError(this.#lost());
  }

  #leftMs(): number {
    return this.#leaseMs * trustedShare - msSince(this.#renewed);
  }

  #watchLease(): void {
    stopTimer(this.#timer);
    if (!this.#isOver) this.#timer = setTimeout(() => this.#lose(), Math.max(0, this.#leftMs()));
  }

  #lose(): void {
    this.#isOver = true;
    stopTimer(this.#timer);
    this.controller.abort(this.#lost());
  }

  #lost(): SynodError {
    return new SynodError("attempt-lost", `another worker may have the job ${this.#name.id}`);
  }
}

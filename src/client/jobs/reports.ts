/**
 * Sends a worker's reports (renewals and results of jobs), one request at a time. Reports that wait share the next
 * request, which Synod applies as one write. A report that Synod refuses does not affect the others.
 */
import { SynodError } from "../error.ts";
import type { ReportedJson } from "../json-types.ts";
import type { Moment } from "../lifetime/limited.ts";

export interface WorkerReport {
  /** The job's id. */
  readonly id: string;
  /** The report as JSON: one element of `attempts` in the body of `POST /attempts`. */
  readonly text: string;
  /** True if the report has progress or a checkpoint. A delayed duplicate must not overwrite newer values. */
  readonly isOrdered?: boolean;
  /** How long the request with this report may take, including retries, in ms. */
  readonly timeoutMs?: number;
}

/** `sent`: Synod applied the report after this moment. */
export type Reported = ReportedJson & { readonly sent: Moment };

/** Sends the reports with one request. @returns a result for each. */
export type Send = (reports: readonly WorkerReport[]) => Promise<readonly Reported[]>;

interface Waiting extends WorkerReport {
  readonly resolve: (reported: Reported) => void;
  readonly reject: (error: unknown) => void;
}

/** The limits of one request: 1,000 reports, and 1 MiB at three bytes for each character. */
const mostReports = 1000;
const mostCharacters = 340_000;

/** True if the same request would be refused again. */
export const isRefusal = (error: unknown): error is SynodError =>
  SynodError.is(error) && !error.retryable && error.status >= 400 && error.status < 500;

export class Reports {
  readonly #send: Send;
  readonly #waiting = new Set<Waiting>();
  #isSending = false;

  constructor(send: Send) {
    this.#send = send;
  }

  /** @throws {SynodError} if the report is refused, or gets no response in time. */
  async send(report: WorkerReport): Promise<Reported> {
    return new Promise((resolve, reject) => {
      this.#waiting.add({ ...report, resolve, reject });
      if (this.#isSending) return;
      this.#isSending = true;
      // Deferred, so that jobs that end in the same tick share one request.
      queueMicrotask(() => void this.#sendAll());
    });
  }

  async #sendAll(): Promise<void> {
    while (this.#waiting.size > 0) {
      const batch = new Map<string, Waiting>();
      let characters = 0;
      for (const one of this.#waiting) {
        characters += one.text.length;
        // A request may name each job only once, so a second report for a job waits for the next request.
        if (batch.has(one.id) || batch.size === mostReports || (batch.size > 0 && characters > mostCharacters)) break;
        batch.set(one.id, one);
        this.#waiting.delete(one);
      }
      await this.#sendBatch([...batch.values()]);
    }
    this.#isSending = false;
  }

  /** @param wasInDoubt whether an earlier request with these reports may have been applied. A refusal then proves nothing (G7). */
  async #sendBatch(batch: readonly Waiting[], wasInDoubt = false): Promise<void> {
    try {
      (await this.#send(batch)).forEach((one, at) => batch[at]?.resolve(one));
    } catch (thrown) {
      const error = wasInDoubt && SynodError.is(thrown) ? thrown.withOutcome("unknown") : thrown;
      const half = batch.length >> 1;
      if (half === 0 || !isRefusal(error)) return batch.forEach(({ reject }) => reject(error));
      const isInDoubt = error.outcome === "unknown";
      await this.#sendBatch(batch.slice(0, half), isInDoubt);
      await this.#sendBatch(batch.slice(half), isInDoubt);
    }
  }
}

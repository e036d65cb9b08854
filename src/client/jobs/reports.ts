/**
 * Sends a worker's reports to `/attempts`, one request at a time. Reports that wait share the next request, which is one
 * command in the log. A report that Synod refuses does not affect the others.
 */
import { SynodError } from "../error.ts";
import { jsonOf } from "../json.ts";
import type { ReportedJson, ReportResultsJson } from "../json-types.ts";
import type { Transport } from "../transport.ts";

interface Waiting {
  readonly id: string;
  readonly text: string;
  /** When retries end, by `performance.now()`. */
  readonly until: number;
  readonly resolve: (reported: ReportedJson) => void;
  readonly reject: (error: unknown) => void;
}

/** The limits of one request: 1,000 reports, and 1 MiB at three bytes for each character. */
const mostReports = 1000;
const mostCharacters = 340_000;

/** True if the same request would be refused again. */
export const isRefusal = (error: unknown): error is SynodError =>
  SynodError.is(error) && !error.retryable && error.status >= 400 && error.status < 500;

export class Reports {
  readonly #transport: Transport;
  readonly #waiting = new Set<Waiting>();
  #isSending = false;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** @throws {SynodError} if the report is refused or not answered in time. @throws {TypeError} if it is not JSON. */
  async send(report: { readonly id: string; readonly token: number }, timeoutMs: number): Promise<ReportedJson> {
    return new Promise((resolve, reject) => {
      const until = performance.now() + timeoutMs;
      this.#waiting.add({ id: report.id, text: jsonOf(report), until, resolve, reject });
      if (this.#isSending) return;
      this.#isSending = true;
      // Jobs that end together add their reports first.
      queueMicrotask(() => void this.#sendAll());
    });
  }

  async #sendAll(): Promise<void> {
    while (this.#waiting.size > 0) {
      const batch = new Map<string, Waiting>();
      let characters = 0;
      for (const one of this.#waiting) {
        characters += one.text.length;
        // A request names each job once.
        if (batch.has(one.id) || batch.size === mostReports || (batch.size > 0 && characters > mostCharacters)) break;
        batch.set(one.id, one);
        this.#waiting.delete(one);
      }
      await this.#sendBatch([...batch.values()]);
    }
    this.#isSending = false;
  }

  async #sendBatch(batch: readonly Waiting[]): Promise<void> {
    try {
      const { json } = await this.#transport.send({
        method: "POST",
        path: "/attempts",
        headers: { "content-type": "application/json" },
        body: `{"attempts":[${batch.map(({ text }) => text).join()}]}`,
        repeatable: "same-effect",
        timeoutMs: Math.max(...batch.map(({ until }) => until)) - performance.now(),
      });
      (json as ReportResultsJson).results.forEach((one, at) => batch[at]?.resolve(one));
    } catch (error) {
      const half = batch.length >> 1;
      if (half === 0 || !isRefusal(error)) return batch.forEach(({ reject }) => reject(error));
      await this.#sendBatch(batch.slice(0, half));
      await this.#sendBatch(batch.slice(half));
    }
  }
}

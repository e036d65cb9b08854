/** A queue whose responses a test scripts, for the library's worker. */
import type { RunningJob, WorkOptions } from "../../../src/client/index.ts";
import { broken, ScriptedServer, silent, type Received, type Script } from "./scripted-server.ts";

interface Body {
  readonly max?: number;
  readonly attempts?: readonly Readonly<Record<string, unknown>>[];
  readonly claim?: { readonly max: number };
}
export const bodyOf = ({ body }: Received): Body => body as Body;
const isEnd = (request: Received): boolean =>
  bodyOf(request).attempts?.some((one) => ["done", "failed", "snoozed", "released"].some((end) => end in one)) === true;
export const sleep = async (ms: number): Promise<void> => new Promise((resolve) => void setTimeout(resolve, ms));
export const forever = async (): Promise<never> => new Promise(() => undefined);

/** A queue with a lease of 5 s. A test replaces `claims`, `renewals` or `ends` to disturb those requests. */
export class Queue {
  readonly errors: unknown[] = [];
  readonly server = new ScriptedServer((request, count) => {
    if (request.line.endsWith("/claims")) return this.claims(request, count);
    if (request.line !== "POST /attempts") return this.others(request, count);
    return (isEnd(request) ? this.ends : this.renewals)(request, count);
  });
  waiting: number;
  /** Further members of each job. */
  more: object = {};
  #claimed = 0;
  readonly usual: Script = (request, count) => {
    const { attempts, claim, max = claim?.max ?? 0 } = bodyOf(request);
    const jobs = Array.from({ length: Math.min(max, this.waiting) }, () => {
      this.#claimed += 1;
      return { id: `q:${this.#claimed}-0`, token: 7, attempt: 1, data: this.#claimed, checkpoint: null, ...this.more };
    });
    this.waiting -= jobs.length;
    if (attempts === undefined) return jobs.length === 0 ? silent(request, count) : { jobs, lease: 5 };
    return { results: attempts.map(({ id }) => ({ id, status: 200 })), ...(claim && { jobs, lease: 5 }) };
  };
  claims = this.usual;
  renewals = this.usual;
  ends = this.usual;
  others = broken;

  constructor(waiting = 1) {
    this.waiting = waiting;
  }

  work(handler: (job: RunningJob) => unknown, options: WorkOptions = {}) {
    const onError = (error: unknown): void => void this.errors.push(error);
    return this.server.client.work("q", { sigterm: false, onError, ...options }, handler);
  }

  /** Starts a job that never ends. @returns when its signal aborted, by the clock of `Received`. */
  follow(): () => number | null {
    const began = Date.now();
    let abortedAt: number | null = null;
    this.work(async ({ signal }) => {
      signal.addEventListener("abort", () => (abortedAt = Date.now() - began));
      return forever();
    });
    return () => abortedAt;
  }

  get sentEnds(): readonly Received[] {
    return this.server.requests.filter(isEnd);
  }

  get sentRenewals(): readonly Received[] {
    return this.server.requests.filter((one) => one.line === "POST /attempts" && !isEnd(one));
  }

  get reported(): readonly object[] {
    return this.sentEnds.flatMap((request) => bodyOf(request).attempts ?? []);
  }
}

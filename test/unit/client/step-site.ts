/** The library's handlers of the queue `q`, against the real routes and a real store. */
import { Synod, type JobFailure, type JobHandler } from "../../../src/client/index.ts";
import type { ClaimJson } from "../../../src/client/json-types.ts";
import { runPushed, type Push } from "../../../src/client/jobs/pushed.ts";
import { SEMANTICS } from "../../../src/store/shared/semantics.ts";
import { Gateway, type Client } from "../../support/gateway/permissions.ts";
import { answerStatus } from "../../support/gateway/status.ts";

export class StepSite extends Gateway {
  readonly synod = this.clientOf(this.root);
  readonly failures: JobFailure[] = [];

  constructor() {
    super();
    this.store.driver.semantics = SEMANTICS;
    answerStatus(this, new Set());
  }

  clientOf(token: Client): Synod {
    const fetch = async (url: string, { method = "GET", body, headers }: RequestInit): Promise<Response> => {
      const { pathname, search } = new URL(url);
      const sent = { headers: Object.fromEntries(new Headers(headers)) };
      const text = body === undefined || body === null ? {} : { body: await new Response(body).text() };
      return token.open(`${method} ${pathname}${search}`, { ...sent, ...text });
    };
    return new Synod({ fetch });
  }

  /** Claims the next job, as a replica does before it pushes. */
  async claim(): Promise<Push> {
    const { jobs, lease } = (await this.root.must("POST /queues/q/claims", {})) as unknown as ClaimJson;
    const [job] = jobs;
    if (job === undefined) throw new Error("no job is ready");
    return { ...job, namespace: "default", lease, pushTimeout: 600 };
  }

  /** Runs the handler as `serve` does. @param stop aborts when the request closes. */
  async serve(push: Push, handler: JobHandler, stop = new AbortController().signal, synod = this.synod) {
    const onFailure = (failure: JobFailure): unknown => this.failures.push(failure);
    return runPushed(push, { handlers: { q: handler }, env: undefined, synod: () => synod, onFailure }, { stop });
  }

  /** Runs a worker until an attempt has failed. */
  async work(handler: JobHandler): Promise<void> {
    const failed = Promise.withResolvers<JobFailure>();
    const options = { sigterm: false, onError: () => undefined, onFailure: failed.resolve };
    const worker = this.synod.work("q", options, (job) => {
      void worker.stop();
      job.keepResult();
      return handler(job, undefined, this.synod);
    });
    this.failures.push(await failed.promise);
    await worker.finished;
  }
}

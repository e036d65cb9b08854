/**
 * Runs the handler of a pushed job, and turns its outcome into the response. Called by `serve`, and by `jobs` of
 * `synod/worker`. Authenticates nothing: the caller must know that the request comes from Synod.
 *
 * The replica that pushes the job renews the lease, and reports what the response says. The handler's own client
 * reports only what a response cannot say, such as writes and follow-up jobs. Both reports carry the attempt's fencing
 * token, so the first one ends the attempt and the second changes nothing (SPEC J1). A result with writes is therefore
 * answered with 200 only after Synod has confirmed it. Otherwise the replica could report the result without them (G10).
 *
 * If the replica is gone, as after a deployment, the handler's client renews and reports in its place (J71, J72).
 */
import { Attempt, failure, type HandlerOutcome, type Owner } from "./attempt.ts";
import { announce, failureOf, messageOf, type FailureHook } from "./failures.ts";
import { handlerFor, type JobHandler, type JobHandlers } from "./handlers.ts";
import { transportKey } from "./jobs-client.ts";
import { runningJob } from "./work.ts";
import { WorkerRequests, type Claimant } from "./worker-requests.ts";
import { SynodError } from "../error.ts";
import { jsonOf } from "../json.ts";
import type { ClaimedJobJson } from "../json-types.ts";
import { after, moment } from "../limited.ts";
import type { Synod } from "../synod.ts";
import { failureMediaType } from "../../wire/failed-push.ts";

/** What a handler in a Worker knows of the replica that has called it. */
export interface CallingReplica {
  /** Aborts if the replica has restarted, or cannot be reached. */
  readonly gone: AbortSignal;
  /** Rejects or returns false if the handler must not start. */
  readonly begin: () => Promise<boolean>;
  /** Hands over the response. Rejects or returns false if the replica may not have reported it. */
  readonly report: (response: Response) => Promise<boolean>;
}

export interface PushedOptions<Env> {
  readonly handlers: JobHandlers<Env>;
  readonly env: Env;
  /** Returns the client for the job's namespace. Servers before 0.4.0 do not name the namespace. */
  readonly synod: (namespace: string | undefined) => Synod;
  readonly onFailure?: FailureHook | undefined;
  readonly replica?: CallingReplica | undefined;
}

/** The body of a push. Servers before 0.4.0 send only the claimed job. Times are in seconds. */
interface Push extends ClaimedJobJson {
  readonly namespace?: string;
  readonly lease?: number;
  readonly pushTimeout?: number;
  readonly attemptLimit?: number;
}

/** The default of a queue's `lease` and the maximum of `push.timeout`, for servers that send neither. */
const usualLease = 30;
const longestPushTimeout = 600;

/** The handler's client never claims jobs. */
const noClaims: Claimant = { reserve: () => 0, received: () => undefined };

/** Runs the job in the request's body. Rejects only if the body cannot be read. */
export async function runPushed<Env>(request: Request, options: PushedOptions<Env>): Promise<Response> {
  return runPushedBody(request, await request.text(), options);
}

/** Like `runPushed`, for a request whose body was already read. Never rejects. */
export async function runPushedBody<Env>(
  request: Request,
  body: string,
  { handlers, env, synod, onFailure, replica }: PushedOptions<Env>,
): Promise<Response> {
  const push = pushIn(body);
  if (push === null) return new Response("the body is not a job that Synod has pushed", { status: 400 });
  const queue = push.id.slice(0, push.id.lastIndexOf(":"));
  const handler = handlerFor(handlers, queue);
  if (handler === undefined) {
    // Another version of the code may have the handler. With 401 the job waits, and the attempt does not count (J28).
    return new Response(`this code has no handler for the queue ${queue}`, { status: 401 });
  }
  let pushed: PushedAttempt;
  try {
    pushed = new PushedAttempt(request, push, queue, synod(push.namespace), replica);
  } catch (error) {
    return misconfigured(error);
  }
  return pushed.run(handler, env, onFailure);
}

/** Logs a mistake in the handlers' options. It affects all jobs, so the response is 401, which costs no attempt. */
export function misconfigured(error: unknown): Response {
  console.error("synod: a pushed job cannot start:", error);
  return new Response(SynodError.is(error) ? error.message : "the job cannot start: see the handler's log", {
    status: 401,
  });
}

function pushIn(body: string): Push | null {
  try {
    const push = JSON.parse(body) as Push;
    return push.id.includes(":") && typeof push.id === "string" && Number.isInteger(push.token) ? push : null;
  } catch {
    return null;
  }
}

/** The response that makes the replica report this outcome, as far as a response can. */
function responseTo(outcome: HandlerOutcome): Response {
  if ("done" in outcome) return new Response(jsonOf(outcome.done), { headers: { "content-type": "application/json" } });
  if ("released" in outcome) return new Response("the attempt was told to stop", { status: 500 });
  const { message, stack, retry } = outcome.failed;
  const status = retry ? 500 : 422;
  if (stack === undefined) return new Response(message, { status });
  return new Response(JSON.stringify({ message, stack }), { status, headers: { "content-type": failureMediaType } });
}

class PushedAttempt {
  readonly #request: Request;
  readonly #job: ClaimedJobJson;
  readonly #queue: string;
  readonly #synod: Synod;
  readonly #replica: CallingReplica | undefined;
  readonly #requests: WorkerRequests;
  readonly #attempt: Attempt;
  readonly #lease: number;
  readonly #attemptLimit: number | undefined;
  /** How long progress waits before it is sent, so that frequent calls share one request. */
  readonly #progressMs: number;
  #cancelProgress: (() => void) | undefined;
  #sentProgress: Promise<void> = Promise.resolve();
  /** What the response will say. Until the attempt has reported its end, that is the last error. */
  #outcome = failure("the attempt was lost before its handler returned");
  /** True once Synod has answered the client's own report of the end. */
  #isReported = false;
  #cancelRenewal: (() => void) | undefined;

  constructor(request: Request, push: Push, queue: string, synod: Synod, replica: CallingReplica | undefined) {
    const { namespace: _namespace, lease = usualLease, pushTimeout = longestPushTimeout, attemptLimit, ...job } = push;
    const timeout = Math.min(job.timeout ?? Infinity, pushTimeout);
    this.#request = request;
    this.#job = job;
    this.#queue = queue;
    this.#synod = synod;
    this.#replica = replica;
    this.#lease = lease;
    this.#attemptLimit = attemptLimit;
    this.#progressMs = (Math.min(lease, timeout) * 1000) / 3;
    this.#requests = new WorkerRequests(synod[transportKey], queue, undefined, noClaims);
    // The attempt gets an endless lease, because the replica closes the request before the real lease can expire.
    this.#attempt = new Attempt({ ...job, timeout }, Infinity, moment(), {
      requests: { takesStacks: true, renew: async (report) => this.#requests.renew(report), end: this.#end },
      onError: (error) => this.#log("has a problem with a report", error),
      stopping: request.signal,
      // The transport has already retried. After that the response fails the attempt.
      pause: async () => Promise.reject(new Error("a pushed job does not repeat its report")),
    });
  }

  async run<Env>(handler: JobHandler<unknown, Env>, env: Env, onFailure: FailureHook | undefined): Promise<Response> {
    if (this.#request.signal.aborted) return responseTo(this.#outcome);
    const replica = this.#replica;
    const mayStart = replica === undefined || (await replica.begin().catch(() => false));
    replica?.gone.addEventListener("abort", this.#onGone);
    if (!mayStart || this.#isReplicaGone || this.#request.signal.aborted) this.#outcome = { released: true };
    else await this.#runHandler(handler, env, onFailure);
    replica?.gone.removeEventListener("abort", this.#onGone);
    this.#cancelRenewal?.();
    if (replica !== undefined && !this.#isReported) {
      const isStored = !this.#isReplicaGone && (await replica.report(responseTo(this.#outcome)).catch(() => false));
      if (!isStored) await this.#reportAsWorker();
    }
    return responseTo(this.#outcome);
  }

  async #runHandler<Env>(
    handler: JobHandler<unknown, Env>,
    env: Env,
    onFailure: FailureHook | undefined,
  ): Promise<void> {
    this.#request.signal.addEventListener("abort", this.#onClose);
    const job = runningJob(this.#synod[transportKey], this.#job, this.#attempt);
    let outcome: HandlerOutcome;
    let thrown: unknown;
    try {
      const done: unknown = await handler(
        Object.assign(job, { lease: this.#lease, progress: this.#progress }),
        env,
        this.#synod,
      );
      outcome = { done: done ?? null };
    } catch (error) {
      thrown = error;
      outcome = this.#outcome = failure(error);
    }
    // Some servers abort the request's signal after the response, too.
    this.#request.signal.removeEventListener("abort", this.#onClose);
    this.#cancelProgress?.();
    await this.#attempt.end(outcome, await this.#hasFinished(outcome));
    // A handler that has stopped for a restart has not failed, even if it has thrown.
    if (this.#isReplicaGone && "released" in this.#outcome) return;
    if ("failed" in outcome || "failed" in this.#outcome) {
      const error = "failed" in outcome ? thrown : (this.#attempt.abortReason ?? messageOf(this.#outcome));
      // Once the replica has closed the request, only it knows what follows.
      const reported = this.#request.signal.aborted ? undefined : this.#outcome;
      // Awaited, because a platform may stop the hook's work after the response.
      await announce(failureOf(this.#job, error, reported, this.#attemptLimit), onFailure);
    }
  }

  get #isReplicaGone(): boolean {
    return this.#replica?.gone.aborted === true;
  }

  /** J71: true if the handler has run to its end without its replica, and Synod has not told the attempt to stop. */
  async #hasFinished(outcome: HandlerOutcome): Promise<boolean> {
    const isClosed = this.#request.signal.aborted;
    if (this.#attempt.mayHaveNoticed || !(this.#isReplicaGone || (isClosed && "done" in outcome))) return false;
    if (this.#attempt.keeps(outcome)) return true;
    // Only the answer to a renewal tells a restart from a cancel.
    const { id, token } = this.#job;
    const answer = await this.#requests.renew({ id, text: jsonOf({ id, token }) }).catch(() => null);
    if (answer === null) return !isClosed;
    if (answer.cancel === true) this.#onClose();
    return answer.status === 200 && answer.cancel !== true;
  }

  /** Asks the handler to stop, because the platform soon ends a call whose caller is gone. */
  readonly #onGone = (): void => {
    this.#attempt.abort(new SynodError("attempt-lost", `the job ${this.#job.id} must stop: Synod has restarted`));
    this.#keepRenewing();
  };

  readonly #keepRenewing = (): void => {
    if (this.#attempt.deadline <= Date.now()) return;
    void this.#attempt.renew();
    this.#cancelRenewal = after(this.#progressMs, this.#keepRenewing);
  };

  /** J72: reports what the response says, like a worker that is stopping. That retries for one lease. */
  async #reportAsWorker(): Promise<void> {
    this.#requests.takesStacks = true;
    await new Attempt(this.#job, this.#lease * 1000, moment(), {
      requests: this.#requests,
      onError: (error) => {
        // The replica may have reported the same, and the job's next attempt may have begun.
        if ("done" in this.#outcome || !SynodError.is(error, "attempt-lost"))
          this.#log("has a problem with a report", error);
      },
      stopping: AbortSignal.abort(),
      pause: async (ms) => new Promise((resolve) => void after(ms, resolve)),
    }).end(this.#outcome);
  }

  readonly #onClose = (): void => {
    const message = `the job ${this.#job.id} must stop: it was cancelled, has timed out or has lost its lease`;
    this.#attempt.tellToStop(new SynodError("attempt-lost", message));
  };

  readonly #progress = (share: number, checkpoint?: unknown): void => {
    this.#attempt.progress(share, checkpoint);
    this.#cancelProgress ??= after(this.#progressMs, () => {
      this.#cancelProgress = undefined;
      this.#sentProgress = this.#sentProgress.then(async () => this.#attempt.renew());
    });
  };

  /** Reports the attempt's end: by the response if that is enough, otherwise through the client. */
  readonly #end: Owner["requests"]["end"] = async (report, hasEffects, outcome) => {
    const byResponse = { id: report.id, status: 200, sent: moment() } as const;
    if ("done" in outcome && (hasEffects || this.#request.signal.aborted)) {
      const reported = await this.#requests.end(report, hasEffects).catch((error: unknown) => {
        this.#outcome = failure(error);
        throw error;
      });
      this.#isReported = true;
      this.#outcome = reported.status === 200 ? outcome : failure("Synod has refused the result of the attempt");
      return reported;
    }
    this.#outcome = outcome;
    if ("done" in outcome || ("failed" in outcome && outcome.failed.after === undefined)) return byResponse;
    // The replica knows why it has stopped the attempt. A release by the handler could hide that the attempt failed.
    if (this.#request.signal.aborted) return byResponse;
    if (this.#isReplicaGone) return byResponse;
    // `Retry-After` would pause the whole queue. If this report fails, the response still ends the attempt.
    return this.#requests.end(report, false).catch((error: unknown) => {
      this.#log("has a problem with a report", error);
      return byResponse;
    });
  };

  #log(what: string, error: unknown): void {
    const { id, attempt } = this.#job;
    console.error(`synod: attempt ${attempt} at the job ${id} of the queue ${this.#queue} ${what}:`, error);
  }
}

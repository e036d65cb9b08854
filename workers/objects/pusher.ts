/**
 * The job worker inside a replica that delivers (pushes) jobs to URLs and handlers. Like any other worker, it claims jobs,
 * renews their leases and reports results through the replicated log. If it fails, handlers report by themselves (SPEC
 * J71, J72), and other leases expire (J9). After a restart it releases the jobs that never reached their handler (J73).
 * The leader claims first. The other replicas claim a little later if jobs are still due.
 */
import { limits } from "../../src/support/limits.ts";
import type { Random } from "../../src/support/random.ts";
import type { ClientReply, ClientRequest } from "../../src/replica/messages.ts";
import type { JobResult, JobCommand } from "../../src/store/jobs/commands.ts";
import { recordKey, settingsKey } from "../../src/store/jobs/storage/keys.ts";
import { defaultSettings, isStopping, readJob, readSettings, type Push } from "../../src/store/jobs/storage/record.ts";
import type { Store } from "../../src/store/store.ts";
import { freshIdentity } from "../http/identity.ts";
import type { PushedJob } from "../features/jobs/push.ts";
import type { HandlerSource } from "../adapters/port.ts";
import { HandledQueues, type HandlersPlatform } from "./handled-queues.ts";
import { PushStop } from "./push-stop.ts";
import { SentAttempts, type Attempt, type NotePlatform } from "./sent-attempts.ts";
import { withoutStacks, type AttemptUpdate } from "../../src/store/jobs/queues/job-commands.ts";
import { mostAttempts } from "../../src/store/jobs/queues/attempts.ts";
import { pauseAfter } from "../../src/support/back-off.ts";
import { logSemantics } from "../../src/store/shared/semantics.ts";

export interface Handlers extends Pick<HandlersPlatform, "store" | "validMs" | "codeVersion" | "declarations"> {
  readonly orRestart: NotePlatform["orRestart"];
  /** Like `PushPlatform.deliver`. */
  deliver(source: HandlerSource, job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate>;
}

export interface PushPlatform {
  readonly namespace: string;
  readonly region: string;
  /** Absent if no Worker has handlers. */
  readonly handlers?: Handlers | undefined;
  readonly store: NotePlatform["store"] & Pick<Store, "firstTimer" | "dueTimers" | "claimedJobs" | "provenSemantics">;
  readonly random: Random;
  /** This replica's own clock, in ms. */
  now(): number;
  /** The current time by the log's timestamps, as far as this replica knows it. */
  logNow(): number;
  /** True if this replica no longer serves the namespace (SPEC M22). */
  hasLeft(): boolean;
  /** True if another replica is known to lead. */
  follows(): boolean;
  /** Sends a request to this replica, as a client would. It is handled after the current event. */
  ask(request: ClientRequest): Promise<ClientReply>;
  /** Sends the job's HTTP request. @returns `released` if `stop` has aborted the request. */
  deliver(push: Push, job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate>;
  /** Calls `then` after `ms`. @returns a function that cancels the call. */
  after(ms: number, then: () => void): () => void;
  /** Sets the durable alarm, unless an earlier one is set. */
  alarmIn(ms: number): void;
  afterwards(work: Promise<unknown>): void;
}

interface Share {
  readonly queue: string;
  readonly max: number;
}

/**
 * How many jobs each due queue may start. The queues share `pushesAtOnce` equally, and may use what other queues leave.
 * A queue gets its share even while requests of other queues hang, so the total can reach `pushesMost`.
 * @param open the queue of each open request.
 */
export function sharesOf(due: readonly string[], open: readonly string[]): readonly Share[] {
  const openBy = Map.groupBy(open, (queue) => queue);
  const share = Math.max(1, Math.floor(limits.jobs.pushesAtOnce / new Set([...due, ...open]).size));
  const unused = Math.floor((limits.jobs.pushesAtOnce - open.length) / due.length);
  let left = limits.jobs.pushesMost - open.length;
  return due.flatMap((queue) => {
    const max = Math.min(left, Math.max(unused, share - (openBy.get(queue)?.length ?? 0)));
    if (max <= 0) return [];
    left -= max;
    return [{ queue, max }];
  });
}

export class Pusher {
  readonly #platform: PushPlatform;
  readonly #attempts = new Map<Attempt, PushStop>();
  readonly #handled: HandledQueues | null;
  readonly #sent: SentAttempts | null;
  #isClaiming = false;
  #beat: { readonly everyMs: number; readonly cancel: () => void } | null = null;

  constructor(platform: PushPlatform) {
    this.#platform = platform;
    const { handlers } = platform;
    this.#handled = handlers === undefined ? null : new HandledQueues({ ...platform, ...handlers }, () => this.look());
    this.#sent = handlers === undefined ? null : new SentAttempts({ ...platform, orRestart: handlers.orRestart });
  }

  /** An alarm's handler waits for this, so that the platform repeats the alarm if the object restarts meanwhile. */
  get settled(): Promise<void> | null {
    return this.#handled?.settled ?? null;
  }

  /** Claims the due jobs, and sets the alarm. Called after each step of the replica while a queue may have a timer. */
  look(): void {
    const platform = this.#platform;
    if (!this.#isClaiming && !platform.hasLeft()) this.#releaseUnsent();
    const now = platform.logNow() - (platform.follows() ? limits.store.expiryFallbackMs : 0);
    const timers = platform.hasLeft() ? [] : (this.#handled?.timers() ?? []);
    const inMs = Math.min(platform.store.firstTimer("pushTimers"), ...timers.map(([, at]) => at)) - now;
    if (inMs === Infinity || platform.hasLeft()) return;
    // An alarm is also set while jobs are due, so that pushing continues if the object restarts.
    platform.alarmIn(inMs > 0 ? inMs : limits.jobs.jobTimerPauseMs);
    if (inMs > 0 || this.#isClaiming) return;
    const open = [...this.#attempts.keys()].map(({ queue }) => queue);
    const handled = timers.filter(([, at]) => at <= now).toSorted(([, a], [, b]) => a - b);
    const due = platform.store.dueTimers("pushTimers", now, limits.jobs.pushesMost);
    const shares = sharesOf([...due, ...handled.map(([queue]) => queue)], open);
    if (shares.length === 0) return;
    this.#isClaiming = true;
    platform.afterwards(this.#claimAll(shares));
  }

  get #worker(): string {
    return `push/${this.#platform.region}`;
  }

  #releaseUnsent(): void {
    for (const attempt of this.#sent?.takeUnsent(this.#worker, this.#attempts.keys()) ?? [])
      this.#platform.afterwards(
        this.#write({ type: "report", reports: [{ ...attempt, update: { type: "released" } }] }),
      );
  }

  async #claimAll(shares: readonly Share[]): Promise<void> {
    try {
      const found = await Promise.all(shares.map(async ({ queue, max }) => this.#claim(queue, max)));
      if (!found.includes(true)) await this.#pause(limits.log.silenceMinMs);
    } finally {
      this.#isClaiming = false;
    }
    this.look();
  }

  /** @returns true if the claim got jobs. */
  async #claim(queue: string, max: number): Promise<boolean> {
    const platform = this.#platform;
    if (this.#handled?.changesOf(queue) && !(await this.#writeDeclared(queue, this.#handled))) return false;
    if (this.#handled?.sourceOf(queue)) this.#sent?.cover(queue);
    const sentAt = platform.now();
    const answer = await this.#write({ type: "claim", queue, max, worker: this.#worker, leaseGroup: null });
    if (answer?.type !== "claimed") return false;
    const { jobs, token, leaseMs, timeoutMs } = answer;
    const times = { sentAt, receivedAt: platform.now(), leaseMs, timeoutMs };
    // A follower gets the claim's result before it has applied the claim, so this read makes it catch up. If the claim
    // got no job, the follower's timer for the queue may be outdated, so the read is linearizable.
    const consistency =
      jobs.length === 0 ? ({ type: "linearizable" } as const) : ({ type: "session", atLeast: token } as const);
    await platform.ask({ type: "read", consistency, query: { type: "get", key: settingsKey(queue) } });
    for (const job of jobs) platform.afterwards(this.#attempt({ queue, job, token }, new PushStop(platform, times)));
    this.#beatEvery(Math.min(leaseMs / 3, limits.jobs.pushBeatMs));
    return jobs.length > 0;
  }

  /** J45: gives the queue the settings that its handler declares. @returns true if it has them. */
  async #writeDeclared(queue: string, handled: HandledQueues): Promise<boolean> {
    // The changes depend on the stored settings, which this replica may not have applied yet.
    const query = { type: "get", key: settingsKey(queue) } as const;
    const reply = await this.#platform.ask({ type: "read", consistency: { type: "linearizable" }, query });
    if (reply.type !== "result") return false;
    const changes = handled.changesOf(queue);
    if (changes === null) return true;
    return (await this.#write({ type: "queue", command: { type: "update", queue, changes } })) !== null;
  }

  async #attempt(attempt: Attempt, stop: PushStop): Promise<void> {
    this.#attempts.set(attempt, stop);
    const reported = Promise.withResolvers<boolean>();
    try {
      const update = stop.reportOf(await this.#deliver(attempt, stop, reported.promise));
      const report = { type: "report", reports: [{ ...attempt, update }] } as const;
      const takesStacks = this.#platform.store.provenSemantics >= logSemantics.jobRulesOf040;
      const answer = await this.#write(takesStacks ? report : (withoutStacks(report) ?? report));
      reported.resolve(answer !== null);
    } finally {
      reported.resolve(false);
      stop.clearTimer();
      this.#attempts.delete(attempt);
      if (this.#attempts.size === 0) this.#stopBeating();
    }
    this.look();
  }

  /**
   * Sends the job to its URL or handler. Releases the job instead if this replica does not yet have the claim's data, if the queue
   * no longer pushes, or if the attempt must stop.
   */
  async #deliver(
    { queue, job, token }: Attempt,
    { signal, leaseMs, timeoutMs }: PushStop,
    reported: Promise<boolean>,
  ): Promise<AttemptUpdate> {
    const { store, namespace, region } = this.#platform;
    const [settings, entry] = [settingsKey(queue), recordKey(queue, job)].map((key) => store.get(key)?.value);
    const [claimed] = store.claimedJobs(queue, [job], token);
    const view = { settings: settings === undefined ? defaultSettings : readSettings(settings) };
    const { push } = view.settings;
    const record = entry === undefined ? null : readJob(entry);
    if (claimed === undefined || record === null || isStopping(record)) return { type: "released" };
    if (signal.aborted) return { type: "released" };
    const pushed = {
      namespace,
      region,
      queue,
      job,
      record,
      data: claimed.data,
      leaseMs,
      timeoutMs,
      attemptLimit: mostAttempts(view, record),
      begin: async () => this.#sent?.add({ queue, job, token }) ?? true,
      reported,
    };
    if (push === null) return this.#deliverToHandler(pushed, signal);
    const update = await this.#platform.deliver(push, pushed, signal);
    // Replicas of older versions do not know the update `refused`, so it is reported as a failure (L10).
    if (update.type !== "refused" || store.provenSemantics >= logSemantics.jobRows) return update;
    return { type: "failed", message: update.message, retry: true, afterMs: update.afterMs };
  }

  async #deliverToHandler(job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate> {
    const [{ handlers }, source] = [this.#platform, this.#handled?.sourceOf(job.queue) ?? null];
    if (handlers === undefined || source === null) return { type: "released" };
    const update = await handlers.deliver(source, job, stop);
    this.#handled?.delivered(job.queue, update.type === "refused");
    return update;
  }

  /** Schedules the renewals. One command renews the leases of all attempts, as often as the shortest lease needs. */
  #beatEvery(everyMs: number): void {
    if (this.#attempts.size === 0 || everyMs >= (this.#beat?.everyMs ?? Infinity)) return;
    // The renewal timer that is cancelled below may have been nearly due, so the leases are renewed now.
    if (this.#beat !== null) this.#platform.afterwards(this.#renew());
    this.#stopBeating();
    const cancel = this.#platform.after(everyMs, () => {
      this.#beat = null;
      this.#beatEvery(everyMs);
      this.#platform.afterwards(this.#renew());
    });
    this.#beat = { everyMs, cancel };
  }

  #stopBeating(): void {
    this.#beat?.cancel();
    this.#beat = null;
  }

  async #renew(): Promise<void> {
    // This replica no longer serves the namespace. Its leases will expire, and another replica retries the jobs.
    if (this.#platform.hasLeft()) for (const stop of this.#attempts.values()) stop.abort();
    // A command may name each job only once. Of two attempts at one job, only the newer one is renewed.
    const all = [...this.#attempts];
    const newest = [...new Map(all.map(([one]) => [recordKey(one.queue, one.job), one])).values()];
    const update = { type: "beat", progress: null, checkpoint: null } as const;
    const sentAt = this.#platform.now();
    const answer = await this.#write({ type: "report", reports: newest.map((one) => ({ ...one, update })) }, 1);
    if (answer?.type !== "reported") return;
    const valid = new Set(newest.filter((_, at) => answer.reports[at] === "ok"));
    for (const [attempt, stop] of all) {
      if (!valid.has(attempt)) stop.abort();
      else if (this.#attempts.has(attempt)) stop.renewed(sentAt);
    }
  }

  /** Repeats the command under the same id until the log has answered. @returns null if no try succeeded. */
  async #write(command: JobCommand, tries: number = limits.jobs.pushWriteTries): Promise<JobResult | null> {
    let identity = freshIdentity(this.#platform.random);
    for (let tried = 0; tried < tries && !this.#platform.hasLeft(); tried += 1) {
      if (tried > 0) await this.#pause(pauseAfter(tried, limits.log.silenceMinMs, limits.jobs.jobTimerPauseMs));
      const reply = await this.#platform.ask({ type: "write", ...identity, operation: { type: "jobs", command } });
      if (reply.type !== "outcome") continue;
      if (reply.outcome.type === "jobs") return reply.outcome.answer;
      // The store has refused the command, and would repeat that refusal for the same id.
      identity = freshIdentity(this.#platform.random);
    }
    return null;
  }

  async #pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#platform.after(ms, resolve));
  }
}

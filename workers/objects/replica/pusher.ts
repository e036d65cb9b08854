/**
 * The job worker inside a replica that delivers (pushes) jobs to URLs and handlers. Like any other worker, it claims jobs,
 * renews their leases and reports results through the replicated log. If it fails, handlers report by themselves (SPEC
 * J71, J72), and other leases expire (J9). After a restart it releases the jobs that never reached their handler (J73).
 * The leader claims first. The other replicas claim a little later if jobs are still due. Upholds J78 to J80, and J82.
 *
 * A claim of its own costs a round trip and an entry of the log, so claims share the batches of other commands.
 * Handlers stay on the replica's thread. An object for each attempt would avoid that, but is billed while its handler
 * waits.
 */
import { textMemory } from "../../../src/support/bytes.ts";
import { limits } from "../../../src/support/limits.ts";
import type { MemoryShare } from "../../../src/support/memory/memory-budget.ts";
import type { Random } from "../../../src/support/random.ts";
import type { ClientReply, ClientRequest, Consistency } from "../../../src/replica/messages.ts";
import type { JobResult, JobCommand } from "../../../src/store/jobs/commands.ts";
import { recordKey, settingsKey } from "../../../src/store/jobs/storage/keys.ts";
import { isStopping, readJob, type Push } from "../../../src/store/jobs/storage/record.ts";
import type { Store } from "../../../src/store/store.ts";
import { freshIdentity } from "../../http/identity.ts";
import type { PushedJob } from "../../features/jobs/push.ts";
import type { HandlerSource } from "../../adapters/port.ts";
import { HandledQueues, type HandlersPlatform } from "./handled-queues.ts";
import { PushStop } from "./push-stop.ts";
import { SentAttempts, type Attempt, type NotePlatform } from "./sent-attempts.ts";
import type { AttemptReport, AttemptUpdate, JobExchange } from "../../../src/store/jobs/queues/job-commands.ts";
import { mostAttempts } from "../../../src/store/jobs/queues/attempts.ts";
import { pauseAfter } from "../../../src/support/timing/back-off.ts";

/** J94: the release of an attempt that no handler has begun. */
const unstarted: AttemptUpdate = { type: "released", isUnstarted: true };

export interface Handlers extends Pick<HandlersPlatform, "store" | "validMs" | "codeVersion" | "declarations"> {
  readonly orRestart: NotePlatform["orRestart"];
  /** Like `PushPlatform.deliver`. */
  deliver(source: HandlerSource, job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate>;
}

export interface PushPlatform extends Omit<HandlersPlatform, keyof Handlers> {
  readonly namespace: string;
  readonly region: string;
  /** Absent if no Worker has handlers. */
  readonly handlers?: Handlers | undefined;
  readonly store: NotePlatform["store"] & Pick<Store, "firstTimer" | "dueTimers" | "claimedJobs">;
  readonly random: Random;
  /** Absent if the replica shares its memory with no other. */
  readonly memory?: MemoryShare;
  /** True if this replica no longer serves the namespace (SPEC M22). */
  hasLeft(): boolean;
  /** Sends a request to this replica, as a client would. It is handled after the current event. */
  ask(request: ClientRequest): Promise<ClientReply>;
  /** Sends the job's HTTP request. @returns `released` if `stop` has aborted the request. */
  deliver(push: Push, job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate>;
}

type Claim = JobExchange["claim"];

interface Ended {
  readonly report: AttemptReport;
  readonly confirm: (isStored: boolean) => void;
}

export class Pusher {
  readonly #platform: PushPlatform;
  readonly #worker: string;
  readonly #attempts = new Map<Attempt, PushStop>();
  readonly #handled: HandledQueues | null;
  readonly #sent: SentAttempts | null;
  /** The attempts whose delivery has ended, and whose reports are not sent yet. */
  readonly #ended: Ended[] = [];
  /** The claims on their way with the store's revision at their start, and the running deliveries. */
  readonly #claims = new Map<Claim, number>();
  readonly #running = new Set<Attempt>();
  /** J94: the record keys of the jobs whose last call has failed before their handler began. */
  readonly #lost = new Set<string>();
  #heldBytes = 0;
  #turn: Promise<unknown> = Promise.resolve();
  #renewal: Promise<void> | undefined;
  #beat: { readonly everyMs: number; readonly cancel: () => void } | null = null;

  constructor(platform: PushPlatform) {
    this.#platform = platform;
    this.#worker = `push/${platform.region}`;
    const { handlers } = platform;
    this.#handled = handlers === undefined ? null : new HandledQueues({ ...platform, ...handlers }, () => this.look());
    this.#sent = handlers === undefined ? null : new SentAttempts({ ...platform, orRestart: handlers.orRestart });
  }

  /** An alarm's handler waits for this, so that the platform repeats the alarm if the object restarts meanwhile. */
  get settled(): Promise<void> | null {
    return this.#handled?.settled ?? null;
  }

  /** Sends the reports, claims the due jobs, and sets the alarm. Called after each step of the replica. */
  look(expectedQueues: readonly string[] = []): void {
    const platform = this.#platform;
    if (!platform.hasLeft()) this.#releaseUnsent();
    const due = platform.hasLeft() ? [] : this.#dueQueues();
    const ended = Map.groupBy(this.#ended.splice(0), ({ report }) => report.queue);
    // The due queues come first, so that a busy queue does not keep its places while others wait at the cap.
    for (const queue of new Set([...due, ...ended.keys()])) {
      const reports = ended.get(queue) ?? [];
      const claim = reports.length === 0 || this.#claimsWithReports(queue) ? this.#reserve(queue) : null;
      if (reports.length > 0) platform.afterwards(this.#report(reports, claim));
      else if (claim !== null) platform.afterwards(this.#claimDue(claim));
    }
    for (const queue of expectedQueues) platform.afterwards(this.#claimExpected(queue));
  }

  /** Sets the alarm. @returns the queues that can start a job and have no claim on its way, longest waiting first. */
  #dueQueues(): readonly string[] {
    const platform = this.#platform;
    const now = platform.logNow() - (platform.follows() ? limits.store.expiryFallbackMs : 0);
    const timers = this.#handled?.timers() ?? [];
    const inMs = Math.min(platform.store.firstTimer("pushTimers"), ...timers.map(([, at]) => at)) - now;
    // An alarm is also set while jobs are due, so that pushing continues if the object restarts.
    if (inMs < Infinity) platform.alarmIn(inMs > 0 ? inMs : limits.jobs.jobTimerPauseMs);
    if (inMs > 0) return [];
    const handled = timers.filter(([, at]) => at <= now).toSorted(([, a], [, b]) => a - b);
    const due = platform.store.dueTimers("pushTimers", now, limits.jobs.pushesMost);
    return [...due, ...handled.map(([queue]) => queue)].filter((queue) => !this.#isClaiming(queue));
  }

  #isClaiming(queue: string): boolean {
    return [...this.#claims.keys()].some((claim) => claim.queue === queue);
  }

  #claimsWithReports(queue: string): boolean {
    const { store } = this.#platform;
    if (this.#platform.hasLeft() || this.#platform.follows()) return false;
    const { settings, state } = store.queue(queue);
    return state.waiting > 0 && (settings.push !== null || this.#handled?.isReady(queue) === true);
  }

  /** J79: takes places for the queue's next jobs. A queue leaves as many free as it has. @returns null at the cap. */
  #reserve(queue: string): Claim | null {
    if (this.#platform.memory?.isExceeded("pushes") === true) return null;
    let [own, free]: [number, number] = [0, limits.jobs.pushesMost];
    for (const one of [...this.#claims.keys(), ...this.#running]) {
      const places = "max" in one ? one.max : 1;
      free -= places;
      if (one.queue === queue) own += places;
    }
    const room = Math.min(Math.ceil((free - own) / 2), limits.jobs.claimedJobs);
    if (room <= 0) return null;
    // The store enforces the concurrency. It may have ended an attempt whose delivery still runs.
    const max = Math.min(room, Math.max(1, (this.#platform.store.queue(queue).settings.concurrency ?? Infinity) - own));
    const claim = { type: "claim", queue, max, worker: this.#worker, leaseGroup: null } as const;
    if (this.#handled?.sourceOf(queue)) this.#sent?.cover(queue);
    this.#claims.set(claim, this.#platform.store.revision);
    return claim;
  }

  #releaseUnsent(): void {
    for (const attempt of this.#sent?.takeUnsent(this.#worker, this.#attempts.keys(), this.#claims.values()) ?? [])
      this.#platform.afterwards(this.#write({ type: "report", reports: [{ ...attempt, update: unstarted }] }));
  }

  async #claimDue(claim: Claim): Promise<void> {
    const isDeclared =
      !this.#handled?.changesOf(claim.queue) || (await this.#writeDeclared(claim.queue, this.#handled));
    const sentAt = this.#platform.now();
    const answer = isDeclared ? await this.#write(claim) : null;
    if (answer?.type !== "claimed" || answer.jobs.length === 0) {
      // A follower's timer for the queue may be outdated.
      await this.#catchUp(claim.queue, { type: "linearizable" });
      await this.#pause(limits.log.silenceMinMs);
    }
    await this.#start(claim, answer, sentAt);
  }

  /** J82: claims right behind a command that may create a job, before the store has that job. */
  async #claimExpected(queue: string): Promise<void> {
    if (this.#platform.store.queue(queue).settings.push === null) {
      // A replica that has just started gets the declarations while it takes over the log.
      const reading = this.#handled?.refresh();
      if (reading) await reading;
      if (this.#handled?.isReady(queue) !== true) return;
    }
    const claim = this.#platform.hasLeft() || this.#isClaiming(queue) ? null : this.#reserve(queue);
    const sentAt = this.#platform.now();
    if (claim !== null) await this.#start(claim, await this.#write(claim), sentAt);
  }

  /** J78: reports the attempts of one queue, and claims its next jobs in the same command. */
  async #report(ended: readonly Ended[], claim: Claim | null): Promise<void> {
    const report = { type: "report", reports: ended.map((one) => one.report) } as const;
    const sentAt = this.#platform.now();
    const answer = await this.#write(claim === null ? report : { type: "exchange", report, claim });
    for (const { confirm } of ended) confirm(answer !== null);
    if (claim !== null) await this.#start(claim, answer?.type === "exchanged" ? answer.claimed : null, sentAt);
    else this.look();
  }

  /** Delivers the jobs that a claim got, and frees its other places. */
  async #start(claim: Claim, answer: JobResult | null, sentAt: number): Promise<void> {
    const [platform, { queue }] = [this.#platform, claim];
    if (answer?.type === "claimed" && answer.jobs.length > 0) {
      const { jobs, token, leaseMs, timeoutMs } = answer;
      const times = { sentAt, receivedAt: platform.now(), leaseMs, timeoutMs };
      // A follower gets the claim's result before it has applied the claim.
      await this.#catchUp(queue, { type: "session", atLeast: token });
      for (const job of jobs) platform.afterwards(this.#attempt({ queue, job, token }, new PushStop(platform, times)));
      this.#beatEvery(Math.min(leaseMs / 3, limits.jobs.pushBeatMs));
    }
    this.#claims.delete(claim);
    this.look();
  }

  async #catchUp(queue: string, consistency: Consistency): Promise<boolean> {
    const query = { type: "get", key: settingsKey(queue) } as const;
    return (await this.#platform.ask({ type: "read", consistency, query })).type === "result";
  }

  /** J45: gives the queue the settings that its handler declares. @returns true if it has them. */
  async #writeDeclared(queue: string, handled: HandledQueues): Promise<boolean> {
    // The changes depend on the stored settings, which this replica may not have applied yet.
    if (!(await this.#catchUp(queue, { type: "linearizable" }))) return false;
    const changes = handled.changesOf(queue);
    if (changes === null) return true;
    return (await this.#write({ type: "queue", command: { type: "update", queue, changes } })) !== null;
  }

  async #attempt(attempt: Attempt, stop: PushStop): Promise<void> {
    this.#attempts.set(attempt, stop);
    this.#running.add(attempt);
    const reported = Promise.withResolvers<boolean>();
    try {
      const update = await this.#deliver(attempt, stop, reported.promise);
      // A command may name each job only once, and has room for only a few large reports.
      if (this.#ended.some(({ report }) => report.job === attempt.job)) this.look();
      this.#running.delete(attempt);
      this.#ended.push({ report: { ...attempt, update }, confirm: reported.resolve });
      if (JSON.stringify(update).length > limits.jobs.jobInlineBytes) this.look();
      else if (this.#ended.length === 1) this.#platform.afterwards(this.#nextTurn().then(() => this.look()));
      await reported.promise;
    } finally {
      reported.resolve(false);
      stop.clearTimer();
      this.#running.delete(attempt);
      this.#attempts.delete(attempt);
      if (this.#attempts.size === 0) this.#stopBeating();
    }
  }

  /** Resolves in a later event than the turn before it. */
  async #nextTurn(): Promise<unknown> {
    return (this.#turn = this.#turn.then(async () => this.#pause(0)));
  }

  /** J80: handlers share this replica's thread, so they start one by one, and a due renewal goes first. */
  async #begin(attempt: Attempt): Promise<boolean> {
    if ((await this.#sent?.add(attempt)) === false) return false;
    await (this.#turn = this.#nextTurn().then(async () => this.#renewal));
    return true;
  }

  /**
   * Sends the job to its URL or handler. Releases the job instead if this replica does not yet have the claim's data, if the queue
   * no longer pushes, or if the attempt must stop.
   */
  async #deliver({ queue, job, token }: Attempt, stop: PushStop, reported: Promise<boolean>): Promise<AttemptUpdate> {
    const [{ store, namespace, region }, { signal }, { leaseMs, timeoutMs }] = [this.#platform, stop, stop.times];
    const [view, entry] = [store.queue(queue), store.get(recordKey(queue, job))?.value];
    const [claimed] = store.claimedJobs(queue, [job], token);
    const { push } = view.settings;
    const record = entry === undefined ? null : readJob(entry);
    if (claimed === undefined || record === null || isStopping(record) || signal.aborted) return unstarted;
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
      reported,
    };
    const bytes = limits.memory.lastingCopies * (textMemory(claimed.data) + textMemory(claimed.checkpoint ?? ""));
    this.#addMemory(bytes);
    try {
      if (push === null) return await this.#deliverToHandler(pushed, signal);
      return stop.reportOf(await this.#platform.deliver(push, pushed, signal));
    } finally {
      this.#addMemory(-bytes);
    }
  }

  #addMemory(bytes: number): void {
    this.#heldBytes += bytes;
    this.#platform.memory?.hold("pushes", this.#heldBytes);
  }

  async #deliverToHandler(job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate> {
    const [{ handlers }, source] = [this.#platform, this.#handled?.sourceOf(job.queue) ?? null];
    if (handlers === undefined || source === null) return unstarted;
    const key = recordKey(job.queue, job.job);
    const wasLost = this.#lost.delete(key);
    const noteLost = (): boolean => {
      this.#lost.add(key);
      this.#handled?.refused(job.queue);
      return !wasLost;
    };
    let mayHaveBegun = false;
    const begin = async (): Promise<boolean> => {
      mayHaveBegun = true;
      return (mayHaveBegun = await this.#begin({ queue: job.queue, job: job.job, token: job.record.token }));
    };
    const update = await handlers.deliver(source, { ...job, begin, noteLost }, stop);
    if (update.type === "refused") this.#handled?.refused(job.queue);
    return update.type === "released" && !mayHaveBegun ? unstarted : update;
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
      this.#platform.afterwards((this.#renewal = this.#renew()));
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

/**
 * The job worker inside a replica that delivers (pushes) jobs to URLs and handlers. Like any other worker, it claims jobs,
 * renews their leases and reports results through the replicated log. If it fails, handlers report by themselves (SPEC
 * J71, J72), and other leases expire (J9). After a restart it releases the jobs that never reached their handler (J73).
 * The leader claims first. The other replicas claim a little later if jobs are still due. Upholds J78 to J80, and J82.
 *
 * A job passes through `reportAndClaim`, `#reserve`, a claim, `#startClaimed`, `#runAttempt` and `#report`. A "place"
 * is the room for one delivery, of which a replica has `pushesMost`.
 *
 * A Worker's code declares its queues with their handlers and settings. `HandledQueues` keeps these declarations. A
 * queue is "ready" while they are valid, and its stored settings match them.
 *
 * A restart forgets which claimed jobs have started. So `SentAttempts` keeps a durable note: before a claim it gets the
 * queue's name (`cover`), and before a handler starts it gets the attempt (`add`). After a restart, a running attempt
 * of this worker in a named queue that the note lacks has never started, and `#releaseUnsent` releases it.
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

/** The release of an attempt that no handler has begun (J94). */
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

/** An attempt whose delivery has ended. `confirm` is told whether the log has stored its report. */
interface Ended {
  readonly report: AttemptReport;
  readonly confirm: (isStored: boolean) => void;
}

export class Pusher {
  readonly #platform: PushPlatform;
  readonly #worker: string;
  // Both are null if no Worker has handlers.
  readonly #handled: HandledQueues | null;
  /** A durable note of the attempts that have reached their handler. After a restart, the others are released. */
  readonly #sent: SentAttempts | null;

  /** The claims on their way, each with the store's revision at its start. They hold places. */
  readonly #claims = new Map<Claim, number>();
  /** The attempts whose leases are renewed: from their claim until their report is answered. */
  readonly #attempts = new Map<Attempt, PushStop>();
  /** The attempts whose delivery still runs. Each holds a place. */
  readonly #delivering = new Set<Attempt>();
  /** The attempts whose delivery has ended, and whose reports are not sent yet. */
  readonly #ended: Ended[] = [];
  /** The record keys of the jobs whose last call has failed before their handler began (J94). */
  readonly #jobsWithLostCall = new Set<string>();
  #heldBytes = 0;

  /**
   * The end of a queue of turns, which are taken in the order of arrival. Each turn is an event of its own (a timer of
   * 0 ms), so requests and other timers run between two handlers.
   */
  #lastTurn: Promise<unknown> = Promise.resolve();
  /** The last periodic renewal. No handler starts while it is on its way. */
  #renewal: Promise<void> | undefined;
  #renewalTimer: { readonly everyMs: number; readonly cancel: () => void } | null = null;

  constructor(platform: PushPlatform) {
    this.#platform = platform;
    this.#worker = `push/${platform.region}`;
    const { handlers } = platform;
    this.#handled =
      handlers === undefined ? null : new HandledQueues({ ...platform, ...handlers }, () => this.reportAndClaim());
    this.#sent = handlers === undefined ? null : new SentAttempts({ ...platform, orRestart: handlers.orRestart });
  }

  /** An alarm's handler waits for this, so that the platform repeats the alarm if the object restarts meanwhile. */
  get settled(): Promise<void> | null {
    return this.#handled?.settled ?? null;
  }

  /** Sends the reports, claims the due jobs, and sets the alarm. Called after each step of the replica. */
  reportAndClaim(expectedQueues: readonly string[] = []): void {
    const platform = this.#platform;
    if (!platform.hasLeft()) this.#releaseUnsent();
    const due = platform.hasLeft() ? [] : this.#setAlarmAndFindDue();
    const ended = Map.groupBy(this.#ended.splice(0), ({ report }) => report.queue);
    // The due queues come first, so that a busy queue does not keep its places while others wait at the cap.
    for (const queue of new Set([...due, ...ended.keys()])) {
      const reports = ended.get(queue) ?? [];
      const claim = reports.length === 0 || this.#shouldClaimWithReports(queue) ? this.#reserve(queue) : null;
      if (reports.length > 0) platform.afterwards(this.#report(reports, claim));
      else if (claim !== null) platform.afterwards(this.#claimDue(claim));
    }
    for (const queue of expectedQueues) platform.afterwards(this.#claimExpected(queue));
  }

  /** Sets the alarm. @returns the queues that can start a job and have no claim on its way, longest waiting first. */
  #setAlarmAndFindDue(): readonly string[] {
    const platform = this.#platform;
    // A follower sees each job as due a little later, so that the leader claims first.
    const now = platform.logNow() - (platform.follows() ? limits.store.expiryFallbackMs : 0);
    const handlerTimers = this.#handled?.timers() ?? [];
    const dueInMs = Math.min(platform.store.firstTimer("pushTimers"), ...handlerTimers.map(([, dueAt]) => dueAt)) - now;

    // An alarm is also set while jobs are due, so that pushing continues if the object restarts.
    if (dueInMs < Infinity) platform.alarmIn(dueInMs > 0 ? dueInMs : limits.jobs.jobTimerPauseMs);
    if (dueInMs > 0) return [];

    const dueTimers = handlerTimers.filter(([, dueAt]) => dueAt <= now).toSorted(([, a], [, b]) => a - b);
    const queuesWithUrl = platform.store.dueTimers("pushTimers", now, limits.jobs.pushesMost);
    return [...queuesWithUrl, ...dueTimers.map(([queue]) => queue)].filter((queue) => !this.#isClaiming(queue));
  }

  #isClaiming(queue: string): boolean {
    return [...this.#claims.keys()].some((claim) => claim.queue === queue);
  }

  #shouldClaimWithReports(queue: string): boolean {
    const { store } = this.#platform;
    if (this.#platform.hasLeft() || this.#platform.follows()) return false;
    const { settings, state } = store.queue(queue);
    return state.waiting > 0 && (settings.push !== null || this.#handled?.isReady(queue) === true);
  }

  /** Takes places for the queue's next jobs. A queue leaves as many free as it holds (J79). @returns null at the cap. */
  #reserve(queue: string): Claim | null {
    if (this.#platform.memory?.isExceeded("pushes") === true) return null;

    let ownPlaces = 0;
    let freePlaces: number = limits.jobs.pushesMost;
    for (const claimOrAttempt of [...this.#claims.keys(), ...this.#delivering]) {
      const places = "max" in claimOrAttempt ? claimOrAttempt.max : 1;
      freePlaces -= places;
      if (claimOrAttempt.queue === queue) ownPlaces += places;
    }
    const room = Math.min(Math.ceil((freePlaces - ownPlaces) / 2), limits.jobs.claimedJobs);
    if (room <= 0) return null;

    // At least one job is asked for. The store enforces the concurrency, and may have ended an attempt that still runs.
    const concurrency = this.#platform.store.queue(queue).settings.concurrency ?? Infinity;
    const max = Math.min(room, Math.max(1, concurrency - ownPlaces));
    const claim = { type: "claim", queue, max, worker: this.#worker, leaseGroup: null } as const;
    // The note must name a handler's queue before the claim leaves. A restart searches only the queues that it names.
    if (this.#handled?.sourceOf(queue)) this.#sent?.cover(queue);
    this.#claims.set(claim, this.#platform.store.revision);
    return claim;
  }

  /** Releases the jobs that this replica claimed before a restart, and that never reached their handler (J73). */
  #releaseUnsent(): void {
    // An attempt's token is the revision of its claim. A token above the revision at which an open claim left may be
    // from that very claim, whose answer is still on its way. Such an attempt is left alone.
    const unsent = this.#sent?.takeUnsent(this.#worker, this.#attempts.keys(), this.#claims.values()) ?? [];
    for (const attempt of unsent)
      this.#platform.afterwards(this.#write({ type: "report", reports: [{ ...attempt, update: unstarted }] }));
  }

  /** Claims in a command of its own. After an empty claim it pauses, because `reportAndClaim` may repeat that claim. */
  async #claimDue(claim: Claim): Promise<void> {
    // If the queue's settings differ from those that its handler declares, they are written before the claim.
    let hasDeclaredSettings = true;
    if (this.#handled?.changesOf(claim.queue))
      hasDeclaredSettings = await this.#writeDeclared(claim.queue, this.#handled);

    const sentAt = this.#platform.now();
    const answer = hasDeclaredSettings ? await this.#write(claim) : null;

    if (answer?.type !== "claimed" || answer.jobs.length === 0) {
      // A follower's timer for the queue may be outdated.
      await this.#catchUp(claim.queue, { type: "linearizable" });
      await this.#pause(limits.log.silenceMinMs);
    }
    await this.#startClaimed(claim, answer, sentAt);
  }

  /** Claims right behind a command that may create a job, before the store has that job (J82). */
  async #claimExpected(queue: string): Promise<void> {
    if (this.#platform.store.queue(queue).settings.push === null) {
      // A replica that has just started gets the declarations while it takes over the log.
      const reading = this.#handled?.refresh();
      if (reading) await reading;
      if (this.#handled?.isReady(queue) !== true) return;
    }

    const claim = this.#platform.hasLeft() || this.#isClaiming(queue) ? null : this.#reserve(queue);
    const sentAt = this.#platform.now();
    if (claim !== null) await this.#startClaimed(claim, await this.#write(claim), sentAt);
  }

  /** Reports the attempts of one queue, and claims its next jobs in the same command (J78). */
  async #report(ended: readonly Ended[], claim: Claim | null): Promise<void> {
    const report = { type: "report", reports: ended.map((attempt) => attempt.report) } as const;
    const sentAt = this.#platform.now();
    const answer = await this.#write(claim === null ? report : { type: "exchange", report, claim });
    for (const { confirm } of ended) confirm(answer !== null);

    if (claim !== null) await this.#startClaimed(claim, answer?.type === "exchanged" ? answer.claimed : null, sentAt);
    else this.reportAndClaim();
  }

  /** Delivers the jobs that a claim got, and frees its other places. */
  async #startClaimed(claim: Claim, answer: JobResult | null, sentAt: number): Promise<void> {
    const platform = this.#platform;
    const { queue } = claim;
    if (answer?.type === "claimed" && answer.jobs.length > 0) {
      const { jobs, token, leaseMs, timeoutMs } = answer;
      const times = { sentAt, receivedAt: platform.now(), leaseMs, timeoutMs };
      // A follower gets the claim's result before it has applied the claim.
      await this.#catchUp(queue, { type: "session", atLeast: token });
      for (const job of jobs)
        platform.afterwards(this.#runAttempt({ queue, job, token }, new PushStop(platform, times)));
      this.#renewEvery(Math.min(leaseMs / 3, limits.jobs.pushBeatMs));
    }

    this.#claims.delete(claim);
    this.reportAndClaim();
  }

  /** Makes this replica apply the log, by a read whose value is not needed. @returns false if the read has failed. */
  async #catchUp(queue: string, consistency: Consistency): Promise<boolean> {
    const query = { type: "get", key: settingsKey(queue) } as const;
    return (await this.#platform.ask({ type: "read", consistency, query })).type === "result";
  }

  /** Gives the queue the settings that its handler declares (J45). @returns true if it has them. */
  async #writeDeclared(queue: string, handled: HandledQueues): Promise<boolean> {
    // The changes depend on the stored settings, which this replica may not have applied yet.
    if (!(await this.#catchUp(queue, { type: "linearizable" }))) return false;
    const changes = handled.changesOf(queue);
    if (changes === null) return true;
    return (await this.#write({ type: "queue", command: { type: "update", queue, changes } })) !== null;
  }

  /** Delivers one job, leaves its report for `reportAndClaim`, and keeps its lease until that report is answered. */
  async #runAttempt(attempt: Attempt, stop: PushStop): Promise<void> {
    this.#attempts.set(attempt, stop);
    this.#delivering.add(attempt);
    const reported = Promise.withResolvers<boolean>();
    try {
      const update = await this.#deliver(attempt, stop, reported.promise);

      // A command may name each job only once, so an earlier report of this job is sent first.
      if (this.#ended.some(({ report }) => report.job === attempt.job)) this.reportAndClaim();
      this.#delivering.delete(attempt);
      this.#ended.push({ report: { ...attempt, update }, confirm: reported.resolve });

      // A command has room for only a few large reports, so those leave at once. Small ones gather for one turn.
      if (JSON.stringify(update).length > limits.jobs.jobInlineBytes) this.reportAndClaim();
      else if (this.#ended.length === 1) this.#platform.afterwards(this.#nextTurn().then(() => this.reportAndClaim()));
      await reported.promise;
    } finally {
      reported.resolve(false);
      stop.clearTimer();
      this.#delivering.delete(attempt);
      this.#attempts.delete(attempt);
      if (this.#attempts.size === 0) this.#stopRenewing();
    }
  }

  /** Resolves in a later event than the turn before it. */
  async #nextTurn(): Promise<unknown> {
    this.#lastTurn = this.#lastTurn.then(async () => this.#pause(0));
    return this.#lastTurn;
  }

  /** Waits for the handler's turn. @returns false if it must not start: the replica has left or loads a snapshot. */
  async #admitHandler(attempt: Attempt): Promise<boolean> {
    // The note cannot be written in those two cases, and no handler may start without it.
    if ((await this.#sent?.add(attempt)) === false) return false;

    // Handlers share this replica's thread, so they start one by one, and a due renewal goes first (J80).
    this.#lastTurn = this.#nextTurn().then(async () => this.#renewal);
    await this.#lastTurn;
    return true;
  }

  /**
   * Sends the job to its URL or handler. Releases the job instead if this replica does not yet have the claim's data, if the queue
   * no longer pushes, or if the attempt must stop.
   * @param reported tells the handler whether its result was stored. If not, the handler reports it by itself (J71).
   */
  async #deliver({ queue, job, token }: Attempt, stop: PushStop, reported: Promise<boolean>): Promise<AttemptUpdate> {
    const { store, namespace, region } = this.#platform;
    const { signal } = stop;
    const { leaseMs, timeoutMs } = stop.times;
    const view = store.queue(queue);
    const entry = store.get(recordKey(queue, job))?.value;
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

  /**
   * Calls the job's handler by RPC (`features/jobs/push.ts`). The call takes one of three courses:
   * - It reaches the handler, which calls `begin` and then runs. The handler's result is reported.
   * - It fails before that, and `noteLost` returns true. The job is released, and soon tried again.
   * - It fails so for the second time in a row, and `noteLost` returns false. The update is then "refused", which makes
   *   the whole queue back off.
   */
  async #deliverToHandler(job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate> {
    const { handlers } = this.#platform;
    const source = this.#handled?.sourceOf(job.queue) ?? null;
    if (handlers === undefined || source === null) return unstarted;

    // Any failed call may mean that the handler is gone, so the queue's declarations are read again.
    const key = recordKey(job.queue, job.job);
    const wasLastCallLost = this.#jobsWithLostCall.delete(key);
    const noteLost = (): boolean => {
      this.#jobsWithLostCall.add(key);
      this.#handled?.refused(job.queue);
      return !wasLastCallLost;
    };

    // The handler starts once `begin` returns true. Until the result is known, it must be assumed to start.
    let mayHaveBegun = false;
    const begin = async (): Promise<boolean> => {
      mayHaveBegun = true;
      mayHaveBegun = await this.#admitHandler({ queue: job.queue, job: job.job, token: job.record.token });
      return mayHaveBegun;
    };

    const update = await handlers.deliver(source, { ...job, begin, noteLost }, stop);
    if (update.type === "refused") this.#handled?.refused(job.queue);
    return update.type === "released" && !mayHaveBegun ? unstarted : update;
  }

  /** Schedules the renewals. One command renews the leases of all attempts, as often as the shortest lease needs. */
  #renewEvery(everyMs: number): void {
    if (this.#attempts.size === 0 || everyMs >= (this.#renewalTimer?.everyMs ?? Infinity)) return;
    // The renewal timer that is cancelled below may have been nearly due, so the leases are renewed now.
    if (this.#renewalTimer !== null) this.#platform.afterwards(this.#renew());
    this.#stopRenewing();
    const cancel = this.#platform.after(everyMs, () => {
      this.#renewalTimer = null;
      this.#renewEvery(everyMs);
      this.#renewal = this.#renew();
      this.#platform.afterwards(this.#renewal);
    });
    this.#renewalTimer = { everyMs, cancel };
  }

  #stopRenewing(): void {
    this.#renewalTimer?.cancel();
    this.#renewalTimer = null;
  }

  /** Renews all leases in one command, and aborts each attempt whose lease the store has not renewed. */
  async #renew(): Promise<void> {
    // This replica no longer serves the namespace. Its leases will expire, and another replica retries the jobs.
    if (this.#platform.hasLeft()) for (const stop of this.#attempts.values()) stop.abort();

    // A command may name each job only once. Of two attempts at one job, only the newer one is renewed.
    const all = [...this.#attempts];
    const newest = [...new Map(all.map(([attempt]) => [recordKey(attempt.queue, attempt.job), attempt])).values()];

    const update = { type: "beat", progress: null, checkpoint: null } as const;
    const sentAt = this.#platform.now();
    const reports = newest.map((attempt) => ({ ...attempt, update }));
    const answer = await this.#write({ type: "report", reports }, 1);
    if (answer?.type !== "reported") return;

    const renewed = new Set(newest.filter((_, index) => answer.reports[index] === "ok"));
    for (const [attempt, stop] of all) {
      if (!renewed.has(attempt)) stop.abort();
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

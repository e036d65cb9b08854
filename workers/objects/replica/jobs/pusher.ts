/**
 * The job worker inside a replica, for the queues whose jobs Synod delivers (pushes) to a URL or to a handler in a Worker.
 * Like any other worker, it claims jobs and reports their outcomes through the replicated log. This file decides when and
 * how many jobs to claim, and sends the claims and reports. `AttemptRunner` runs the jobs between the two.
 *
 * Each replica has a pusher. The leader claims first, and the others claim a little later if jobs are still due. If a
 * replica fails, its handlers report by themselves (SPEC J71, J72), and its other leases expire (J9).
 *
 * A claim of its own costs a round trip and an entry of the log. So a claim travels with the reports of its queue (J78),
 * or with the command that creates the job (J82), where it can.
 */
import { limits } from "../../../../src/support/limits.ts";
import type { Consistency } from "../../../../src/replica/messages.ts";
import type { JobResult } from "../../../../src/store/jobs/commands.ts";
import type { JobExchange } from "../../../../src/store/jobs/queues/job-commands.ts";
import { settingsKey } from "../../../../src/store/jobs/storage/keys.ts";
import { AttemptRunner, type PendingReport } from "./attempt-runner.ts";
import { HandledQueues } from "./handled-queues.ts";
import type { HandlerParts } from "./handler-caller.ts";
import { pause, writeToLog, type PushPlatform } from "./push-platform.ts";
import { SentAttempts, unstarted, type Attempt } from "./sent-attempts.ts";

export type { Handlers, PushPlatform } from "./push-platform.ts";

type Claim = JobExchange["claim"];

/** A place is the room for one delivery. An open claim holds a place for each job that it asks for. */
const placesHeldBy = (claims: readonly Claim[], deliveries: readonly Attempt[]): number =>
  claims.reduce((places, claim) => places + claim.max, 0) + deliveries.length;

export class Pusher {
  readonly #platform: PushPlatform;
  readonly #worker: string;
  /** Null if no Worker has handlers. */
  readonly #handlers: HandlerParts | null;
  readonly #runner: AttemptRunner;
  /** The claims between `#openClaim` and `#closeClaim`. */
  readonly #openClaims = new Set<Claim>();

  constructor(platform: PushPlatform) {
    this.#platform = platform;
    this.#worker = `push/${platform.region}`;

    const { handlers } = platform;
    this.#handlers =
      handlers === undefined
        ? null
        : {
            rpc: handlers,
            queues: new HandledQueues({ ...platform, ...handlers }, () => this.reportAndClaim()),
            sent: new SentAttempts({ ...platform, orRestart: handlers.orRestart }),
          };
    this.#runner = new AttemptRunner(platform, this.#handlers, () => this.reportAndClaim());
  }

  /** An alarm's handler waits for this, so that the platform repeats the alarm if the object restarts meanwhile. */
  get settled(): Promise<void> | null {
    return this.#handlers?.queues.settled ?? null;
  }

  /**
   * Sends the pending reports, claims the due jobs, and sets the alarm. It only starts these writes, and never calls itself.
   * It runs after each event that can create work:
   * - The replica has taken a step.
   * - The runner has reports, or the Workers' declarations of their queues may have changed.
   * - A claim or report from an earlier call has ended. That chain stops once no report is pending and no queue is due.
   * @param expectedQueues the queues in which a command that the leader is proposing may create a job.
   */
  reportAndClaim(expectedQueues: readonly string[] = []): void {
    const platform = this.#platform;
    if (!platform.hasLeft()) this.#releaseJobsLostInRestart();
    const dueQueues = platform.hasLeft() ? [] : this.#setAlarmAndFindDue();
    const reportsByQueue = Map.groupBy(this.#runner.takeReports(), ({ report }) => report.queue);

    // The due queues come first, so that a busy queue cannot take all the room again while others wait.
    for (const queue of new Set([...dueQueues, ...reportsByQueue.keys()])) {
      const reports = reportsByQueue.get(queue);
      if (reports === undefined) {
        const claim = this.#openClaim(queue);
        if (claim !== null) platform.afterwards(this.#claimDue(claim));
      } else {
        const claim = this.#shouldClaimWithReports(queue) ? this.#openClaim(queue) : null;
        platform.afterwards(this.#report(reports, claim));
      }
    }

    for (const queue of expectedQueues) platform.afterwards(this.#claimExpected(queue));
  }

  /** Releases the jobs that this replica claimed before a restart, and that never reached their handler (J73). */
  #releaseJobsLostInRestart(): void {
    const platform = this.#platform;
    const lost = this.#handlers?.sent.takeUnsent(this.#worker, this.#runner.attempts) ?? [];
    for (const attempt of lost)
      platform.afterwards(writeToLog(platform, { type: "report", reports: [{ ...attempt, update: unstarted }] }));
  }

  /** Sets the alarm. @returns the queues that can start a job and have no open claim, those with a URL first. */
  #setAlarmAndFindDue(): readonly string[] {
    const platform = this.#platform;
    // A follower sees each job as due a little later, so that the leader claims first.
    const now = platform.logNow() - (platform.follows() ? limits.store.expiryFallbackMs : 0);
    const handlerTimers = this.#handlers?.queues.timers() ?? [];
    const dueInMs = Math.min(platform.store.firstTimer("pushTimers"), ...handlerTimers.map(([, dueAt]) => dueAt)) - now;

    // An alarm is also set while jobs are due, so that pushing continues if the object restarts.
    if (dueInMs < Infinity) platform.alarmIn(dueInMs > 0 ? dueInMs : limits.jobs.jobTimerPauseMs);
    if (dueInMs > 0) return [];

    const dueHandlers = handlerTimers.filter(([, dueAt]) => dueAt <= now).toSorted(([, a], [, b]) => a - b);
    const queuesWithUrl = platform.store.dueTimers("pushTimers", now, limits.jobs.pushesMost);
    return [...queuesWithUrl, ...dueHandlers.map(([queue]) => queue)].filter((queue) => !this.#hasOpenClaim(queue));
  }

  #hasOpenClaim(queue: string): boolean {
    return [...this.#openClaims].some((claim) => claim.queue === queue);
  }

  #shouldClaimWithReports(queue: string): boolean {
    const { store } = this.#platform;
    if (this.#platform.hasLeft() || this.#platform.follows()) return false;
    const { settings, state } = store.queue(queue);
    return state.waiting > 0 && (settings.push !== null || this.#handlers?.queues.isReady(queue) === true);
  }

  /** How many jobs the queue may claim now, or 0. */
  #claimSize(queue: string): number {
    if (this.#platform.memory.isExceeded("pushes")) return 0;

    const claims = [...this.#openClaims];
    const deliveries = [...this.#runner.delivering];
    const isOwn = (holder: Claim | Attempt): boolean => holder.queue === queue;
    const ownPlaces = placesHeldBy(claims.filter(isOwn), deliveries.filter(isOwn));
    const freePlaces = limits.jobs.pushesMost - placesHeldBy(claims, deliveries);

    // A queue grows only until it holds as many places as stay free, so hanging jobs leave room for other queues (J79).
    const room = Math.min(Math.ceil((freePlaces - ownPlaces) / 2), limits.jobs.claimedJobs);
    if (room <= 0) return 0;

    // At least one job is asked for. The store enforces the concurrency, and may have ended an attempt that still runs.
    const concurrency = this.#platform.store.queue(queue).settings.concurrency ?? Infinity;
    return Math.min(room, Math.max(1, concurrency - ownPlaces));
  }

  /** Reserves places for the queue's next jobs. The caller sends the claim and closes it. @returns null without room. */
  #openClaim(queue: string): Claim | null {
    const max = this.#claimSize(queue);
    if (max === 0) return null;

    const claim = { type: "claim", queue, max, worker: this.#worker, leaseGroup: null } as const;
    this.#openClaims.add(claim);

    // After a restart, `#releaseJobsLostInRestart` searches only the queues that were stored here.
    if (this.#handlers?.queues.sourceOf(queue)) this.#handlers.sent.rememberQueue(queue);
    // That search must not mistake the jobs of an open claim for lost ones.
    this.#handlers?.sent.claimOpened(claim);
    return claim;
  }

  /** Hands the jobs that the claim got to the runner, and frees the claim's other places. */
  async #closeClaim(claim: Claim, answer: JobResult | null, sentAt: number): Promise<void> {
    const { queue } = claim;
    if (answer?.type === "claimed" && answer.jobs.length > 0) {
      const { jobs, token, leaseMs, timeoutMs } = answer;
      const times = { sentAt, receivedAt: this.#platform.now(), leaseMs, timeoutMs };
      const attempts = jobs.map((job) => ({ queue, job, token }));
      // The runner reads the jobs from the local store, but a follower gets the answer before it has applied the claim.
      await this.#catchUp(queue, { type: "session", atLeast: token });
      this.#runner.start(attempts, times);
    }

    this.#openClaims.delete(claim);
    this.#handlers?.sent.claimClosed(claim);
    this.reportAndClaim();
  }

  /** Sends the claim in a command of its own. */
  async #claimDue(claim: Claim): Promise<void> {
    // If the queue's settings differ from those that its handler declares, they are written before the claim.
    let hasDeclaredSettings = true;
    if (this.#handlers?.queues.changesOf(claim.queue))
      hasDeclaredSettings = await this.#writeDeclaredSettings(claim.queue, this.#handlers.queues);

    const sentAt = this.#platform.now();
    const answer = hasDeclaredSettings ? await writeToLog(this.#platform, claim) : null;

    // The queue looked due but gave no job, so the local store may be outdated. The claim stays open during a pause.
    // Otherwise `reportAndClaim` could repeat it in a busy loop.
    if (answer?.type !== "claimed" || answer.jobs.length === 0) {
      await this.#catchUp(claim.queue, { type: "linearizable" });
      await pause(this.#platform, limits.log.silenceMinMs);
    }
    await this.#closeClaim(claim, answer, sentAt);
  }

  /** Claims right behind a command that may create a job, before the store has that job (J82). */
  async #claimExpected(queue: string): Promise<void> {
    if (this.#platform.store.queue(queue).settings.push === null) {
      // A queue without a URL needs a declared handler. A replica that has just started must ask the Workers first.
      const reading = this.#handlers?.queues.refresh();
      if (reading) await reading;
      if (this.#handlers?.queues.isReady(queue) !== true) return;
    }

    const claim = this.#platform.hasLeft() || this.#hasOpenClaim(queue) ? null : this.#openClaim(queue);
    const sentAt = this.#platform.now();
    if (claim !== null) await this.#closeClaim(claim, await writeToLog(this.#platform, claim), sentAt);
  }

  /** Sends the reports of one queue, and the claim for its next jobs in the same command (J78). */
  async #report(pending: readonly PendingReport[], claim: Claim | null): Promise<void> {
    const report = { type: "report", reports: pending.map((one) => one.report) } as const;
    const sentAt = this.#platform.now();
    const answer = await writeToLog(this.#platform, claim === null ? report : { type: "exchange", report, claim });
    for (const { confirm } of pending) confirm(answer !== null);

    if (claim !== null) await this.#closeClaim(claim, answer?.type === "exchanged" ? answer.claimed : null, sentAt);
    else this.reportAndClaim();
  }

  /** Gives the queue the settings that its handler declares (J45). @returns true if it has them. */
  async #writeDeclaredSettings(queue: string, handled: HandledQueues): Promise<boolean> {
    // The changes depend on the stored settings, which this replica may not have applied yet.
    if (!(await this.#catchUp(queue, { type: "linearizable" }))) return false;
    const changes = handled.changesOf(queue);
    if (changes === null) return true;
    return (await writeToLog(this.#platform, { type: "queue", command: { type: "update", queue, changes } })) !== null;
  }

  /** Makes this replica apply the log, by a read whose value is not needed. @returns false if the read has failed. */
  async #catchUp(queue: string, consistency: Consistency): Promise<boolean> {
    const query = { type: "get", key: settingsKey(queue) } as const;
    return (await this.#platform.ask({ type: "read", consistency, query })).type === "result";
  }
}

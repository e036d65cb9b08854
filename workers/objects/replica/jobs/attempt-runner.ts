/**
 * Runs the attempts that the `Pusher` has claimed. It delivers each job to its URL or handler, and collects the outcome
 * as a report, which the `Pusher` sends to the log. An attempt's lease is renewed until the log has answered its report.
 *
 * Handlers run on the replica's thread. An object for each attempt would avoid that, but is billed while its handler waits.
 */
import { textMemory } from "../../../../src/support/bytes.ts";
import { limits } from "../../../../src/support/limits.ts";
import { mostAttempts } from "../../../../src/store/jobs/queues/attempts.ts";
import type { AttemptReport, AttemptUpdate } from "../../../../src/store/jobs/queues/job-commands.ts";
import { recordKey } from "../../../../src/store/jobs/storage/keys.ts";
import { isStopping, readJob, type Push } from "../../../../src/store/jobs/storage/record.ts";
import { logSemantics } from "../../../../src/store/shared/semantics.ts";
import type { PushedJob } from "../../../features/jobs/push.ts";
import { HandlerCaller, type HandlerParts } from "./handler-caller.ts";
import { LeaseRenewer } from "./lease-renewer.ts";
import { awaitSilentHandler } from "./silent-handler.ts";
import { writeToLog, type PushPlatform } from "./push-platform.ts";
import { PushStop, type ClaimTimes } from "./push-stop.ts";
import { unstarted, type Attempt } from "./sent-attempts.ts";
import { Turns } from "./turns.ts";

export interface PendingReport {
  readonly report: AttemptReport;
  /** Must be told whether the log has stored the report. That ends the attempt. */
  readonly confirm: (isStored: boolean) => void;
}

export class AttemptRunner {
  readonly #platform: PushPlatform;
  readonly #sendReports: () => void;
  readonly #turns: Turns;
  readonly #leases: LeaseRenewer;
  /** Null if no Worker has handlers. */
  readonly #handlerCaller: HandlerCaller | null;

  readonly #delivering = new Set<Attempt>();
  readonly #pendingReports: PendingReport[] = [];
  /** The queues whose command `makeStrict` has no answer yet. */
  readonly #becomingStrict = new Set<string>();
  #heldBytes = 0;

  /** @param sendReports must call `takeReports` before it returns, and send those reports. */
  constructor(platform: PushPlatform, handlers: HandlerParts | null, sendReports: () => void) {
    this.#platform = platform;
    this.#sendReports = sendReports;
    this.#turns = new Turns(platform);
    this.#leases = new LeaseRenewer(platform);
    this.#handlerCaller = handlers === null ? null : new HandlerCaller(handlers, this.#turns, this.#leases);
  }

  /** All attempts, from their start until the log has answered their report. */
  get attempts(): Iterable<Attempt> {
    return this.#leases.attempts;
  }

  /** The attempts that have no outcome yet. */
  get delivering(): ReadonlySet<Attempt> {
    return this.#delivering;
  }

  takeReports(): readonly PendingReport[] {
    return this.#pendingReports.splice(0);
  }

  /** Starts the attempts of one claim. */
  start(attempts: readonly Attempt[], times: ClaimTimes): void {
    for (const attempt of attempts) this.#platform.afterwards(this.#run(attempt, new PushStop(this.#platform, times)));
    this.#leases.scheduleFor(times.leaseMs);
  }

  async #run(attempt: Attempt, stop: PushStop): Promise<void> {
    this.#leases.add(attempt, stop);
    this.#delivering.add(attempt);
    const reported = Promise.withResolvers<boolean>();

    try {
      const update = await this.#deliver(attempt, stop, reported.promise);
      this.#endDelivery(attempt, { report: { ...attempt, update }, confirm: reported.resolve });
      await reported.promise;
    } finally {
      reported.resolve(false);
      stop.clearTimer();
      this.#delivering.delete(attempt);
      this.#leases.remove(attempt);
    }
  }

  /** @param reported tells a handler whether the log has its result. If not, the handler reports by itself (J71). */
  async #deliver({ queue, job, token }: Attempt, stop: PushStop, reported: Promise<boolean>): Promise<AttemptUpdate> {
    const { store, namespace, region } = this.#platform;
    const { signal } = stop;
    const { leaseMs, timeoutMs } = stop.times;
    const view = store.queue(queue);
    const entry = store.get(recordKey(queue, job))?.value;
    const [claimed] = store.claimedJobs(queue, [job], token);
    const { push } = view.settings;
    const record = entry === undefined ? null : readJob(entry);

    // The job is released if this replica lacks the claim's data, or if the attempt must stop already.
    if (claimed === undefined || record === null || isStopping(record) || signal.aborted) return unstarted;

    const delivery = { isAnswered: true };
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
      onUnanswered: (): void => void (delivery.isAnswered = false),
    };

    const bytes = limits.memory.lastingCopies * (textMemory(claimed.data) + textMemory(claimed.checkpoint ?? ""));
    this.#addMemory(bytes);
    try {
      const update = await this.#send(push, pushed, stop);
      if (!delivery.isAnswered) await awaitSilentHandler(this.#platform, { queue, job, token }, leaseMs);
      return update;
    } finally {
      this.#addMemory(-bytes);
    }
  }

  /** @param push null if the queue has a handler in a Worker. */
  async #send(push: Push | null, job: PushedJob, stop: PushStop): Promise<AttemptUpdate> {
    if (push === null) return this.#handlerCaller?.call(job, stop.signal) ?? unstarted;
    const onMarked = (): void => this.#makeStrict(job.queue, push.url);
    return stop.reportOf(await this.#platform.deliver(push, { ...job, onMarked }, stop.signal));
  }

  /**
   * J75: makes a queue strict whose URL has marked a response. Its probe may not have shown that, for example because a
   * middleware answers `OPTIONS`. If the write fails, the next marked response causes another.
   */
  #makeStrict(queue: string, url: string): void {
    const platform = this.#platform;
    const { push } = platform.store.queue(queue).settings;
    if (push?.url !== url || push.strict !== undefined || this.#becomingStrict.has(queue)) return;
    if (platform.store.provenSemantics < logSemantics.rulesOf0150) return;

    this.#becomingStrict.add(queue);
    const written = writeToLog(platform, { type: "queue", command: { type: "makeStrict", queue, url } }, 1);
    platform.afterwards(written.finally(() => this.#becomingStrict.delete(queue)));
  }

  /** Adds the attempt's report to the pending ones, and decides when they are sent. */
  #endDelivery(attempt: Attempt, pending: PendingReport): void {
    // A command may name each job only once, so the report of an earlier attempt at this job is sent first.
    if (this.#pendingReports.some(({ report }) => report.job === attempt.job)) this.#sendReports();
    this.#delivering.delete(attempt);
    this.#pendingReports.push(pending);

    // A command has room for only a few large reports, so those are sent at once. The first small report waits for a
    // later event, so that the attempts that end meanwhile share its command (J78).
    const isLarge = JSON.stringify(pending.report.update).length > limits.jobs.jobInlineBytes;
    const isFirst = this.#pendingReports.length === 1;
    if (isLarge) this.#sendReports();
    else if (isFirst) this.#platform.afterwards(this.#turns.wait().then(() => this.#sendReports()));
  }

  #addMemory(bytes: number): void {
    this.#heldBytes += bytes;
    this.#platform.memory.hold("pushes", this.#heldBytes);
  }
}

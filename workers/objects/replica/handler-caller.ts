/**
 * Delivers a job to its handler in a Worker, by RPC (`features/jobs/push.ts`). The Worker calls back to ask whether the
 * handler may begin, and waits for the answer. Only a handler that has begun uses an attempt (SPEC J94).
 */
import type { AttemptUpdate } from "../../../src/store/jobs/queues/job-commands.ts";
import { recordKey } from "../../../src/store/jobs/storage/keys.ts";
import type { PushedJob } from "../../features/jobs/push.ts";
import type { HandledQueues } from "./handled-queues.ts";
import type { LeaseRenewer } from "./lease-renewer.ts";
import type { Handlers } from "./push-platform.ts";
import { unstarted, type Attempt, type SentAttempts } from "./sent-attempts.ts";
import type { Turns } from "./turns.ts";

/** The parts that a replica has only if a Worker has handlers. */
export interface HandlerParts {
  readonly rpc: Pick<Handlers, "deliver">;
  /** The queues that a Worker's code declares, with their handlers and settings. */
  readonly queues: HandledQueues;
  /** The durable note of the attempts whose handlers have begun. */
  readonly sent: SentAttempts;
}

export class HandlerCaller {
  readonly #handlers: HandlerParts;
  readonly #turns: Turns;
  readonly #leases: LeaseRenewer;
  /** The record keys of the jobs whose latest call was lost: it failed before the Worker asked to begin. */
  readonly #jobsWithLostCall = new Set<string>();

  constructor(handlers: HandlerParts, turns: Turns, leases: LeaseRenewer) {
    this.#handlers = handlers;
    this.#turns = turns;
    this.#leases = leases;
  }

  /** @returns what to report about the attempt. */
  async call(job: PushedJob, stop: AbortSignal): Promise<AttemptUpdate> {
    const { rpc, queues } = this.#handlers;
    const source = queues.sourceOf(job.queue);
    if (source === null) return unstarted;

    const wasPreviousCallLost = this.#jobsWithLostCall.delete(recordKey(job.queue, job.job));
    const noteLost = (): boolean => this.#onCallLost(job, wasPreviousCallLost);

    // The call can end while `#admit` still waits. The handler then counts as begun.
    let mayHaveBegun = false;
    const begin = async (): Promise<boolean> => {
      mayHaveBegun = true;
      mayHaveBegun = await this.#admit({ queue: job.queue, job: job.job, token: job.record.token });
      return mayHaveBegun;
    };

    const update = await rpc.deliver(source, { ...job, begin, noteLost }, stop);
    if (update.type === "refused") queues.refused(job.queue);
    return update.type === "released" && !mayHaveBegun ? unstarted : update;
  }

  /** Answers the Worker's request to begin. @returns true when the handler may start, or false if it must not. */
  async #admit(attempt: Attempt): Promise<boolean> {
    // A restarted replica releases the attempts that its note lacks, so no handler may start without the note (J73).
    const isNoted = await this.#handlers.sent.add(attempt);
    if (!isNoted) return false;

    // Handlers share this replica's thread, and could block it until the leases expire. So they start one by one, and
    // none starts while a renewal awaits its answer (J80).
    const mayStart = this.#turns.wait().then(async () => this.#leases.periodicRenewal);
    this.#turns.holdUntil(mayStart);
    await mayStart;
    return true;
  }

  /**
   * One lost call only releases its job. A second one in a row is a refusal, which makes the whole queue back off.
   * @returns true for a release, and false for a refusal.
   */
  #onCallLost({ queue, job }: PushedJob, wasPreviousCallLost: boolean): boolean {
    this.#jobsWithLostCall.add(recordKey(queue, job));
    // In both cases the handler may be gone, so the queue waits until the Worker declares it again.
    this.#handlers.queues.refused(queue);
    return !wasPreviousCallLost;
  }
}

/**
 * Delivers a job to its handler in a Worker, by RPC (`features/jobs/push.ts`). The Worker calls back to ask whether the
 * handler may begin, and waits for the answer. Only a handler that has begun uses an attempt (SPEC J94).
 *
 * If the handler has not begun, the job waits again, after one of two reports:
 * - `unstarted`, a release: the attempt was stopped, or the call was "lost", which means that it failed.
 * - A refusal: the Worker lacks the handler, or this job's call was lost twice in a row. The whole queue backs off (J28).
 *
 * After a lost call or a refusal, a deployment may have removed the handler. So the queue's declaration is forgotten,
 * and this replica claims none of its jobs until the Worker has declared it again.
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
  /** The record keys of the jobs whose latest call was lost. */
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

    // `deliver` calls this when the Worker asks to begin. If the call ends while `#admit` waits, the attempt is used.
    let mayHaveBegun = false;
    const begin = async (): Promise<boolean> => {
      mayHaveBegun = true;
      mayHaveBegun = await this.#admit({ queue: job.queue, job: job.job, token: job.record.token });
      return mayHaveBegun;
    };

    // `deliver` calls this instead if the call fails before the Worker asks.
    const key = recordKey(job.queue, job.job);
    const wasPreviousCallLost = this.#jobsWithLostCall.delete(key);
    const onCallLost = (): "released" | "refused" => {
      this.#jobsWithLostCall.add(key);
      queues.forgetDeclaration(job.queue);
      return wasPreviousCallLost ? "refused" : "released";
    };

    const update = await rpc.deliver(source, { ...job, begin, onCallLost }, stop);
    if (update.type === "refused") queues.forgetDeclaration(job.queue);
    return update.type === "released" && !mayHaveBegun ? unstarted : update;
  }

  /** Answers the Worker's request to begin. @returns true when the handler may start, or false if it must not. */
  async #admit(attempt: Attempt): Promise<boolean> {
    // A restarted replica releases the attempts that its note lacks, so no handler may start without the note (J73).
    const isNoted = await this.#handlers.sent.add(attempt);
    if (!isNoted) return false;

    // Handlers share this replica's thread, and could block it until the leases expire. So they start one by one, and
    // none starts while the periodic renewal awaits its answer (J80).
    const mayStart = this.#turns.wait().then(async () => this.#leases.periodicRenewal);
    this.#turns.holdUntil(mayStart);
    await mayStart;
    return true;
  }
}

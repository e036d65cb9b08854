/**
 * Delivers a job to its handler in a Worker, by RPC (`features/jobs/push.ts`). The Worker calls back to ask whether the
 * handler may begin, and waits for the answer. A call that ends without an outcome is reported as follows (SPEC J94):
 *
 * | What has happened                                      | Report      | Effect                          |
 * | ------------------------------------------------------ | ----------- | ------------------------------- |
 * | The call was "lost": it failed before the Worker asked | `unstarted` | The job waits again             |
 * | The attempt was stopped before the handler could begin | `unstarted` | The job waits again             |
 * | The job's second call in a row was lost                | `refused`   | The whole queue backs off (J28) |
 * | The call failed after the Worker had asked             | a failure   | The job has used an attempt     |
 *
 * `unstarted` is the report `released` with a mark, which tells the store that no handler has touched the job.
 *
 * After a lost call or a refusal, a deployment may have removed the handler. So the queue's declaration is forgotten,
 * and this replica claims none of its jobs until the Worker has declared it again.
 */
import type { AttemptUpdate } from "../../../../src/store/jobs/queues/job-commands.ts";
import { recordKey } from "../../../../src/store/jobs/storage/keys.ts";
import type { PushedJob } from "../../../features/jobs/push.ts";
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

    // `deliver` calls this when the Worker asks to begin. Until `#admit` has denied that, the handler may have begun.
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

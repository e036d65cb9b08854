/**
 * Holds back a batch that creates jobs in pushed queues, until the pusher's claims have joined it. The jobs are then
 * added and claimed in one round of Paxos. The pusher sends its claims as the very next events. Upholds J82.
 */
import type { Store } from "../../store/store.ts";
import type { Step } from "../step.ts";
import { expectedQueues } from "./expected-jobs.ts";

export class AwaitedClaims {
  readonly #store: Store;
  /** The number of claims that the next batch waits for: one for each queue. */
  #missing = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  /**
   * Called at most once in each event, before commands are proposed.
   * @param pushesHere false if the pusher of another region will claim the jobs.
   * @returns true if the next batch must wait.
   */
  holdBatch(step: Step, pushesHere: boolean): boolean {
    if (this.#missing > 0) {
      // Any event without a claim ends the wait.
      const isClaim = step.jobCommands[0]?.type === "claim";
      this.#missing = isClaim ? this.#missing - 1 : 0;
    } else if (step.jobCommands.length > 0 && !this.#store.loading && pushesHere) {
      step.expectedQueues = expectedQueues(this.#store, step.jobCommands);
      this.#missing = step.expectedQueues.length;
    }

    // The timer ends the wait if no claim comes.
    if (this.#missing > 0) step.wakeBy(step.now);
    return this.#missing > 0;
  }
}

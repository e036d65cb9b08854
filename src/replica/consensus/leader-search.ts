/**
 * Decides when a follower must ask the acceptors who leads, and when it must pause. The follower's commands wait until
 * a majority has answered: a replica that hears no majority cannot lead, but would depose the leader (SPEC L33).
 * An answer stays valid until something suggests that this replica is cut off. Affects liveness only.
 */
import { limits } from "../../support/limits.ts";
import type { Random } from "../../support/random.ts";
import { backOffMs } from "../../support/timing/back-off.ts";
import type { Step } from "../step.ts";

export class LeaderSearch {
  readonly #random: Random;
  #state: "due" | "asking" | "answered" = "due";
  /** The failed searches and lost ballots since the log last made progress. */
  #failures = 0;
  #pausedUntil = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  /** @returns "ask" once for each search. The caller then asks the acceptors, and calls `answered` or `invalidate`. */
  nextAction(step: Step): "wait" | "ask" | "proceed" {
    if (step.now < this.#pausedUntil) {
      step.wakeBy(this.#pausedUntil);
      return "wait";
    }
    if (this.#state === "answered") return "proceed";
    if (this.#state === "asking") return "wait";

    this.#state = "asking";
    return "ask";
  }

  answered(): void {
    this.#state = "answered";
  }

  /** The acceptors must be asked again before the follower proceeds. */
  invalidate(): void {
    this.#state = "due";
  }

  /** Starts a pause that doubles after each failure and is random, so competing proposers do not collide for ever. */
  backOff({ now }: Step): void {
    this.#failures += 1;
    const { backOffMinMs, backOffMaxMs } = limits.log;
    this.#pausedUntil = now + Math.ceil(backOffMs(this.#failures, backOffMinMs, backOffMaxMs, this.#random));
  }

  resetBackOff(): void {
    this.#failures = 0;
  }

  /** Starts a short random pause, so that followers who have lost their leader do not all take over at once. */
  pauseBriefly({ now }: Step): void {
    this.#pausedUntil = now + this.#random.next() * limits.log.backOffMinMs;
  }

  endPause(): void {
    this.#pausedUntil = 0;
  }
}

/**
 * Back-off for the failed steps of a change of regions. The pause doubles. Only the first retries set a timer, and
 * later ones wait for another event, so a region that is gone for good does not keep the replica awake.
 */
import { limits } from "../../support/limits.ts";
import { pauseAfter } from "../../support/timing/back-off.ts";
import type { Step } from "../step.ts";

export class Retries {
  #failures = 0;
  #notBefore = 0;

  /** Whether the next attempt may begin. */
  isDue(step: Step): boolean {
    if (step.now >= this.#notBefore) return true;
    if (this.#failures <= limits.regions.changeRetries) step.wakeBy(this.#notBefore);
    return false;
  }

  failed({ now }: Step): void {
    this.#notBefore = now + pauseAfter(this.#failures, limits.regions.changeRetryMs, limits.regions.changeRetryMaxMs);
    this.#failures += 1;
  }
}

/**
 * Notices when frequent changes stop arriving (L42). Either the writers have paused, or this replica is cut off. Only a
 * call to the acceptors tells which, and a replica that only holds watches makes no other calls.
 */
import { limits } from "../../support/limits.ts";
import type { Step } from "../step.ts";

export class NextChange {
  #revision: number;
  #changedAt = -Infinity;
  #dueAt: number | null = null;

  constructor(revision: number) {
    this.#revision = revision;
  }

  /** Called with the store's revision after slots were applied. The next gap is expected to be as long as the last. */
  observe({ now }: Step, revision: number): void {
    if (revision === this.#revision) return;
    const gapMs = now - this.#changedAt;
    this.#dueAt = gapMs <= limits.watches.frequentChangeMs ? now + gapMs + limits.watches.lateChangeMs : null;
    this.#revision = revision;
    this.#changedAt = now;
  }

  /** @returns true once for each change that was expected in vain, but not before `earliest`. */
  takeOverdue(step: Step, earliest: number): boolean {
    if (this.#dueAt === null) return false;
    const dueAt = Math.max(this.#dueAt, earliest);
    if (step.now < dueAt) {
      step.wakeBy(dueAt);
      return false;
    }
    this.#dueAt = null;
    return true;
  }
}

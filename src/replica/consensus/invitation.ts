/**
 * Handles a leader's invitation to take over. A leader invites this replica if this region sends most writes, or if the
 * leader is slow. The replica first measures its own delay. If it is slow, or reaches no majority, it declines, because
 * it would only depose a better leader. Affects liveness only. Upholds L24.
 */
import type { Instant, Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import type { Step } from "../step.ts";
import { probeAt, type OwnDelay, type Probe } from "./own-delay.ts";

export interface Invited {
  readonly leader: string;
  /** The leader's delay in ms, if it invites because it is slow. Null if this region sends most writes. */
  readonly slowMs: number | null;
}

export class Invitation {
  readonly #delay: OwnDelay;
  #open: Invited | null = null;
  /** The measurement of this replica's own delay. It begins when the acceptor set is known. */
  #probe: Probe | null = null;
  #receivedAt = -Infinity;

  constructor(delay: OwnDelay) {
    this.#delay = delay;
  }

  /** Stores an invitation. One that is caused by this region's writes comes with each reply, so repeats are ignored. */
  receive(now: Instant, invited: Invited): void {
    if (invited.slowMs === null && now - this.#receivedAt < limits.log.majorityInquiryMs) return;
    this.#receivedAt = now;
    this.#open = invited;
    this.#probe = null;
  }

  /** Measures this replica's delay, and then uses the invitation up. @returns it if this replica is fast enough. */
  takeIfFast(step: Step, applied: Slot): Invited | null {
    const open = this.#open;
    if (open === null || step.now - this.#receivedAt > limits.log.callMs) return null;
    this.#probe ??= probeAt(step.now);
    const ms = this.#delay.measure(step, this.#probe, applied);
    if (ms === null) return null;
    this.#open = null;
    return ms < limits.log.slowMs && ms + limits.log.slowGainMs <= (open.slowMs ?? Infinity) ? open : null;
  }
}

/**
 * Tells gateways that this replica is alive while it holds their calls (SPEC L32). Without these signs, a gateway could
 * not tell a watch without events from a replica that hangs. A sign is a callback within the open call, so it is no
 * billed request, and the call keeps the object awake anyway.
 */
import { limits } from "../../../src/support/limits.ts";
import type { OnAlive } from "../../adapters/port.ts";
import type { After } from "../../adapters/timers.ts";

interface HeldCall {
  readonly onAlive: OnAlive;
  /** The rounds that pass until the call's next sign. */
  roundsLeft: number;
}

export class SignsOfLife {
  readonly #after: After;
  readonly #calls = new Set<HeldCall>();
  #hasTimer = false;

  constructor(after: After) {
    this.#after = after;
  }

  /** @returns a function that ends the signs for this call. */
  begin(onAlive: OnAlive): () => void {
    const call = { onAlive, roundsLeft: 1 };
    this.#calls.add(call);
    if (!this.#hasTimer) this.#nextRound();
    return () => void this.#calls.delete(call);
  }

  #nextRound(): void {
    this.#hasTimer = this.#calls.size > 0;
    if (!this.#hasTimer) return;
    this.#after(limits.gateway.signGapMs, () => {
      // The more calls are held, the more rounds each one skips. A sign tells the gateway when to expect the next.
      const rounds = Math.ceil(this.#calls.size / limits.gateway.signsPerRound);
      for (const call of this.#calls) {
        call.roundsLeft -= 1;
        if (call.roundsLeft > 0) continue;
        call.roundsLeft = rounds;
        call.onAlive(rounds * limits.gateway.signGapMs);
      }
      this.#nextRound();
    });
  }
}

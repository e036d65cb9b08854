/**
 * The slots that a leader has sent and whose votes are incomplete, and the values that wait to be sent. Limits the
 * number of open slots. An acceptor that does not answer is asked again after growing pauses. Serves P4 and L46.
 */
import type { Instant, Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { stampOf } from "../../store/commands/batch-codec.ts";
import { nextPause } from "../../support/timing/back-off.ts";
import type { ChosenValue } from "../messages.ts";
import type { Step } from "../step.ts";

/** When an acceptor is asked again for its vote. */
interface Retry {
  at: number;
  /** The pause between the failure of the last call and the retry, in ms. It grows with each call. */
  readonly pauseMs: number;
}

/** A slot that this leader has sent. */
export interface Flight {
  readonly value: string;
  readonly stamp: number;
  readonly sentAt: Instant;
  /** By region, for the acceptors that have not voted. */
  readonly retries: Map<string, Retry>;
  /** Acceptors that refused the batch's timestamp as too far ahead of their clocks (T2). */
  readonly ahead: Set<string>;
  /** True if votes under this leader's own ballot made the value chosen. */
  confirmed: boolean;
}

/** Sends phase 2a of one slot to one acceptor. */
export type SendAccept = (region: string, slot: Slot, flight: Flight) => void;

export class InFlight {
  readonly #flights = new Map<Slot, Flight>();
  #backlog: ChosenValue[] = [];

  /** The number of open slots and waiting values. */
  get size(): number {
    return this.#flights.size + this.#backlog.length;
  }

  /** When the oldest open proposal was sent, or null. */
  get oldest(): Instant | null {
    let oldest: Instant | null = null;
    for (const { sentAt } of this.#flights.values()) if (oldest === null || sentAt < oldest) oldest = sentAt;
    return oldest;
  }

  get(at: Slot): Flight | undefined {
    return this.#flights.get(at);
  }

  add(entries: readonly ChosenValue[]): void {
    this.#backlog.push(...entries);
  }

  /** Sends waiting values up to the limit, and repeats calls that are due. */
  sendDue(step: Step, regions: readonly string[], ask: SendAccept): void {
    // A call counts as failed after `callMs`. It stays open for longer, so that the vote of a slow acceptor still counts.
    const send: SendAccept = (region, at, flight) => {
      const lastPauseMs = flight.retries.get(region)?.pauseMs ?? 0;
      const pauseMs = nextPause(lastPauseMs, limits.log.askAgainMs, limits.log.callMs);
      const retry = { at: step.now + limits.log.callMs + pauseMs, pauseMs };
      flight.retries.set(region, retry);
      step.wakeBy(retry.at);
      ask(region, at, flight);
    };

    for (const [at, flight] of this.#flights) {
      for (const [region, retry] of flight.retries) {
        if (retry.at > step.now) step.wakeBy(retry.at);
        else send(region, at, flight);
      }
    }
    while (this.#flights.size < limits.log.slotsInFlight) {
      const next = this.#backlog.shift();
      if (next === undefined) return;
      const { slot, value } = next;
      const flight: Flight = {
        value,
        stamp: stampOf(value),
        sentAt: step.now,
        retries: new Map(),
        ahead: new Set(),
        confirmed: false,
      };
      this.#flights.set(slot, flight);
      for (const region of regions) send(region, slot, flight);
    }
  }

  /** Brings the retry forward, because an `accept` call to this region ended without a vote. */
  missed(at: Slot, region: string, now: Instant): void {
    const retry = this.#flights.get(at)?.retries.get(region);
    // The acceptor may have voted in its answer to another call.
    if (retry !== undefined) retry.at = Math.min(retry.at, now + retry.pauseMs);
  }

  close(at: Slot): void {
    this.#flights.delete(at);
    if (this.#backlog.length > 0) this.#backlog = this.#backlog.filter((entry) => entry.slot !== at);
  }

  clear(): void {
    this.#flights.clear();
    this.#backlog = [];
  }
}

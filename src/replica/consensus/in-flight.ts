/**
 * The slots that a leader has sent and whose votes are incomplete, and the values that wait to be sent. Limits the
 * number of open slots. An acceptor that does not answer is asked again after growing pauses. Serves P4.
 */
import type { Instant, Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { stampOf } from "../../store/commands/batch-codec.ts";
import { nextPause } from "../../support/timing/back-off.ts";
import type { ChosenValue } from "../messages.ts";
import type { Step } from "../step.ts";

/** A slot that this leader has sent. */
export interface Flight {
  readonly value: string;
  readonly stamp: number;
  readonly sentAt: Instant;
  /** Acceptors whose call ended without a vote, with the time to ask them again. */
  readonly missing: Map<string, number>;
  /** By region: the last pause in ms before an acceptor was asked again. The next pause grows from it. */
  readonly pauses: Map<string, number>;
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
  drive(step: Step, regions: readonly string[], ask: SendAccept): void {
    for (const [at, flight] of this.#flights) {
      for (const [region, notBefore] of flight.missing) {
        if (notBefore > step.now) step.wakeBy(notBefore);
        else {
          flight.missing.delete(region);
          ask(region, at, flight);
        }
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
        missing: new Map(),
        pauses: new Map(),
        ahead: new Set(),
        confirmed: false,
      };
      this.#flights.set(slot, flight);
      for (const region of regions) ask(region, slot, flight);
    }
  }

  /** Schedules a retry, because the `accept` call to this region ended without a vote. */
  missed(at: Slot, region: string, now: Instant): void {
    const flight = this.#flights.get(at);
    if (flight === undefined) return;
    const pauseMs = nextPause(flight.pauses.get(region) ?? 0, limits.log.askAgainMs, limits.log.callMs);
    flight.missing.set(region, now + pauseMs);
    flight.pauses.set(region, pauseMs);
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

/**
 * Lets a leader find out that it is slow, and offer the leadership to another replica.
 * A slow batch or a late timer starts a series of probes. A probe is a small request, so large batches do not make the
 * leader look slow. Affects liveness only. Upholds L23.
 *
 * The hedge delay (L25) adapts to a leader that slows down gradually, so no replica would take over. Followers cannot
 * judge the leader: they cannot tell its delay from their own, and busy gateways bypass them.
 */
import type { Instant, Slot } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";
import { pauseAfter } from "../../support/timing/back-off.ts";
import type { Calls, Step } from "../step.ts";
import type { Pending } from "../writes/pending-commands.ts";
import { probeAt, type OwnDelay, type Probe } from "./own-delay.ts";

/** A series of probes, which continues for as long as each probe is slow. */
interface Series {
  readonly beganAt: Instant;
  probe: Probe;
  /** The results so far, in ms. */
  readonly results: number[];
}

export class SlowLeader {
  readonly #own: string;
  readonly #calls: Calls;
  readonly #delay: OwnDelay;
  #series: Series | null = null;
  #isSuspected = false;
  /** Whether commands were proposed since the last series. Without them nothing is probed, so an idle leader rests. */
  #hasProposed = false;
  #notBefore = 0;
  /**
   * The end of the trial period of a leader that replaced a slow one. If it turns out slow in this period too, changing
   * the leader evidently does not help, so it makes no offer.
   */
  #onTrialUntil = 0;
  /** How often this leader has offered the leadership since it was last found fast. */
  #offers = 0;
  /** An estimate of the processor time since the probe began, in ms. */
  #workMs = 0;

  constructor(own: string, calls: Calls, delay: OwnDelay) {
    this.#own = own;
    this.#calls = calls;
    this.#delay = delay;
  }

  /** This replica has begun to lead. @param relieves true if it has taken over from a slow leader. */
  begin(now: Instant, relieves: boolean): void {
    this.#series = null;
    this.#isSuspected = false;
    this.#notBefore = 0;
    this.#onTrialUntil = relieves ? now + limits.log.slowTrialMs : 0;
    this.#offers = 0;
  }

  /** Requests a series of probes, because a batch or a timer suggests that this leader is slow. */
  suspect(): void {
    this.#isSuspected = true;
  }

  proposed(commands: readonly Pick<Pending, "bytes">[]): void {
    this.#hasProposed = true;
    if (this.#series === null) return;
    for (const { bytes } of commands) this.#workMs += limits.log.commandWorkMs + bytes / limits.log.workBytesPerMs;
  }

  /** Called once in each event. @param above the acceptors report only their votes above this slot. */
  measure(step: Step, above: Slot): void {
    const { now } = step;
    if (this.#series === null && this.#isSuspected && this.#hasProposed && now >= this.#notBefore) {
      this.#series = { beganAt: now, probe: probeAt(now), results: [] };
      this.#workMs = 0;
    }
    this.#isSuspected = false;
    const series = this.#series;
    if (series === null) return;
    this.#workMs += limits.log.eventWorkMs;
    const ms = this.#delay.measure(step, series.probe, above);
    if (ms === null) return;
    // An overloaded leader makes no offer, because its load would move to the next leader. Late timers together with
    // much work indicate overload.
    const isOverloaded =
      this.#delay.wasLateSince(series.probe.beganAt) && this.#workMs >= limits.log.overloadShare * ms;
    if (ms < limits.log.slowMs || ms === Infinity || isOverloaded) {
      this.#offers = 0;
      return this.#end(now, limits.log.slowPauseMs);
    }
    series.results.push(ms);
    if (series.results.length > 1 && now - series.beganAt >= limits.log.slowForMs) return this.#offer(step, series);
    series.probe = probeAt(now);
    this.#workMs = 0;
    this.#delay.measure(step, series.probe, above);
  }

  /** Offers the leadership to the next region, the nearest first. The pause grows, because all regions may be slow. */
  #offer(step: Step, { beganAt, results }: Series): void {
    if (beganAt < this.#onTrialUntil) return this.#end(step.now, limits.log.slowRestMs);
    const others = this.#delay.nearest(step.now).filter((region) => region !== this.#own);
    const region = others[this.#offers % others.length];
    if (region !== undefined) {
      const offer = { type: "ping", slowMs: Math.floor(Math.min(...results)) } as const;
      this.#calls.send(step, { type: "ignored", region }, { kind: "replica", region }, offer, limits.log.callMs);
    }
    this.#end(step.now, pauseAfter(this.#offers, limits.log.slowPauseMs, limits.log.slowRestMs));
    this.#offers += 1;
  }

  #end(now: Instant, pauseMs: number): void {
    this.#series = null;
    this.#hasProposed = false;
    this.#notBefore = now + pauseMs;
  }
}

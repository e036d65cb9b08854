/**
 * Moves the leadership to the region with the most writes. A leader counts where its commands come from, and names the
 * region that sends most of them as its successor. The successor takes over by phase 1 like any other replica, so this
 * affects liveness only.
 *
 * A move slows the other regions down. With the latencies of `test/support/wan-matrix.json`, a move to a region with 75
 * % of the commands can raise the mean time of a write. At 90 % every move gains. Under even load the leader stays
 * where it is.
 */
import type { Instant } from "../../support/brand.ts";
import { limits } from "../../support/limits.ts";

/** When a leader names a successor. */
export interface PlacementRule {
  /** The length of a counting period in ms. */
  readonly windowMs: number;
  /** The smallest number of commands in a period from which a successor is named. */
  readonly commands: number;
  /** The share of the commands that the successor must have sent. */
  readonly share: number;
  /**
   * The time after a change of leader in which no successor is named, in ms. Otherwise two regions that write
   * alternately would pass the leadership to and fro.
   */
  readonly restMs: number;
}

export const defaultPlacement: PlacementRule = {
  windowMs: limits.log.driftWindowMs,
  commands: limits.log.driftCommands,
  share: limits.log.driftShare,
  restMs: limits.log.driftRestMs,
};

export class LeaderPlacement {
  readonly #rule: PlacementRule | null;
  readonly #own: string;
  #counts = new Map<string, number>();
  #since = 0;
  #restsUntil = 0;
  #successor: string | null = null;

  /** @param rule null: the leadership is never moved. */
  constructor(rule: PlacementRule | null, own: string) {
    this.#rule = rule;
    this.#own = own;
  }

  get enabled(): boolean {
    return this.#rule !== null;
  }
  /** The region that should take over, or null. */
  get successor(): string | null {
    return this.#successor;
  }

  /** Resets the counts when this replica begins to lead. */
  begin(now: Instant): void {
    this.#counts = new Map();
    this.#since = now;
    this.#restsUntil = now + (this.#rule?.restMs ?? 0);
    this.#successor = null;
  }

  /** Counts commands from clients of this region or from another region's replica. */
  onCommands(region: string, commands: number, now: Instant): void {
    if (this.#rule === null) return;
    if (now - this.#since >= this.#rule.windowMs) {
      this.#successor = now < this.#restsUntil ? null : this.#majorSender(this.#rule);
      this.#counts = new Map();
      this.#since = now;
    }
    this.#counts.set(region, (this.#counts.get(region) ?? 0) + commands);
  }

  #majorSender({ commands, share }: PlacementRule): string | null {
    const total = [...this.#counts.values()].reduce((sum, count) => sum + count, 0);
    const [region, most] = [...this.#counts].reduce((a, b) => (b[1] > a[1] ? b : a), [this.#own, 0]);
    return total >= commands && most >= share * total && region !== this.#own ? region : null;
  }
}

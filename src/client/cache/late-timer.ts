/** Tells when a lookup is late, and whether its process was frozen meanwhile, as between the requests of a Lambda. */
import { after, moment, msSince, type Moment } from "../lifetime/limited.ts";

/** The process counts as frozen or asleep if a timer or the monotonic clock has missed this much time, in ms. */
const frozenMs = 1_000;

/** The monotonic clock may stop while the machine sleeps. Only the wall clock then shows the time that has passed. */
export const hasSlept = (before: Moment, now: Moment): boolean =>
  now.wall - before.wall > now.steady - before.steady + frozenMs;

export class LateTimer {
  readonly #waitMs: number;
  #onLate: (() => void) | null;
  #lastTick = moment();
  #wasFrozen = false;
  #cancel: () => void;

  constructor(waitMs: number, onLate: () => void) {
    this.#waitMs = waitMs;
    this.#onLate = onLate;
    this.#cancel = after(waitMs, () => this.#tick());
  }

  /** If true, the lookup's result may be as old as the freeze, and its timeout says nothing about Synod. */
  get wasFrozen(): boolean {
    return this.#wasFrozen || msSince(this.#lastTick) > this.#waitMs + frozenMs;
  }

  cancel(): void {
    this.#cancel();
  }

  /** Ticks go on after the lookup is late, because only they show a freeze. */
  #tick(): void {
    const isFirstFreeze = !this.#wasFrozen && this.wasFrozen;
    this.#wasFrozen ||= isFirstFreeze;
    this.#lastTick = moment();
    this.#cancel = after(this.#waitMs, () => this.#tick());

    // Only one freeze is excused, so that the callers of a process that is blocked again and again still get a list.
    if (isFirstFreeze) return;
    this.#onLate?.();
    this.#onLate = null;
  }
}

/** The clock and the timers of one request or object. */
import { real, selected, state, type Identity } from "./state.ts";

/**
 * JavaScript cannot see where the runtime has waited for I/O. So a reading is kept until this many microtasks have
 * passed without another reading. They all run before the next I/O.
 */
const quietMicrotasks = 32;

let frozen: { readonly at: number; quiet: number } | null = null;

/** Must be called before an object aborts, which drops the microtasks that would end the reading. */
export const thaw = (): void => void (frozen = null);

function frozenNow(): number {
  if (frozen === null) {
    const reading = { at: real.now(), quiet: 0 };
    const count = (): void => {
      reading.quiet += 1;
      if (reading.quiet < quietMicrotasks) void Promise.resolve().then(count);
      else frozen = null;
    };
    frozen = reading;
    count();
  }
  frozen.quiet = 0;
  return frozen.at;
}

interface Timer {
  readonly dueAt: number;
  realTimer: number | null;
}

/** Below this the ids are the runtime's own. */
let lastTimerId = 2 ** 40;

export class HostClock {
  readonly #identity: Identity;
  readonly #whenRunning: (then: () => void) => void;
  readonly #timers = new Map<number, Timer>();
  #shown = 0;
  /** True if no timer fires any more. With `frozenClock`, the clock then stands still at the time of the next one. */
  hasStopped = false;

  /** @param whenRunning calls its argument when the request or object may run code. */
  constructor(identity: Identity, whenRunning: (then: () => void) => void) {
    this.#identity = identity;
    this.#whenRunning = whenRunning;
  }

  get offsetMs(): number {
    return selected(state.switches.clockOffsetMs, this.#identity) ?? 0;
  }

  now(): number {
    return this.#withoutOffset() + this.offsetMs;
  }

  #withoutOffset(): number {
    if (!state.switches.frozenClock) return real.now();
    this.#shown = Math.max(this.#shown, Math.min(frozenNow(), this.#nextDueAt()));
    return this.#shown;
  }

  #nextDueAt(): number {
    let next = Infinity;
    for (const { dueAt } of this.#timers.values()) next = Math.min(next, dueAt);
    return next;
  }

  /** After a pause the timers fire in the order of their times, and each sees its own time. */
  setTimeout(callback: () => void, ms: number): number {
    lastTimerId += 1;
    const id = lastTimerId;
    const timer: Timer = { dueAt: this.#withoutOffset() + Math.max(0, Math.floor(ms) || 0), realTimer: null };
    const arm = (): void => {
      timer.realTimer = real.setTimeout(() => this.#whenRunning(fire), Math.max(0, timer.dueAt - real.now()));
    };
    const fire = (): void => {
      if (!this.#timers.has(id) || this.hasStopped) return;
      if (state.switches.frozenClock && this.#nextDueAt() < timer.dueAt) return arm();
      this.#shown = Math.max(this.#shown, timer.dueAt);
      try {
        callback();
      } finally {
        this.#timers.delete(id);
      }
    };
    this.#timers.set(id, timer);
    arm();
    return id;
  }

  clearTimeout(id: number): void {
    real.clearTimeout(this.#timers.get(id)?.realTimer ?? null);
    this.#timers.delete(id);
  }
}

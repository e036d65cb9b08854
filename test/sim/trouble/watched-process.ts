/** A simulated process that knows until when it had a timer or an open request. Either would keep Node from exiting. */
import { ClientProcess, running, VirtualTimer } from "../library/client-process.ts";
import { replace } from "../library/globals.ts";

export class WatchedProcess extends ClientProcess {
  readonly #timers = new Set<VirtualTimer>();
  #lastBusyMs = 0;

  /** By `steadyMs`. `Infinity` if the process is still busy. */
  get busyUntilMs(): number {
    return this.#isBusy ? Infinity : this.#lastBusyMs;
  }

  override enter<Result>(run: () => Result): Result {
    if (this.#isBusy) this.#lastBusyMs = this.steadyMs;
    return super.enter(run);
  }

  override setTimer(run: () => void, ms: number): VirtualTimer {
    const timer = super.setTimer(() => {
      this.#timers.delete(timer);
      run();
    }, ms);
    this.#timers.add(timer);
    return timer;
  }

  get #isBusy(): boolean {
    for (const timer of this.#timers) if (timer.isCancelled) this.#timers.delete(timer);
    // Each open request has a callback in `onDeath`.
    return this.isAlive && this.#timers.size + this.onDeath.size > 0;
  }
}

class VirtualInterval {
  timer = new VirtualTimer();
}

/** Adds `setInterval`, which the pipeline uses, to `useVirtualGlobals`. @returns a function that restores it. */
export function useVirtualIntervals(): () => void {
  const { setInterval: realSet, clearInterval: realClear } = globalThis;

  const set = (run: () => void, ms: number): VirtualInterval | NodeJS.Timeout => {
    const process = running.getStore();
    if (process === undefined) return realSet(run, ms);

    const interval = new VirtualInterval();
    const tick = (): void => {
      interval.timer = process.setTimer(tick, ms);
      run();
    };
    interval.timer = process.setTimer(tick, ms);
    return interval;
  };

  const clear = (interval: VirtualInterval | NodeJS.Timeout | undefined): void => {
    if (interval instanceof VirtualInterval) interval.timer.isCancelled = true;
    else realClear(interval);
  };

  const restorers = [replace(globalThis, "setInterval", set), replace(globalThis, "clearInterval", clear)];
  return () => restorers.forEach((restore) => restore());
}

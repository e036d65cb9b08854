/** Timers as on Cloudflare: the clock never passes the next timer. After a pause all timers fire in order, each "on time". */
import type { Timers } from "../../../src/support/checks/stalls.ts";

interface Timer {
  readonly at: number;
  readonly ring: () => void;
}

export function clamped(real: Timers): Timers {
  let pending: readonly Timer[] = [];
  const clock = (): number => Math.min(real.clock(), pending[0]?.at ?? Infinity);
  const remove = (timer: Timer): void => {
    pending = pending.filter((one) => one !== timer);
  };
  const fire = (timer: Timer): void => {
    if (!pending.includes(timer)) return;
    // Only this timer, if the clock was set back.
    const due = (): Timer | undefined => pending.find((one) => one.at <= real.clock() || one === timer);
    for (let next = due(); next !== undefined; next = due()) {
      next.ring();
      remove(next);
    }
  };
  return {
    clock,
    after(ms, ring) {
      const timer = { at: clock() + ms, ring };
      pending = [...pending, timer].toSorted((a, b) => a.at - b.at);
      real.after(Math.min(ms, timer.at - real.clock()), () => fire(timer));
      return () => remove(timer);
    },
  };
}

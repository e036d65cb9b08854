/** Gives the watchdog of an object's timers what it needs of Cloudflare: another object that waits, and the restart. */
import { callerOf, keepAlive } from "../../adapters/keep-alive.ts";
import type { ObjectKind } from "../../adapters/port.ts";
import { restartObject } from "./restarts.ts";
import type { ObjectTimers } from "../../adapters/timers.ts";
import type { Bindings } from "../../bindings.ts";
import { TimerWatchdog } from "./timer-watchdog.ts";

/** Each region has one waiter. It has the class of the region's clock, but is another object. */
async function waitAtWaiter({ id }: DurableObjectState, { CLOCK }: Bindings, ms: number): Promise<void> {
  // The name of each object has its region in the second place.
  const name = `waiter/${id.name?.split("/")[1] ?? ""}`;
  await (CLOCK.get(CLOCK.idFromName(name)) as unknown as { wait(ms: number): Promise<void> }).wait(ms);
}

export const watchdogOf = (
  ctx: DurableObjectState,
  env: Bindings,
  kind: ObjectKind,
  timers: ObjectTimers,
): TimerWatchdog =>
  new TimerWatchdog({
    timers,
    waitElsewhere: (ms) => keepAlive(callerOf(env, ctx), waitAtWaiter(ctx, env, ms)),
    restart: () => restartObject(ctx, kind, "stopped-timers", "the runtime no longer runs this object's timers"),
  });

/**
 * A gateway's clock may be wrong, so clients compare the clocks of several regions. This Durable Object is the clock of
 * one region, and answers with its timestamps. It never writes, so its answers never wait for storage.
 *
 * On Cloudflare the clock stands still between I/O operations, so NTP's receive time (t2) and transmit time (t3) are
 * equal there. The clock also never passes a timer that has not run. So a region's clock sets no timer: if the runtime
 * failed to run it, the time would stand still (SPEC W6).
 */
import { DurableObject } from "cloudflare:workers";
import { limits } from "../../src/support/limits.ts";
import { dataCentre } from "./shared/data-centre.ts";
import type { ObjectAddress } from "../adapters/port.ts";
import type { Bindings } from "../bindings.ts";
import { showToHangs } from "./shared/observed.ts";

export class Clock extends DurableObject<Bindings> {
  /** The data centre in which this object runs. "local" if there is no URL at which to look it up. */
  #location: string;
  /** When the last lookup began. A failed one is repeated only after `locationAgainMs`. */
  #lookedUpAt = -Infinity;

  constructor(ctx: DurableObjectState, env: Bindings) {
    super(ctx, env);
    // Lets a test make this object hang. It does nothing in production.
    showToHangs({ object: this, ctx, objects: env.CLOCK });
    this.#location = (env.SYNOD_TRACE_URL ?? "") === "" ? "local" : "unknown";
  }

  read({ region }: ObjectAddress): string {
    const t2 = Date.now();
    if (this.#location === "unknown" && t2 - this.#lookedUpAt > limits.time.locationAgainMs) this.#learnLocation(t2);
    return JSON.stringify({ region, dataCentre: this.#location, t2, t3: Date.now() });
  }

  /**
   * This class has a second use. An object whose own timers may have stopped calls this method as a timer
   * (`shared/timer-watchdog.ts`). It calls separate objects, named `waiter/REGION`, and never a region's clock.
   */
  async wait(ms: number): Promise<void> {
    await scheduler.wait(ms);
  }

  /** Looks up the data centre in the background. Until the lookup ends, responses name the data centre "unknown". */
  #learnLocation(now: number): void {
    this.#lookedUpAt = now;
    const learning = dataCentre(this.env.SYNOD_TRACE_URL, null).then((location) => {
      this.#location = location;
    });
    this.ctx.waitUntil(learning);
  }
}

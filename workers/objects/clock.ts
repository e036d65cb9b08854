/**
 * The clock of a region as a Durable Object: answers with its time stamps. It never writes, so its answers never wait
 * for storage. On Cloudflare the clock stands still between I/O operations, so NTP's receive time (t2) and transmit
 * time (t3) are equal there.
 *
 * A region's clock sets no timer. If the runtime stopped running it, the time would stand still with it (SPEC W6).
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

  /** Waits for an object that doubts its own timers. Only the objects named `waiter/REGION` get this call. */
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

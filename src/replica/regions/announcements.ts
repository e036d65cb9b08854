/**
 * Tells other replicas of a new acceptor set until each has answered once. A replica whose region has left gets no
 * other message, and would go on serving stale reads. Any message carries the sender's set, so a ping is enough (M22).
 */
import { limits } from "../../support/limits.ts";
import type { Calls, Step } from "../step.ts";
import { Retries } from "./retries.ts";

export class Announcements {
  readonly #calls: Calls;
  readonly #untold: Map<string, { isAsked: boolean; readonly retries: Retries }>;

  constructor(calls: Calls, untold: readonly string[]) {
    this.#calls = calls;
    this.#untold = new Map(untold.map((region) => [region, { isAsked: false, retries: new Retries() }]));
  }

  get untold(): readonly string[] {
    return [...this.#untold.keys()];
  }

  sendDue(step: Step): void {
    for (const [region, one] of this.#untold) {
      if (one.isAsked || !one.retries.isDue(step)) continue;
      one.isAsked = true;
      const to = { kind: "replica", region } as const;
      this.#calls.send(step, { type: "announce", region }, to, { type: "ping" }, limits.log.callMs);
    }
  }

  answered(step: Step, region: string, hasAnswered: boolean): void {
    const one = this.#untold.get(region);
    if (hasAnswered || one === undefined) return void this.#untold.delete(region);
    one.isAsked = false;
    one.retries.failed(step);
  }
}

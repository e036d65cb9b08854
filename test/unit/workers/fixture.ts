/**
 * A gateway with a manual clock, whose calls to replicas the test answers. Tests of coalesced and shared requests use
 * it to control the order of events.
 */
import type { ClientReply, ClientRequest } from "../../../src/replica/messages.ts";
import { decodeClientRequest, encodeClientReply } from "../../../src/wire/client-codec.ts";
import type { RequestContext } from "../../../workers/context.ts";
import { contextWith } from "../../support/gateway/context.ts";

interface Call {
  readonly request: ClientRequest;
  /** Null: the call failed. */
  readonly end: (reply: string | null) => void;
}
interface Timer {
  readonly at: number;
  readonly ring: () => void;
}

export class Fixture {
  readonly calls: Call[] = [];
  readonly context: RequestContext;
  readonly #timers = new Set<Timer>();
  #now = 1_000;

  constructor() {
    const context = contextWith(
      async (_port, _to, message, timeoutMs, onAlive) =>
        new Promise((end) => {
          const decoded = decodeClientRequest(message);
          if (!decoded.ok) throw new Error(JSON.stringify(decoded.why));
          // One sign of life covers the whole call.
          onAlive?.(timeoutMs);
          this.calls.push({ request: decoded.body, end });
        }),
    );
    this.context = {
      ...context,
      now: () => this.#now,
      clock: () => this.#now,
      after: (ms, then) => {
        const timer = { at: this.#now + ms, ring: then };
        this.#timers.add(timer);
        return () => this.#timers.delete(timer);
      },
    };
  }

  call(at: number): Call {
    const call = this.calls[at];
    if (call === undefined) throw new Error(`there is no call ${at}`);
    return call;
  }

  async reply(at: number, reply: ClientReply): Promise<void> {
    this.call(at).end(encodeClientReply(reply));
    await settled();
  }

  async pass(ms: number): Promise<void> {
    this.#now += ms;
    // A timer may set another one that is due at once.
    for (let isDue = true; isDue;) {
      const due = [...this.#timers].filter(({ at }) => at <= this.#now);
      for (const timer of due) if (this.#timers.delete(timer)) timer.ring();
      isDue = due.length > 0;
    }
    await settled();
  }

  /** Drops the last timer that is due in `ms`, as if its request had been cancelled. */
  cutOff(ms: number): void {
    const timer = [...this.#timers].findLast(({ at }) => at === this.#now + ms);
    if (timer === undefined) throw new Error(`no timer is due in ${ms} ms`);
    this.#timers.delete(timer);
  }
}

/** Waits until all pending microtasks have run. */
export const settled = async (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

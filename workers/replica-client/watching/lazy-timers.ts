/**
 * Timers of one request that are usually cancelled long before they fire. A runtime timer costs about as much as
 * sending an event to a watcher. So all timers of a request share one runtime timer, which is set again when it fires.
 */
import type { RequestContext } from "../../context.ts";

interface Wait {
  readonly at: number;
  readonly fire: () => void;
}

export class LazyTimers {
  readonly #context: RequestContext;
  readonly #waits = new Set<Wait>();
  #firesAt = Infinity;
  #stop = (): void => undefined;

  constructor(context: RequestContext) {
    this.#context = context;
  }

  /** Like `RequestContext.after`, but usually without a runtime timer of its own. */
  after(ms: number, then: () => void): () => void {
    const wait = { at: this.#context.now() + ms, fire: then };
    this.#waits.add(wait);
    this.#fireBy(wait.at);
    return () => this.#waits.delete(wait);
  }

  #fireBy(at: number): void {
    if (at >= this.#firesAt) return;
    this.#stop();
    this.#firesAt = at;
    this.#stop = this.#context.after(Math.max(0, at - this.#context.now()), () => this.#fire());
  }

  #fire(): void {
    this.#firesAt = Infinity;
    const now = this.#context.now();
    for (const wait of [...this.#waits]) {
      if (wait.at > now) this.#fireBy(wait.at);
      else if (this.#waits.delete(wait)) wait.fire();
    }
  }
}

const timers = new WeakMap<RequestContext, LazyTimers>();

export function lazyTimersOf(context: RequestContext): LazyTimers {
  return timers.getOrInsertComputed(context, () => new LazyTimers(context));
}

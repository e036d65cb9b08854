/** Replaces the runtime's clock and timers with those of the current host. */
import { currentHost } from "./host.ts";
import { real } from "./state.ts";

export function replaceClockAndTimers(): void {
  Date.now = (): number => currentHost()?.clock.now() ?? real.now();
  globalThis.setTimeout = ((callback: () => void, ms = 0): number =>
    currentHost()?.clock.setTimeout(callback, ms) ?? real.setTimeout(callback, ms)) as typeof setTimeout;
  globalThis.clearTimeout = (id: number | null): void => {
    if (id !== null) currentHost()?.clock.clearTimeout(id);
  };
  AbortSignal.timeout = (ms: number): AbortSignal => {
    const controller = new AbortController();
    setTimeout(() => controller.abort(new DOMException("The operation timed out", "TimeoutError")), ms);
    return controller.signal;
  };
  // The runtime calls the listeners of a WebSocket outside of the asynchronous context that added them.
  WebSocket.prototype.addEventListener = function (this: EventTarget, type: string, listener: (event: Event) => void) {
    const host = currentHost();
    const inHost = host === undefined ? listener : (event: Event): void => host.run(() => listener(event));
    EventTarget.prototype.addEventListener.call(this, type, inHost);
  } as typeof WebSocket.prototype.addEventListener;
}

/**
 * Notices bursts of requests, to explain their timeouts. Node's `fetch` opens a connection for each concurrent request,
 * and hundreds of TLS handshakes at once can take longer than a call may.
 */
import { isInWorker } from "./runtime.ts";

const burstRequests = 100;

export const burstAdvice =
  `. More than ${burstRequests} requests were under way, and Node opens a connection for each: ` +
  'see "Busy Node programs" in docs/guides/client.md';

export class Bursts {
  #open = 0;
  /** When a request of a burst has last ended, by `performance.now()`. */
  #lastAt = -Infinity;

  requestBegan(): void {
    this.#open += 1;
  }

  requestEnded(): void {
    if (this.#open > burstRequests) this.#lastAt = performance.now();
    this.#open -= 1;
  }

  /** Whether a burst in Node may explain a timeout after `ms`. */
  mayExplain(ms: number): boolean {
    const isInNode = "process" in globalThis && !isInWorker();
    return isInNode && (this.#open > burstRequests || performance.now() - this.#lastAt < ms);
  }
}

/**
 * Tracks which clients of a gateway are active, for `fair-scheduler.ts`. A client is active if it sends a request soon
 * after its previous request or response. A client that sends one request per second is not active, so the scheduler
 * slows nobody down for it.
 */
import { limits } from "../../../src/support/limits.ts";

interface Seen {
  readonly name: string;
  arrivedAt: number;
  /** When the client last got a response, as far as that was recorded. */
  answeredAt: number;
  /** When a request of the client last arrived within `activeGapMs` of its previous request or response. */
  activeAt: number;
}

export class Activity {
  /** The most recent clients, newest first. The list keeps `crowdClients` clients besides the newest one. */
  #seen: Seen[] = [];

  /** @returns a function to call with the time of the response, or null if that time does not matter. */
  arrived(name: string, now: number): ((now: number) => void) | null {
    const seen = this.#moveToFront(name);
    const isClose = now - seen.arrivedAt < limits.gateway.activeGapMs;
    if (isClose || now - seen.answeredAt < limits.gateway.activeGapMs) seen.activeAt = now;
    seen.arrivedAt = now;
    return isClose ? null : (at) => void (seen.answeredAt = at);
  }

  #moveToFront(name: string): Seen {
    const [last] = this.#seen;
    if (last?.name === name) return last;
    const known = this.#seen.find((one) => one.name === name);
    const seen = known ?? { name, arrivedAt: -Infinity, answeredAt: -Infinity, activeAt: -Infinity };
    this.#seen = [seen, ...this.#seen.filter((one) => one !== known).slice(0, limits.gateway.crowdClients)];
    return seen;
  }

  /**
   * The last time at which a client other than `except` was active. Many occasional clients count as activity too: the
   * result is never before the last request of the `crowdClients`-th most recent of the other clients.
   */
  lastAt(except: string | null): number {
    let [at, others] = [-Infinity, 0];
    for (const { name, arrivedAt, activeAt } of this.#seen) {
      if (name === except) continue;
      others += 1;
      at = Math.max(at, others >= limits.gateway.crowdClients ? arrivedAt : activeAt);
    }
    return at;
  }
}

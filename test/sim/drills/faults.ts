/** The faults between a program and Synod. Each one decides when a request gets its response, or that it gets none. */
import type { World } from "../world.ts";

export interface Transit {
  readonly bytes: number;
  readonly signal: AbortSignal | null | undefined;
  readonly answer: (afterMs: number) => void;
  /** Responds as a gateway without a majority does. */
  readonly refuse: (afterMs: number) => void;
  readonly reset: (afterMs: number) => void;
}

export type Fault = (world: World) => (transit: Transit) => void;

const roundTripMs = 100;
const secondsIn = (world: World): number => (world.now - world.began) / 1000;

export const none: Fault = () => (transit) => transit.answer(roundTripMs);

/** Begins with the drill. A silent outage loses the requests that are sent meanwhile. Later ones take `laterMs`. */
export const outage =
  (kind: "silent" | "refuse" | "reset", seconds: number, laterMs = roundTripMs): Fault =>
  (world) =>
  (transit) => {
    if (secondsIn(world) >= seconds) transit.answer(laterMs);
    else if (kind !== "silent") transit[kind](roundTripMs);
  };

export const lostRequests =
  (oneIn: number): Fault =>
  () => {
    let count = 0;
    return (transit) => {
      count += 1;
      if (count % oneIn !== 0) transit.answer(roundTripMs);
    };
  };

/** The server has unlimited capacity. Its responses take 5.2 s in the first 10 s, and then 3 s. */
export const slowServer: Fault = (world) => (transit) => transit.answer(secondsIn(world) < 10 ? 5200 : 3000);

/** All open requests share `rate` units a second. */
function shared(rate: number, unitsOf: (transit: Transit) => number): Fault {
  const tickMs = 20;
  return (world) => {
    const unitsLeft = new Map<Transit, number>();
    const tick = (): void => {
      const share = (rate * tickMs) / 1000 / unitsLeft.size;
      for (const [transit, units] of unitsLeft) {
        if (units <= share) transit.answer(roundTripMs);
        if (units <= share || transit.signal?.aborted) unitsLeft.delete(transit);
        else unitsLeft.set(transit, units - share);
      }
      if (unitsLeft.size > 0) world.after(tickMs, tick);
    };
    return (transit) => {
      if (unitsLeft.size === 0) world.after(tickMs, tick);
      unitsLeft.set(transit, unitsOf(transit));
    };
  };
}

const headerBytes = 300;

export const slowLine = (kilobitsPerSecond: number): Fault =>
  shared(kilobitsPerSecond * 125, ({ bytes }) => bytes + headerBytes);

export const busyServer = (requestsPerSecond: number): Fault => shared(requestsPerSecond, () => 1);

/** Exchanges timestamps with the clocks of all regions in one request: `GET /time/regions?t1=...`. */
import type { ClocksJson } from "../json-types.ts";
import type { ClockTime, TimeRoute } from "./time-exchanges.ts";

export interface RegionTime extends ClockTime {
  readonly region: string;
}

export const regionsRoute: TimeRoute<RegionTime> = {
  path: "/time/regions",
  stampIn: (json) => (json as ClocksJson).now,
  timesIn: (json, sent, received) => timesIn(json as ClocksJson, sent, received),
};

/**
 * The gateway responds when the slowest region has answered, and may first have to look up the API token. That time is
 * no part of the round trip to a region, so it is taken off both ends. Only durations of the gateway's clock are used.
 */
function timesIn(clocks: ClocksJson, sent: number, received: number): readonly RegionTime[] {
  const { tick_ms: tickMs, stratum, root_delay_ms: rootDelayMs, root_dispersion_ms: rootDispersionMs } = clocks;
  // The response's own `leap` is about the gateway's clock.
  const quality = { tickMs, leap: 0, stratum, rootDelayMs, rootDispersionMs };
  const atLeastBetween = (from: number, to: number): number => Math.max(0, to - from - tickMs);
  return clocks.regions.map((clock) => {
    const { region } = clock;
    if (!("t2" in clock)) return { region, answer: null };
    const t1 = sent + atLeastBetween(clocks.t2 ?? clock.t1, clock.t1);
    const t4 = received - atLeastBetween(clock.t4, clocks.now);
    return { region, answer: { t1, t2: clock.t2, t3: clock.t3, t4, ...quality } };
  });
}

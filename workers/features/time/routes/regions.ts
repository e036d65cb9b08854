/**
 * Compares the clocks of all regions from this gateway. Of several exchanges with a region, the most precise one is
 * kept. A majority decides which clocks are right, including this gateway's own.
 */
import { limits } from "../../../../src/support/limits.ts";
import {
  causalityInterval,
  halfWidth,
  intersection,
  middle,
  widened,
  type Interval,
} from "../../../../src/time/estimator/causality.ts";
import { exchange } from "../../../../src/time/exchange.ts";
import { select } from "../../../../src/time/estimator/select.ts";
import type { LocationHint } from "../../../config.ts";
import { rootDispersionMs, tickMs } from "./clock-error.ts";
import { readClock, type ClockReading } from "../../../replica-client/objects.ts";
import type { RequestContext } from "../../../context.ts";
import { quality } from "./response.ts";
import { doubt, trust } from "./reading.ts";

interface Best {
  readonly reading: ClockReading;
  /** The region's clock minus this gateway's clock. */
  readonly lead: Interval;
  readonly rounds: number;
}

interface Measured {
  readonly region: LocationHint;
  /** Null if the region has not answered. */
  readonly best: Best | null;
}

const ticks = { own: tickMs, theirs: tickMs };

/** The most precise of several readings. They are sequential, because parallel ones would delay each other. */
async function bestOf(context: RequestContext, region: LocationHint, rounds: number): Promise<Best | null> {
  let best: Best | null = null;
  for (let round = 0; round < rounds; round += 1) {
    const reading = await readClock(context, region);
    if (reading === null) break;
    const lead = causalityInterval(reading, ticks);
    const found: Best = { reading, lead, rounds: round + 1 };
    const kept: Best = best !== null && halfWidth(best.lead) <= halfWidth(lead) ? best : found;
    best = { ...kept, rounds: found.rounds };
  }
  return best;
}

/** F11: measures again if most calls have timed out, because their clocks may still be starting. */
export async function measureRegions(context: RequestContext) {
  const measure = async (region: LocationHint): Promise<Measured> => ({
    region,
    best: await bestOf(context, region, limits.time.timeRounds),
  });
  const lastTryAt = context.now() + limits.gateway.gatewayMs - limits.log.statusMs;
  for (;;) {
    const startedAt = context.now();
    const measured = await Promise.all(context.config.regions.map(measure));
    const hasMajority = 2 * measured.filter(({ best }) => best !== null).length > measured.length;
    const hasTimedOut = context.now() - startedAt >= limits.log.statusMs / 2;
    if (hasMajority || !hasTimedOut || context.now() > lastTryAt) return comparisonOf(context, measured);
  }
}

/**
 * For a caller that measures the round trip, which further readings would only lengthen. Once a majority agrees, the
 * other regions get little time, so that a hanging region hardly delays the caller.
 */
export async function measureRegionsOnce(context: RequestContext) {
  const { regions } = context.config;
  const measured = regions.map((region): Measured => ({ region, best: null }));
  const rest = Promise.withResolvers<void>();
  let cancel = undefined as (() => void) | undefined;
  const all = Promise.all(
    regions.map(async (region, at) => {
      measured[at] = { region, best: await bestOf(context, region, 1) };
      if ("agreed" in selectionOf(measured)) cancel ??= context.after(limits.time.timeRestMs, rest.resolve);
    }),
  );
  context.afterwards(all);
  await Promise.race([all, rest.promise]);
  cancel?.();
  return comparisonOf(context, measured);
}

/** Each region that has answered votes with the interval in which UTC can lie: its lead, widened by the assumed error. */
function selectionOf(measured: readonly Measured[]): ReturnType<typeof select> {
  const votes = measured.flatMap(({ best }) => (best === null ? [] : [widened(best.lead, rootDispersionMs)]));
  return select(votes, measured.length);
}

function comparisonOf(context: RequestContext, measured: readonly Measured[]) {
  const answered = measured.filter(({ best }) => best !== null);
  const selected = selectionOf(measured);
  const agreed = "agreed" in selected ? selected.agreed : null;
  const truechimers = new Set("truechimers" in selected ? selected.truechimers.map((at) => answered[at]?.region) : []);
  const ownTrue = agreed === null ? null : judgeOwn(context, agreed);
  return {
    dataCentre: context.dataCentre(),
    region: context.config.home,
    now: context.clock(),
    ...quality,
    leap: agreed === null || ownTrue === false ? 3 : 0,
    // UTC minus this gateway's clock, if more than half of the regional clocks are within their stated error.
    agreed: agreed === null ? null : json(agreed),
    ...("refusal" in selected ? { refusal: selected.refusal } : {}),
    truechimer: ownTrue,
    regions: measured.map(({ region, best }) => {
      if (best === null) return { region, reachable: false };
      const { dataCentre, ...stamps } = best.reading;
      const { offset, delay, errorBound } = exchange(stamps, tickMs);
      const numbers = { offset_ms: offset, delay_ms: delay, error_bound_ms: errorBound, rounds: best.rounds };
      const truechimer = agreed === null ? null : truechimers.has(region);
      return { region, reachable: true, dataCentre, ...stamps, ...numbers, truechimer };
    }),
  };
}

const json = (interval: Interval) => ({
  low_ms: interval.low,
  high_ms: interval.high,
  offset_ms: middle(interval),
  radius_ms: halfWidth(interval),
});

/** Checks whether this gateway's clock is within its stated error, according to the majority. Stores the result. */
function judgeOwn(context: RequestContext, agreed: Interval): boolean {
  const own = widened({ low: 0, high: 0 }, rootDispersionMs + tickMs);
  const isTrue = intersection(own, agreed) !== null;
  if (isTrue) trust(context);
  else doubt(context);
  return isTrue;
}

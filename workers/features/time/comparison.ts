/**
 * The response of `GET /time/regions`: finds the time on which most regions agree, and says which clocks are right. NTP
 * calls a clock that agrees with the majority a "truechimer". This gateway's own clock is judged too, but has no vote.
 */
import { halfWidth, intersection, middle, widened, type Interval } from "../../../src/time/estimator/causality.ts";
import { select } from "../../../src/time/estimator/select.ts";
import { exchange } from "../../../src/time/exchange.ts";
import { leapUnsynchronised } from "../../../src/time/leap.ts";
import type { LocationHint } from "../../config.ts";
import type { RequestContext } from "../../context.ts";
import type { ClockReading } from "../../replica-client/read-clock.ts";
import { rootDispersionMs, tickMs } from "./clock-error.ts";
import { doubtOwnClock, trustOwnClock } from "./reading.ts";
import { quality } from "./response.ts";

/** The most precise reading of one region's clock. */
export interface BestReading {
  readonly reading: ClockReading;
  /** Where the region's clock minus this gateway's clock lies, according to that reading. */
  readonly offset: Interval;
  /** The number of readings from which it was chosen. */
  readonly readings: number;
}

export interface RegionResult {
  readonly region: LocationHint;
  /** Null if the region has not answered. */
  readonly best: BestReading | null;
}

/**
 * Finds where UTC minus this gateway's clock lies. A healthy clock is within `rootDispersionMs` of UTC, so each region
 * that has answered votes with its offset, widened by that much. More than half of all regions must agree.
 */
export function majorityOf(results: readonly RegionResult[]): ReturnType<typeof select> {
  const votes = results.flatMap(({ best }) => (best === null ? [] : [widened(best.offset, rootDispersionMs)]));
  return select(votes, results.length);
}

/**
 * Builds the response. If the majority contradicts this gateway's clock, the gateway also stops serving its own time.
 */
export function compareClocks(context: RequestContext, results: readonly RegionResult[]) {
  const majority = majorityOf(results);
  const agreed = "agreed" in majority ? majority.agreed : null;

  // Without a majority, no clock can be judged, and each verdict is null.
  const voters = results.filter(({ best }) => best !== null);
  const truechimers = "agreed" in majority ? majority.truechimers.map((position) => voters[position]?.region) : null;
  const isOwnClockRight = agreed === null ? null : judgeOwnClock(context, agreed);

  return {
    dataCentre: context.dataCentre(),
    region: context.config.home,
    now: context.clock(),
    ...quality,
    // As in NTP, the leap indicator also warns of a clock that cannot be trusted: here, unless the majority confirms it.
    leap: isOwnClockRight === true ? quality.leap : leapUnsynchronised,
    agreed: agreed === null ? null : intervalJson(agreed),
    ...("refusal" in majority ? { refusal: majority.refusal } : {}),
    truechimer: isOwnClockRight,
    regions: results.map((result) => regionJson(result, truechimers?.includes(result.region) ?? null)),
  };
}

/** This gateway's clock is right if its offset from UTC can be 0, give or take the error that its responses state. */
function judgeOwnClock(context: RequestContext, agreed: Interval): boolean {
  const statedError = widened({ low: 0, high: 0 }, rootDispersionMs + tickMs);
  const isRight = intersection(statedError, agreed) !== null;
  if (isRight) trustOwnClock(context);
  else doubtOwnClock(context);
  return isRight;
}

function regionJson({ region, best }: RegionResult, truechimer: boolean | null) {
  if (best === null) return { region, reachable: false };

  const { dataCentre, ...timestamps } = best.reading;
  const { offset, delay, errorBound } = exchange(timestamps, tickMs);
  const measured = { offset_ms: offset, delay_ms: delay, error_bound_ms: errorBound, rounds: best.readings };
  return { region, reachable: true, dataCentre, ...timestamps, ...measured, truechimer };
}

const intervalJson = (interval: Interval) => ({
  low_ms: interval.low,
  high_ms: interval.high,
  offset_ms: middle(interval),
  radius_ms: halfWidth(interval),
});

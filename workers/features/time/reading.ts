/**
 * Reads the clock that a time request asks for: this gateway's own, or that of a region.
 *
 * Every response promises a greatest error, so a clock that is known to be wrong gives an error instead of a time. That
 * is a clock that was never set, or this gateway's clock for a while after `GET /time/regions` has found it wrong.
 */
import { testObserver } from "../../../src/support/test-hooks.ts";
import { limits } from "../../../src/support/limits.ts";
import { leapUnsynchronised } from "../../../src/time/leap.ts";
import type { LocationHint } from "../../config.ts";
import { readClock } from "../../replica-client/read-clock.ts";
import { Problem } from "../../http/responses/problems.ts";
import { memoryPart, type RequestContext } from "../../context.ts";

export interface TimeReading {
  /** When the request arrived, by the clock that answered. */
  readonly t2: number;
  /** When the response was made, by the same clock. On Cloudflare, the clock stands still between `t2` and `t3`. */
  readonly t3: number;
  readonly region: LocationHint | null;
  readonly dataCentre: string;
  /** If a region's clock was read: the gateway's timestamps around that call. The client subtracts this round trip. */
  readonly hop?: {
    readonly t1: number;
    readonly t4: number;
    readonly region: LocationHint | null;
    readonly dataCentre: string;
  };
}

/** The period in which this gateway's own clock is considered wrong, by that clock. */
export const doubtOf = memoryPart(() => ({ doubtedSince: 0, doubtedUntil: 0 }));

/**
 * Requests can be handled out of order. So within a period of doubt, a timestamp that is up to this much earlier than
 * the previous one does not mean that the clock was set back.
 */
const reorderingMs = 1000;
/** 2026-01-01. An earlier time proves that the clock was never set. */
const earliestValidMs = 1_767_225_600_000;

/** The error for a wrong clock. The client may ask again after a minute, which is how long a doubt lasts. */
const unsynchronised = (detail: string): Problem =>
  new Problem("clock-unsynchronised", detail, {
    extra: { leap: leapUnsynchronised },
    headers: { "retry-after": "60" },
  });

/** Tests are exempt, because their simulated clocks may start at any date. */
const isUnset = (ms: number): boolean => ms < earliestValidMs && testObserver() === undefined;

/**
 * @param t2 when the request arrived.
 * @throws {Problem} if this gateway's clock is known to be wrong.
 */
export function ownReading(context: RequestContext, t2: number): TimeReading {
  if (isUnset(t2)) throw unsynchronised("this gateway's clock has not been set");

  // The period of doubt is measured by the doubted clock itself. If that clock was an hour ahead and is then corrected,
  // the period would seem to last another hour. So a time before `doubtedSince` counts as a correction, and is served.
  const doubt = doubtOf(context);
  const isDoubted = t2 >= doubt.doubtedSince && t2 < doubt.doubtedUntil;
  if (isDoubted) {
    // Keep the start of the period just behind the clock, so that a correction by a few seconds is noticed too.
    doubt.doubtedSince = Math.max(doubt.doubtedSince, t2 - reorderingMs);
    throw unsynchronised("a majority of the regional clocks contradicts this gateway's clock");
  }

  return { t2, t3: context.clock(), region: context.config.home, dataCentre: context.dataCentre() };
}

/**
 * A region's clock is not compared with this gateway's, because either could be the wrong one. The client finds the
 * majority of the regions.
 * @throws {Problem} if the region's clock does not answer, or has not been set.
 */
export async function regionReading(context: RequestContext, region: LocationHint): Promise<TimeReading> {
  const read = await readClock(context, region);
  if (read === null) throw new Problem("clock-unreachable", `the clock in ${region} did not answer`);
  const { t1, t2, t3, t4, dataCentre } = read;
  if (isUnset(t2)) throw unsynchronised(`the clock in ${region} has not been set`);
  const { home } = context.config;
  return { t2, t3, region, dataCentre, hop: { t1, t4, region: home, dataCentre: context.dataCentre() } };
}

/** Makes this gateway refuse time requests for a while, after the regions' clocks have shown its clock to be wrong. */
export function doubtOwnClock(context: RequestContext): void {
  const now = context.clock();
  doubtOf(context).doubtedSince = now;
  doubtOf(context).doubtedUntil = now + limits.time.timeDoubtMs;
}

/** Ends the period of doubt, after the regions' clocks have confirmed this gateway's clock. */
export const trustOwnClock = (context: RequestContext): void => {
  doubtOf(context).doubtedUntil = 0;
};

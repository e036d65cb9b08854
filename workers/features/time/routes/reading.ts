/**
 * Reads this gateway's clock, or a region's clock with the gateway's timestamps before and after the call. Refuses a
 * clock that is proven wrong, because every response promises an error bound.
 */
import { testObserver } from "../../../../src/support/test-hooks.ts";
import { limits } from "../../../../src/support/limits.ts";
import type { LocationHint } from "../../../config.ts";
import { readClock } from "../../../replica-client/objects.ts";
import { Problem } from "../../../http/responses/problems.ts";
import type { RequestContext } from "../../../context.ts";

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

/** How much earlier a request's timestamp can be than that of a request that was handled before it. */
const overtakenMs = 1000;
/** 2026-01-01. An earlier time proves that the clock was never set. */
const earliestValidMs = 1_767_225_600_000;

/** The error for a wrong clock. NTP's leap indicator 3 means "not synchronised" (RFC 5905). */
const unsynchronised = (detail: string): Problem =>
  new Problem("clock-unsynchronised", detail, { extra: { leap: 3 }, headers: { "retry-after": "60" } });

/** A test may start at any time. */
const isUnset = (ms: number): boolean => ms < earliestValidMs && testObserver() === undefined;

/** @throws {Problem} if this gateway's clock is known to be wrong. */
export function ownReading(context: RequestContext, t2: number): TimeReading {
  const { config, memory } = context;
  if (isUnset(t2)) throw unsynchronised("this gateway's clock has not been set");
  // If the clock was set back to before it was found wrong, it may have been corrected, so it is trusted again.
  if (t2 >= memory.time.doubtedSince && t2 < memory.time.doubtedUntil) {
    memory.time.doubtedSince = Math.max(memory.time.doubtedSince, t2 - overtakenMs);
    throw unsynchronised("a majority of the regional clocks contradicts this gateway's clock");
  }
  return { t2, t3: context.clock(), region: config.home, dataCentre: context.dataCentre() };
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
export function doubt(context: RequestContext): void {
  const now = context.clock();
  context.memory.time.doubtedSince = now;
  context.memory.time.doubtedUntil = now + limits.time.timeDoubtMs;
}

export const trust = ({ memory }: RequestContext): void => {
  memory.time.doubtedUntil = 0;
};

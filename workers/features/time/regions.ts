/**
 * `GET /time/regions`: this gateway reads the clocks of all regions. `comparison.ts` turns the readings into the
 * response.
 *
 * There are two ways to measure. `measureRegions` is thorough, for a person who looks for a wrong clock.
 * `measureRegionsOnce` is quick, for a client that sets its clock by the response.
 */
import { limits } from "../../../src/support/limits.ts";
import { causalityInterval, halfWidth } from "../../../src/time/estimator/causality.ts";
import type { LocationHint } from "../../config.ts";
import type { RequestContext } from "../../context.ts";
import { readClock } from "../../replica-client/read-clock.ts";
import { tickMs } from "./clock-error.ts";
import { compareClocks, majorityOf, type BestReading, type RegionResult } from "./comparison.ts";

/** How long a region's clock has to answer one call. */
const callTimeoutMs = limits.log.statusMs;

/**
 * Reads one region's clock up to `count` times, and keeps the reading with the shortest round trip, which is the most
 * precise. The calls are sequential, because parallel ones would delay each other.
 * @returns null if the first call gets no answer.
 */
async function bestReading(context: RequestContext, region: LocationHint, count: number): Promise<BestReading | null> {
  let best: Omit<BestReading, "readings"> | null = null;
  let readings = 0;
  while (readings < count) {
    const reading = await readClock(context, region);
    if (reading === null) break;
    readings += 1;

    // The range in which the difference of the two clocks must lie. A shorter round trip gives a narrower one.
    const offset = causalityInterval(reading, { own: tickMs, theirs: tickMs });
    if (best === null || halfWidth(offset) < halfWidth(best.offset)) best = { reading, offset };
  }
  return best === null ? null : { ...best, readings };
}

/** Reads each region's clock several times, and waits for all regions. */
export async function measureRegions(context: RequestContext) {
  const measure = async (region: LocationHint): Promise<RegionResult> => ({
    region,
    best: await bestReading(context, region, limits.time.timeRounds),
  });

  // Clocks that are just starting may miss the timeout. So if most regions are silent, try again, as long as another
  // call fits into the request's time. A try that fails quickly is no timeout, and is not repeated (F11).
  const lastTryAt = context.now() + limits.gateway.gatewayMs - callTimeoutMs;
  for (;;) {
    const startedAt = context.now();
    const results = await Promise.all(context.config.regions.map(measure));

    const haveMostAnswered = 2 * results.filter(({ best }) => best !== null).length > results.length;
    const wasQuick = context.now() - startedAt < callTimeoutMs / 2;
    if (haveMostAnswered || wasQuick || context.now() > lastTryAt) return compareClocks(context, results);
  }
}

/**
 * Reads each region's clock once, because the client times this request, and further readings would lengthen it. A
 * region that hangs must not hold up the response either. So once a majority agrees, the others get only a short grace
 * period.
 */
export async function measureRegionsOnce(context: RequestContext) {
  const { regions } = context.config;
  // Each region counts as silent until its answer arrives.
  const results = regions.map((region): RegionResult => ({ region, best: null }));
  const graceOver = Promise.withResolvers<void>();
  let cancelGraceTimer = undefined as (() => void) | undefined;

  const allDone = Promise.all(
    regions.map(async (region, position) => {
      results[position] = { region, best: await bestReading(context, region, 1) };
      const hasMajority = "agreed" in majorityOf(results);
      if (hasMajority) cancelGraceTimer ??= context.after(limits.time.timeRestMs, graceOver.resolve);
    }),
  );

  await Promise.race([allDone, graceOver.promise]);
  cancelGraceTimer?.();
  return compareClocks(context, results);
}

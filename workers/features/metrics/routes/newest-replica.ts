/** Reads a part of the data for `/metrics`, within a time limit. */
import { limits } from "../../../../src/support/limits.ts";
import { within, type RequestContext } from "../../../context.ts";
import { Problem } from "../../../http/responses/problems.ts";
import { regionsOf } from "../../../replica-client/current-regions.ts";
import type { StatusJson } from "../../status/routes/schema.ts";
import { mostAdvanced } from "../../status/routes/summary.ts";

/**
 * Asks the most advanced replica, not the nearest one, so that all gateways report the same.
 * @param ifEmpty the result for a namespace without data, which needs no read.
 * @returns null if no replica answers in time.
 */
export async function readAtNewest<Found>(
  context: RequestContext,
  { replicas }: StatusJson,
  ifEmpty: Found,
  read: (context: RequestContext) => Promise<Found>,
): Promise<Found | null> {
  const newest = mostAdvanced(replicas);
  if (newest === undefined) return null;
  if (newest.applied === 0) return ifEmpty;

  const only = regionsOf(context).filter((region) => region === newest.region);
  try {
    return await within(context, limits.requests.metricsReadMs, read({ ...context, replicas: only }));
  } catch (error) {
    if (error instanceof Problem) return null;
    throw error;
  }
}

/**
 * The time as an interval from one answer of `GET /time`: the true time lies in it. For many readings, or narrower
 * bounds, use `SynodClock`, which combines several clocks.
 */
import { newIdentity } from "./transport/identity.ts";
import { SynodError } from "./error.ts";
import type { TimeJson } from "./json-types.ts";
import type { Request, Transport } from "./transport/transport.ts";

/** An interval that contains the true time. */
export interface Interval {
  /** The true time is not earlier than this time, in milliseconds since 1970. */
  readonly earliest: number;
  /** The true time is not later than this time, in milliseconds since 1970. */
  readonly latest: number;
}

export async function timeOf(
  transport: Transport,
  signal: AbortSignal | undefined,
  final: Request["final"] = [],
): Promise<Interval> {
  const nonce = newIdentity();
  const path = `/time?t1=${nonce}`;
  const { json, sent } = await transport.send({ method: "GET", path, repeatable: "reads", signal, final });
  const { t1, t2, t3, tick_ms: tick, radius_ms: radius } = json as TimeJson;
  if (t1 !== nonce) throw new SynodError("not-synod", "the time is the response to another request: check for caches");
  // The server read its clock after the request was sent, and before the answer arrived.
  return { earliest: t3 - radius, latest: t2 + tick + radius + (performance.now() - sent.steady) };
}

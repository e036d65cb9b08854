/**
 * The time as an interval from one answer of `GET /time`: the true time lies in it. For many readings, or narrower
 * bounds, use `SynodClock`, which combines several clocks.
 */
import { refusingConversion } from "../arguments/misreadings.ts";
import { measureBrowserTickMs } from "./browser-tick.ts";
import { newIdentity } from "../transport/identity.ts";
import { SynodError } from "../error.ts";
import type { TimeJson } from "../json-types.ts";
import { TimeNonce } from "./time-nonce.ts";
import { isInBrowser } from "../transport/runtime.ts";
import type { Request, Transport } from "../transport/transport.ts";

/** An interval that contains the true time. */
export interface Interval {
  /** The true time is not earlier than this time, in milliseconds since 1970. */
  readonly earliest: number;
  /** The true time is not later than this time, in milliseconds since 1970. */
  readonly latest: number;
}

const asInterval = refusingConversion(
  "the result of now() is an interval, and no number: use its earliest or its latest, in ms since 1970",
);

/**
 * The nonce of each client's last successful request, in a page of another origin. To use it again saves a preflight.
 * A request takes the nonce out, because only sequential responses can be checked for replays.
 */
const idleNonces = new WeakMap<Transport, TimeNonce>();

/** The result of `measureBrowserTickMs` for each client. */
const browserTicks = new WeakMap<Transport, number>();

/** @returns by how much a browser's rounded clock can understate a round trip, in ms. */
function findRoundingMs(transport: Transport): number {
  if (!isInBrowser()) return 0;
  const tickMs = browserTicks.get(transport) ?? measureBrowserTickMs();
  browserTicks.set(transport, tickMs);
  return tickMs;
}

export async function timeOf(
  transport: Transport,
  signal: AbortSignal | undefined,
  final: Request["final"] = [],
): Promise<Interval> {
  const roundingMs = findRoundingMs(transport);
  const nonce = idleNonces.get(transport) ?? new TimeNonce(newIdentity);
  idleNonces.delete(transport);
  const path = `/time?t1=${nonce.value}`;
  let attempts = 0;
  const onSend = (): void => void (attempts += 1);
  const { json, sent } = await transport.send({ method: "GET", path, repeatable: "reads", signal, final, onSend });
  const { t1, t2, t3, tick_ms: tick, radius_ms: radius } = json as TimeJson;
  if (t1 !== nonce.value)
    throw new SynodError("not-synod", "the time is the response to another request: check for caches");
  if (nonce.isReplayed(t3)) return timeOf(transport, signal, final);
  // A cache may keep the response to another attempt. Its timestamp can be newer, so it would not count as a replay.
  if (transport.hasPreflights && attempts === 1) idleNonces.set(transport, nonce);
  // The server read its clock after the request was sent, and before the answer arrived.
  const roundTripMs = performance.now() - sent.steady + roundingMs;
  return asInterval({ earliest: t3 - radius, latest: t2 + tick + radius + roundTripMs });
}

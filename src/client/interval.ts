/**
 * The time as an interval from one answer of `GET /time`: the true time lies in it. For many readings, or narrower
 * bounds, use `SynodClock`, which combines several clocks.
 */
import { newIdentity } from "./transport/identity.ts";
import { SynodError } from "./error.ts";
import type { TimeJson } from "./json-types.ts";
import { moment, type Moment } from "./limited.ts";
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

/** Synod limits the time requests of an address, so a clock is checked only this often. */
const checkEveryMs = 60_000;
/** If the wall clock and the monotonic clock move apart by this much, the clock was set or the machine slept. */
const jumpMs = 1000;

/** How much further the wall clock has moved than the monotonic clock, in ms. */
const jumpBetween = (from: Moment, to: Moment): number => to.wall - from.wall - (to.steady - from.steady);

/** This machine's clock, moved only as far as Synod's time proves it wrong. A slow response leaves a right clock as it is. */
export class CorrectedClock {
  readonly #transport: Transport;
  /** What had to be added to the wall clock at the moment `at`. */
  #correction: { readonly ms: number; readonly at: Moment } | null = null;
  #checked: Moment | null = null;

  constructor(transport: Transport) {
    this.#transport = transport;
  }

  /** In ms since 1970. */
  now(): number {
    if (this.#correction === null) return Date.now();
    const { ms, at } = this.#correction;
    const now = moment();
    // A jump towards Synod's time replaces that much of the correction. The correction never exceeds its measured
    // size, because a sleep of the machine looks like a jump too.
    const leftMs = Math.round(ms - jumpBetween(at, now));
    const [least, most] = [Math.min(0, ms), Math.max(0, ms)];
    return now.wall + Math.min(Math.max(leftMs, least), most);
  }

  /** Like `now`, but after a jump it is the later of two times: with the measured correction, and without it. */
  latest(): number {
    if (this.#correction === null) return Date.now();
    const { ms, at } = this.#correction;
    const now = moment();
    return now.wall + (Math.abs(jumpBetween(at, now)) < jumpMs ? ms : Math.max(0, ms));
  }

  /** Asks for Synod's time, unless it has done so recently. Never rejects: without a time the last correction stays. */
  async check(signal: AbortSignal | undefined): Promise<void> {
    const before = moment();
    if (this.#checked !== null) {
      const hasJumped = Math.abs(jumpBetween(this.#checked, before)) >= jumpMs;
      if (!hasJumped && before.steady - this.#checked.steady < checkEveryMs) return;
    }
    const time = await timeOf(this.#transport, signal, ["rate-limited", "clock-unsynchronised"]).catch(() => null);
    if (signal?.aborted !== true) this.#checked = before;
    if (time === null) return;
    // The clock may have jumped during the request, so the correction names the moment that it was measured against.
    const after = moment();
    const [behindMs, aheadMs] = [time.earliest - after.wall, before.wall - time.latest];
    this.#correction =
      behindMs > 0 ? { ms: Math.round(behindMs), at: after } : { ms: -Math.round(Math.max(0, aheadMs)), at: before };
  }
}

/**
 * Reads the clock of a region, which is a Durable Object (`objects/clock.ts`). The call takes time, so one timestamp
 * would not say how far two clocks differ. As in NTP, there are four: the call leaves (t1) and arrives (t2), and the
 * answer leaves (t3) and arrives (t4).
 */
import * as v from "valibot";
import type { RequestContext } from "../context.ts";
import { askObject } from "./objects.ts";

const clockReply = v.object({ region: v.string(), dataCentre: v.string(), t2: v.number(), t3: v.number() });

/** The region's timestamps `t2` and `t3`, between the caller's `t1` and `t4`. All are in ms since 1970. */
export interface ClockReading {
  /** Where the region's clock runs. */
  readonly dataCentre: string;
  readonly t1: number;
  readonly t2: number;
  readonly t3: number;
  readonly t4: number;
}

/** @returns null if the clock gives no valid answer in time. */
export async function readClock(context: RequestContext, region: string): Promise<ClockReading | null> {
  const t1 = context.clock();
  const reply = await askObject(context, "clock", region, clockReply);
  const t4 = context.clock();
  return reply === null ? null : { dataCentre: reply.dataCentre, t1, t2: reply.t2, t3: reply.t3, t4 };
}

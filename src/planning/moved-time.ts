/**
 * Finds the firing that a schedule would lose by a change of its pattern or zone (SPEC J62). A change drops the next
 * planned time. If the new time that takes its place has already passed, nothing would fire for it. Pure.
 */
import type { ScheduleRecord, ScheduleSettings } from "../store/jobs/schedules/record.ts";
import { timesOf } from "./cron.ts";
import { latestOf } from "./plan.ts";
import { offsetIn } from "./zones.ts";

const dayMs = 86_400_000;

/**
 * The new time nearest to the dropped one takes its place. Calendar days count first, so that a daily schedule fires
 * once on each day. @returns that time if it has passed since the schedule last fired. Otherwise null.
 */
export function movedTime(record: ScheduleRecord, { cron, zone }: ScheduleSettings, now: number): number | null {
  const dropped = record.next;
  if (dropped === null || record.paused || (record.cron === cron && record.zone === zone)) return null;
  const [after, offset] = [timesOf(cron, zone), offsetIn(zone)];
  const first = after(record.settledTo);
  if (first === null || first > now) return null;
  const passed = latestOf(after, first, now);
  const coming = after(passed);
  if (coming === null) return passed;
  const dayOf = (at: number): number => Math.floor((at + offset(at)) / dayMs);
  const lead = (unit: (at: number) => number): number =>
    Math.abs(unit(coming) - unit(dropped)) - Math.abs(unit(passed) - unit(dropped));
  return (lead(dayOf) || lead((at) => at)) > 0 ? passed : null;
}

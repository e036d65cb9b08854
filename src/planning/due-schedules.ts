/**
 * Decides which planned times of a schedule start a job now, and which is the next one. A replica proposes the result
 * as numbers, so regions with different time zone data store the same times (SPEC J8). Pure.
 *
 * A gateway does not compute them, because its clock may be wrong. New rules of a time zone do not move the one time
 * that is already stored.
 */
import { limits } from "../support/limits.ts";
import type { Firing, ScheduleCommand } from "../store/jobs/schedules/commands.ts";
import { offsetOf, scheduleCodec, scheduleKey, type ScheduleRecord } from "../store/jobs/schedules/record.ts";
import type { Store } from "../store/store.ts";
import { timesOf, type NextTime } from "./cron.ts";

/** The commands for the due schedules, as many as fit one batch. @param passed planned times up to this one are due. */
export function dueSchedules(store: Pick<Store, "dueTimers" | "get">, passed: number): readonly ScheduleCommand[] {
  const commands: ScheduleCommand[] = [];
  let room: number = limits.jobs.plannedAtOnce;
  for (const schedule of store.dueTimers("scheduleTimers", passed, room)) {
    const entry = room > 0 ? store.get(scheduleKey(schedule)) : null;
    if (entry === null) break;
    const record = scheduleCodec.read(entry.value);
    const firing = firingOrWait(record, passed - offsetOf(schedule, record), room);
    commands.push({ type: "fire", schedule, seen: entry.modRevision, ...firing });
    room -= firing.times.length;
  }
  return commands;
}

/**
 * Returns an empty firing if planning fails: the gateway may have accepted a time zone that this machine lacks. Such a
 * schedule must neither stop the replica nor hold up other schedules.
 */
function firingOrWait(record: ScheduleRecord, upTo: number, atMost: number): Firing {
  try {
    return firingOf(record, upTo, atMost);
  } catch {
    return { times: [], settledTo: record.settledTo, next: null };
  }
}

function firingOf({ cron, zone, missed, settledTo, next }: ScheduleRecord, upTo: number, atMost: number): Firing {
  const after = timesOf(cron, zone);
  const first = next ?? after(settledTo);
  if (first === null || first > upTo) return { times: [], settledTo, next: first };
  if (missed === "all") return walk(after, first, upTo, atMost);
  const latest = latestOf(after, first, upTo);
  const isSkipped = missed === "skip" && upTo - latest > limits.jobs.missedAfterMs;
  return { times: isSkipped ? [] : [latest], settledTo: latest, next: after(latest) };
}

function walk(after: NextTime, first: number, upTo: number, atMost: number): Firing {
  const times = [first];
  let next = after(first);
  for (; next !== null && next <= upTo && times.length < atMost; next = after(next)) times.push(next);
  return { times, settledTo: times.at(-1) ?? first, next };
}

/** The last planned time up to `upTo`. Bisection makes a year of outage cost about as much as an hour. */
function latestOf(after: NextTime, first: number, upTo: number): number {
  let latest = first;
  // Invariant: no planned time lies in (`end`, `upTo`]. Planned times are at least a second apart.
  for (let end = upTo; end - latest >= 1000;) {
    const middle = Math.floor((latest + end) / 2);
    const found = after(middle);
    if (found !== null && found <= upTo) latest = found;
    else end = middle;
  }
  return latest;
}

/**
 * Cron patterns in a time zone. The only file that uses croner, which never starts a timer here. Results depend on this
 * machine's time zone data, so the store must not use it (SPEC L3).
 */
import { Cron } from "croner";
import { assert } from "../support/assert.ts";

/** The first planned time after a time, in ms. Null if there is none. */
export type NextTime = (after: number) => number | null;

/** @throws {Error} if the pattern or the zone is invalid, possibly only when the result is called. */
export function timesOf(cron: string, zone: string): NextTime {
  // croner keeps a formatter for each spelling of a zone.
  const parsed = new Cron(cron, { timezone: zone.toLowerCase(), mode: "5-part", fixedTimeRule: "no-wildcard" });
  return (after) => {
    const next = parsed.nextRun(new Date(after))?.getTime() ?? null;
    assert(next === null || next > after, "J8 planned times only grow");
    return next;
  };
}

export function isZone(zone: string): boolean {
  try {
    const known = new Intl.DateTimeFormat("en-US", { timeZone: zone }).resolvedOptions().timeZone;
    // Intl takes abbreviations, and reads BST as Bangladesh.
    return zone.includes("/") || known === "UTC";
  } catch {
    return false;
  }
}

const nicknames = ["@hourly", "@daily", "@midnight", "@weekly", "@monthly", "@yearly", "@annually"];

/** @param cron with single spaces between its fields. @returns why it cannot be the pattern of a schedule, or null. */
export function cronFault(cron: string, zone: string, now: number): string | null {
  const fields = cron.split(" ").length;
  if (cron.startsWith("@")) {
    if (!nicknames.includes(cron.toLowerCase())) return `the known names are ${nicknames.join(", ")}`;
  } else if (fields !== 5)
    return `a pattern has 5 fields (minute, hour, day of month, month, day of week), not ${fields}`;
  // croner takes such a text for a single date.
  if (cron.includes(":")) return "a pattern has no colon: 02:30 on every day is 30 2 * * *";
  try {
    return timesOf(cron, zone)(now) === null ? "this pattern never matches" : null;
  } catch (error) {
    return error instanceof Error ? error.message.replace(/^CronPattern: /, "") : String(error);
  }
}

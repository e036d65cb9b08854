/** The next planned times of a schedule for its user, and what daylight saving time does to them. Pure. */
import { plannedText } from "../store/schedules/record.ts";
import { timesOf } from "./cron.ts";

export interface Preview {
  /** `at` is in UTC, and `local` is what the zone's clocks show. */
  readonly next: readonly { readonly at: string; readonly local: string; readonly note?: string }[];
  readonly warning?: string;
}

const minute = 60_000;
const day = 86_400_000;

/** How far the clocks of a zone are ahead of UTC at a time, in ms. */
type Offset = (at: number) => number;

function offsetIn(zone: string): Offset {
  const format = new Intl.DateTimeFormat("en-US", { timeZone: zone, timeZoneName: "longOffset" });
  return (at) => {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(at)) ?? [];
    return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * minute;
  };
}

const localText = (local: number): string => plannedText(local).slice(0, 16).replace("T", " ");

/** With a wildcard or a step in its minute or hour, a pattern follows elapsed time. */
const followsElapsedTime = (cron: string): boolean => /[*?/]|@hourly/i.test(cron.split(" ", 2).join());

/** @param first the next planned time, if it is stored already. */
export function previewOf(cron: string, zone: string, from: number, first: number | null, count: number): Preview {
  const [after, offset] = [timesOf(cron, zone), offsetIn(zone)];
  const next: Preview["next"][number][] = [];
  for (let at = first ?? after(from); at !== null && next.length < count; at = after(at)) {
    const note = noteOf(cron, offset, at);
    next.push({ at: plannedText(at), local: localText(at + offset(at)), ...(note === null ? {} : { note }) });
  }
  const warning = warningOf(cron, offset, from);
  return { next, ...(warning === null ? {} : { warning }) };
}

/** If the clocks go forward at `at`: the first local time of the pattern that they leave out, or null. */
function leftOut(cron: string, offset: Offset, at: number): string | null {
  const [from, to] = [at + offset(at - 1), at + offset(at)];
  const local = from < to ? timesOf(cron, "UTC")(from - 1) : null;
  return local !== null && local < to ? localText(local) : null;
}

function noteOf(cron: string, offset: Offset, at: number): string | null {
  const isFixed = !followsElapsedTime(cron);
  const missing = isFixed ? leftOut(cron, offset, at) : null;
  if (missing !== null) return `${missing} does not exist, because the clocks go forward: this run replaces it`;
  const backMs = offset(at - day) - offset(at + day);
  if (backMs <= 0 || offset(at - backMs) === offset(at + backMs)) return null;
  return `this local time occurs twice, because the clocks go back: ${isFixed ? "only the first one runs" : "both run"}`;
}

/** A pattern that follows elapsed time within certain hours loses its runs if the clocks leave out one of these hours. */
function warningOf(cron: string, offset: Offset, from: number): string | null {
  if (!followsElapsedTime(cron) || (cron.split(" ")[1] ?? "*") === "*") return null;
  const change = nextChangeForward(offset, from);
  const missing = change === null ? null : leftOut(cron, offset, change);
  return missing === null
    ? null
    : `there is no run for ${missing}, because the clocks go forward. List minutes and hours without * and / to get one`;
}

/** Looks one year ahead. */
function nextChangeForward(offset: Offset, from: number): number | null {
  for (let start = from; start < from + 366 * day; start += 7 * day) {
    const before = offset(start);
    let [low, high] = [start, start + 7 * day];
    if (offset(high) <= before) continue;
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (offset(middle) === before) low = middle;
      else high = middle;
    }
    return high;
  }
  return null;
}

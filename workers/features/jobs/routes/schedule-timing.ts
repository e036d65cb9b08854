/** Validates when a schedule is due: its cron pattern or interval, and its time zone. Pure. */
import { PatternError } from "../../../../src/planning/cron-fields.ts";
import { parsePattern, timesOf } from "../../../../src/planning/cron.ts";
import { isZone } from "../../../../src/planning/zones.ts";
import type { ScheduleSettings } from "../../../../src/store/jobs/schedules/record.ts";
import { nearestName } from "../../../../src/support/text/did-you-mean.ts";
import { invalid } from "../../../http/bodies/fields.ts";

interface SentTiming {
  readonly cron?: string | undefined;
  readonly every?: number | undefined;
  readonly zone?: string | undefined;
}

/** @param now the time from which the next start is searched. @throws {Problem} if the timing is invalid. */
export function timingIn(sent: SentTiming, now: number): Pick<ScheduleSettings, "cron" | "zone"> {
  if (sent.cron === undefined && sent.every === undefined) throw invalid("the body", "a schedule needs cron or every");
  const text = (sent.cron ?? `@every ${sent.every}s`).trim().replaceAll(/\s+/g, " ");
  const [, ownZone, cron = text] = /^(?:CRON_)?TZ=(\S+) (.*)$/i.exec(text) ?? [];
  const everySeconds = intervalOf(cron);
  // `cron` and `every` may both be given if they agree, because a response has both and may be sent back.
  if (sent.every !== undefined && sent.every !== everySeconds)
    throw invalid("every", "cron and every exclude each other");
  const zone = sent.zone ?? ownZone ?? (everySeconds === null ? null : "UTC");
  if (zone === null) throw invalid("zone", "a pattern needs a zone: UTC, or a name such as Europe/Berlin");
  if (ownZone !== undefined && ownZone.toLowerCase() !== zone.toLowerCase()) {
    throw invalid("zone", `${zone} differs from the zone ${ownZone} in cron`);
  }
  if (!isZone(zone)) throw invalid("zone", `${zone} is not a known time zone${zoneHint(zone)}`);
  if (timesOf(cron, zone)(now) === null) throw invalid("cron", "this pattern never matches");
  return { cron, zone };
}

/** @returns the seconds of an interval such as `@every 90s`, or null for any other valid cron pattern. */
function intervalOf(cron: string): number | null {
  try {
    const pattern = parsePattern(cron);
    return "everySeconds" in pattern ? pattern.everySeconds : null;
  } catch (error) {
    throw error instanceof PatternError ? invalid("cron", error.message) : error;
  }
}

/** Suggests a zone only for a typo or a missing continent, since cities with similar names can be hours apart. */
function zoneHint(sent: string): string {
  const name = sent.trim().replaceAll(" ", "_");
  const known = Intl.supportedValuesOf("timeZone").filter((zone) => !/\d/.test(zone));
  const withCity = known.find((zone) => zone.toLowerCase().endsWith(`/${name.toLowerCase()}`));
  const hint = withCity ?? nearestName(name, known, /[^/]{5}$/.test(name) ? 1 : 0);
  return hint === null ? ": use UTC, or a name such as Europe/Berlin" : `; did you mean ${hint}?`;
}

/** Time zones, from this machine's data. Regions may have different data, so the store must not use this file (SPEC L3). */

/** How far the clocks of a zone are ahead of UTC at a time, in ms. */
export type Offset = (at: number) => number;

/** A cache by the zone's name in lower case. Creating a formatter takes far longer than using it. */
const formats = new Map<string, Intl.DateTimeFormat>();

/** @throws {RangeError} if the zone is unknown. */
function formatOf(zone: string): Intl.DateTimeFormat {
  return formats.getOrInsertComputed(
    zone.toLowerCase(),
    () => new Intl.DateTimeFormat("en-US", { timeZone: zone, timeZoneName: "longOffset" }),
  );
}

/** @throws {RangeError} if the zone is unknown. */
export function offsetIn(zone: string): Offset {
  if (zone === "UTC") return () => 0;
  const format = formatOf(zone);
  return (at) => {
    const [, sign, hours = 0, minutes = 0] = /GMT([+-])(\d\d):(\d\d)/.exec(format.format(at)) ?? [];
    return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * 60_000;
  };
}

/** Bisects for the first time after `low` with another UTC offset. The offset at `high` must differ from `low`'s. */
export function changeBetween(offset: Offset, low: number, high: number): number {
  const before = offset(low);
  let [same, changed] = [low, high];
  while (changed - same > 1) {
    const middle = Math.floor((same + changed) / 2);
    if (offset(middle) === before) same = middle;
    else changed = middle;
  }
  return changed;
}

/**
 * The accepted zone names of three letters. Intl accepts more, but they mislead: it reads BST as Bangladesh, and EST as
 * Panama, without daylight saving time.
 */
const clearAbbreviations = /^(UTC|UCT|GMT|CET|EET|MET|WET|HST|PRC|ROC|ROK)$/i;

export function isZone(zone: string): boolean {
  if (!/^[a-z]/i.test(zone) || (zone.length === 3 && !clearAbbreviations.test(zone))) return false;
  try {
    formatOf(zone);
    return true;
  } catch {
    return false;
  }
}

/** Finds the known name that is closest to a misspelt one. Used only when a request or a call is refused. Pure. */

/** Ignores letter case, hyphens and underscores, which users often confuse. */
const plain = (name: string): string => name.toLowerCase().replaceAll(/[-_]/g, "");

/** Longer names are not compared, because the time grows with the square of the length. */
const comparedCharacters = 64;

/** @returns the edit distance: the number of characters to add, remove, replace or swap with their neighbour. */
function distance(one: string, other: string): number {
  let beforeLast: readonly number[] = [];
  let last: readonly number[] = Array.from({ length: other.length + 1 }, (_, index) => index);
  for (let i = 1; i <= one.length; i += 1) {
    const row = [i];
    for (let j = 1; j <= other.length; j += 1) {
      const same = one[i - 1] === other[j - 1];
      const swapped = i > 1 && j > 1 && one[i - 1] === other[j - 2] && one[i - 2] === other[j - 1];
      const ways = [(last[j] ?? 0) + 1, (row[j - 1] ?? 0) + 1, (last[j - 1] ?? 0) + (same ? 0 : 1)];
      row.push(Math.min(...ways, swapped ? (beforeLast[j - 2] ?? 0) + 1 : Number.POSITIVE_INFINITY));
    }
    [beforeLast, last] = [last, row];
  }
  return last[other.length] ?? 0;
}

/** The closest known name, or null. At most one character in three may differ, and at most `atMost` characters. */
export function nearestName(name: string, known: readonly string[], atMost = Infinity): string | null {
  if (name.length > comparedCharacters) return null;
  const ranked = known
    .map((one) => ({ one, away: distance(plain(name), plain(one)), most: Math.floor(Math.max(one.length, 3) / 3) }))
    .filter(({ away, most }) => away <= Math.min(most, atMost))
    .sort((a, b) => a.away - b.away);
  return ranked[0]?.one ?? null;
}

/** The suggestion to append to a message about an unknown name, or an empty text. */
export function suggestion(name: string, known: readonly string[]): string {
  const nearest = nearestName(name, known);
  return nearest === null ? "" : `; did you mean ${nearest}?`;
}

/** How the server, the console and `synod status` present the items of `/attention` to a person. Pure. */

/** The whole number of the largest unit that fits twice, as in "90 s" and "3 h". */
export function durationText(ms: number): string {
  const units = Object.entries({ d: 86_400_000, h: 3_600_000, min: 60_000 });
  const [unit, size] = units.find(([, unitMs]) => ms >= 2 * unitMs) ?? ["s", 1000];
  return `${Math.floor(ms / size)} ${unit}`;
}

/** Sorts old items by age alone. The server sorts by severity first, which puts last month's above last night's. */
export const newestFirst = <One extends { readonly ageMs?: number }>(items: readonly One[]): readonly One[] =>
  [...items].sort((a, b) => (a.ageMs ?? Number.MAX_VALUE) - (b.ageMs ?? Number.MAX_VALUE));
